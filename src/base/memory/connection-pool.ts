import { ownedCopy, unpinned } from './owned-bytes.ts';
import type { Clock, Timer } from '../clock.ts';
import { findHolder, Holder, type Pool } from './holder.ts';

/** Parts are parts of the pool's limit. */
export const POOL_LIMITS = {
  /** See `detach`. */
  copyPart: 1 / 8,
  /** Above this part, memory is short: a connection gets more messages only when it has read what it has. */
  shortPart: 1 / 2,
  /** What a connection may then have unsent, and unsettled. */
  bufferPart: 1 / 64,
  unsettledPart: 1 / 8,
  /** One read of unknown size gets this part of what is neither held nor reserved. */
  readPart: 1 / 16,
  /** Above the limit, what it may have unsent. Larger messages wait. */
  smallBytes: 64 * 1024,
  /** Above the limit, connections that made no progress for this long are closed, the largest first. */
  stalledMs: 1_000,
  /** That goes on until such connections hold no more than this part. */
  stalledPart: 1 / 4,
  /** Above this part they get less time, and open transactions get none. */
  urgentPart: 5 / 4,
  urgentStalledMs: 250,
  /** An audit follows after this time, or when the estimate has grown by this part. */
  auditMs: 100,
  auditPart: 1 / 16,
  /** An audit visits every connection that holds something. Below this part, and while nobody waits, the next one waits this long for each. */
  amplePart: 1 / 8,
  auditMsPerHolder: 1,
  auditMsMax: 1_000,
  /** The time for a client that still reads to learn why it is closed. */
  lingerMs: 1_000,
} as const;

const CLOSE_REASON =
  "The broker's memory for connections is full (CONNECTIONS_MEMORY_MAX_BYTES), and this one held the most in unread output, unsettled messages or open transactions";

/** The memory of all connections. It has work to do only for those that hold something. */
export class ConnectionPool implements Pool {
  readonly limitBytes: number;
  heldBytes = 0;
  /** Those that hold memory or wait for it. */
  readonly holders = new Set<Holder>();
  readonly #clock: Clock;
  readonly #report: (action: 'paused' | 'closed', holder: Holder) => void;
  /** For the broker's own consumers, and those on other nodes. */
  readonly #own: Holder = new Holder(this);
  readonly #reportedPauses = new WeakSet<Holder>();
  #auditAboveBytes: number;
  /** What the running reads may return. Most return far less, so it limits only other such reads. */
  #reservedBytes = 0;
  #timer: Timer | undefined;
  #auditMs: number = POOL_LIMITS.auditMs;
  #isAuditDue = false;
  #auditedAt = 0;
  /** The time by which progress is judged. It leaves out the broker's own delays, in which no client can make any. */
  #attentiveMs = 0;
  #isStopped = false;

  constructor(
    limitBytes: number,
    clock: Clock,
    report: (action: 'paused' | 'closed', holder: Holder) => void,
  ) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#report = report;
    this.#auditAboveBytes = limitBytes * POOL_LIMITS.auditPart;
  }

  /** Who is charged for the messages of a request that names this connection. */
  holderFor(connection: object | undefined): Holder {
    const holder = findHolder(connection);
    return holder?.isOpen === true ? holder : this.#own;
  }

  /** A view keeps a whole block of the store's cache or of Node's pool alive, but is charged only its length. So it is copied once clients hold on to memory. */
  detach(bytes: Uint8Array): Uint8Array {
    if (this.heldBytes < this.limitBytes * POOL_LIMITS.copyPart) return bytes;
    return bytes.buffer.byteLength > bytes.length + POOL_LIMITS.smallBytes
      ? ownedCopy(bytes)
      : unpinned(bytes);
  }

  changed(holder: Holder, byBytes: number): void {
    this.heldBytes += byBytes;
    if (!holder.isOpen) this.holders.delete(holder);
    else if (byBytes >= 0) {
      this.holders.add(holder);
      if (holder !== this.#own) this.#auditLater();
      if (byBytes > 0 && this.heldBytes > this.#auditAboveBytes) this.auditSoon();
    }
  }

  allowance(holder: Holder, nextBytes: number): number {
    const { limitBytes, heldBytes } = this;
    const { shortPart, bufferPart, unsettledPart, smallBytes } = POOL_LIMITS;
    const roomBytes = limitBytes * shortPart - heldBytes;
    const { loading, unsettled } = holder.charges;
    const unsentBytes = holder.outputBytes + holder.dispatchedBytes + loading;
    if (roomBytes >= 0) {
      const leastBytes = Math.max(limitBytes * bufferPart, smallBytes);
      // No connection takes more than it leaves for the others.
      return unsentBytes > Math.max(roomBytes, leastBytes)
        ? 0
        : Math.floor(Math.max(roomBytes / 4, leastBytes));
    }
    const bytes = this.bufferBytes(Infinity);
    const mustWait =
      unsentBytes >= bytes ||
      unsettled > limitBytes * unsettledPart ||
      (heldBytes > limitBytes && nextBytes > smallBytes);
    return mustWait ? 0 : bytes;
  }

  reserve(wantedBytes: number): number {
    if (this.limitBytes === Infinity) return wantedBytes;
    const roomBytes = this.limitBytes - this.heldBytes - this.#reservedBytes;
    const bytes = Math.min(
      wantedBytes,
      Math.max(Math.floor(roomBytes * POOL_LIMITS.readPart), POOL_LIMITS.smallBytes),
    );
    this.#reservedBytes += bytes;
    return bytes;
  }

  unreserve(bytes: number): void {
    if (this.limitBytes !== Infinity) this.#reservedBytes -= bytes;
  }

  bufferBytes(usualBytes: number): number {
    const { limitBytes, heldBytes } = this;
    const { shortPart, bufferPart, smallBytes } = POOL_LIMITS;
    if (heldBytes <= limitBytes * shortPart) return usualBytes;
    const shareBytes = heldBytes > limitBytes ? 0 : Math.floor(limitBytes * bufferPart);
    return Math.min(usualBytes, Math.max(shareBytes, smallBytes));
  }

  auditSoon(): void {
    if (this.#isAuditDue) return;
    this.#isAuditDue = true;
    // Connectors write at the end of this turn of the event loop, so the audit waits for the next.
    setImmediate(() =>
      setImmediate(() => {
        this.#audit();
        this.#isAuditDue = false;
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #auditLater(): void {
    if (this.#timer !== undefined || this.#isStopped) return;
    this.#timer = this.#clock.after(this.#auditMs, () => {
      this.#timer = undefined;
      this.auditSoon();
    });
  }

  #audit(): void {
    const now = this.#clock.now();
    this.#attentiveMs += Math.min(Math.max(now - this.#auditedAt, 0), POOL_LIMITS.auditMs);
    this.#auditedAt = now;
    const wasFull = this.heldBytes > this.limitBytes;
    for (const holder of [...this.holders]) {
      // Those that were served go to the end, so that waiting connections take turns.
      if (holder.dispatchedBytes > 0 && this.holders.delete(holder)) this.holders.add(holder);
      holder.audit(this.#attentiveMs);
    }
    if (wasFull || this.heldBytes > this.limitBytes) this.#closeStalled();
    const visited = this.holders.size;
    let isCalm = this.heldBytes < this.limitBytes * POOL_LIMITS.amplePart;
    for (const holder of this.holders) {
      holder.resumeAllowed();
      isCalm &&= !holder.isWaiting;
      if (holder.isWaiting) this.#reportPause(holder);
      else if (holder.bytes === 0) this.holders.delete(holder);
    }
    this.#setAuditTime(isCalm ? visited * POOL_LIMITS.auditMsPerHolder : 0);
    this.#auditAboveBytes = this.heldBytes + this.limitBytes * POOL_LIMITS.auditPart;
    if (this.holders.size > 0) this.#auditLater();
  }

  #setAuditTime(wantedMs: number): void {
    const ms = Math.min(Math.max(wantedMs, POOL_LIMITS.auditMs), POOL_LIMITS.auditMsMax);
    if (ms === this.#auditMs) return;
    this.#auditMs = ms;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** A fast consumer waits for a moment too, which is not worth a report. */
  #reportPause(holder: Holder): void {
    if (holder.stalledBytes(POOL_LIMITS.stalledMs) === 0 || this.#reportedPauses.has(holder)) return;
    this.#reportedPauses.add(holder);
    this.#report('paused', holder);
  }

  /** Memory that is moving frees itself, so only stalled memory counts here. */
  #closeStalled(): void {
    const { stalledPart, urgentPart, stalledMs, urgentStalledMs } = POOL_LIMITS;
    const isUrgent = this.heldBytes > this.limitBytes * urgentPart;
    const stalled = Array.from(this.holders, (holder) => ({
      holder,
      bytes: isUrgent
        ? Math.max(holder.stalledBytes(urgentStalledMs), holder.charges.transactions)
        : holder.stalledBytes(stalledMs),
    })).sort((a, b) => b.bytes - a.bytes);
    let leftBytes = stalled.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const { holder, bytes } of stalled) {
      if (leftBytes <= this.limitBytes * stalledPart) return;
      leftBytes -= bytes;
      this.#close(holder);
    }
  }

  #close(holder: Holder): void {
    const { line, sayWhy, outputBytes } = holder;
    this.#report('closed', holder);
    holder.close();
    sayWhy?.(CLOSE_REASON);
    // The reason stands behind the unread output, which is the memory to be freed.
    if (sayWhy === undefined || outputBytes > POOL_LIMITS.smallBytes) line?.destroy();
    else this.#clock.after(POOL_LIMITS.lingerMs, () => line?.destroy());
  }
}
