import { OutputProgress, type OutputPosition } from './output-progress.ts';

/**
 * What a connection is charged for, besides its unsent output. `loading` is messages that are being read from the store for it, and
 * `readAhead` is input that an I/O thread has read while the connection is paused.
 */
export type Charge = 'loading' | 'readAhead' | 'unstored' | 'unsettled' | 'transactions';

/** What a message that a connection holds is charged besides its content. */
export const HELD_MESSAGE_BYTES = 512;

/** A client makes progress when it frees this part of what it holds. */
const PROGRESS_PART = 1 / 64;

/** What a holder needs of the account. */
export interface Pool {
  reserve(wantedBytes: number): number;
  unreserve(bytes: number): void;
  changed(holder: Holder, byBytes: number): void;
  allowance(holder: Holder, nextBytes: number): number;
  bufferBytes(usualBytes: number): number;
  auditSoon(): void;
}

/** What a holder needs of its socket. */
export interface Line {
  readonly peer: string;
  /** The bytes that the network has taken since the connection opened. */
  sentBytes(): number;
  isDestroyed(): boolean;
  destroy(): void;
}

/** Tells for how long some memory has been held without progress. */
class Progress {
  #since: number | undefined;
  #freedBytes = 0;
  stalledMs = 0;

  update(now: number, heldBytes: number, freedBytes: number): void {
    if (this.#since === undefined || freedBytes - this.#freedBytes >= heldBytes * PROGRESS_PART) {
      this.#since = heldBytes === 0 ? undefined : now;
      this.#freedBytes = freedBytes;
    }
    this.stalledMs = now - (this.#since ?? now);
  }
}

/** One connection's entry in the memory account. */
export class Holder {
  /** As in the admin API's list of connections. */
  id = '';
  /** Absent for work that has no connection on this node, and after the close, because traces may keep the holder. */
  line: Line | undefined;
  readonly charges: Record<Charge, number> = {
    loading: 0,
    readAhead: 0,
    unstored: 0,
    unsettled: 0,
    transactions: 0,
  };
  readonly output: OutputProgress;
  outputBytes = 0;
  /** Messages that it got since the last audit. By the next one they are output, or have been sent. */
  dispatchedBytes = 0;
  /** Closes the connection with its protocol's own error. */
  sayWhy: ((reason: string) => void) | undefined;
  #pool: Pool | undefined;
  readonly #buffers: (() => number)[] = [];
  readonly #waiting: { readonly nextBytes: number; readonly resume: () => void }[] = [];
  readonly #reading = new Progress();
  readonly #settling = new Progress();
  #settledBytes = 0;

  /** Without a pool, nothing is counted or limited. */
  constructor(pool?: Pool, line?: Line) {
    this.#pool = pool;
    this.line = line;
    this.output = new OutputProgress(line !== undefined);
  }

  get bytes(): number {
    const { loading, readAhead, unstored, unsettled, transactions } = this.charges;
    return (
      this.outputBytes + this.dispatchedBytes + loading + readAhead + unstored + unsettled + transactions
    );
  }

  get isOpen(): boolean {
    return this.#pool !== undefined;
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Counts a buffer of unsent output. */
  addBuffer(bytesOf: () => number): void {
    this.#buffers.push(bytesOf);
  }

  measureOutput(): void {
    let bytes = 0;
    for (const bytesOf of this.#buffers) bytes += bytesOf();
    const growth = bytes - this.outputBytes;
    if (growth === 0) return;
    this.outputBytes = bytes;
    this.#pool?.changed(this, growth);
    if (growth < 0 && this.isWaiting) this.#pool?.auditSoon();
  }

  /** Call it when a write has reported success. Node also reports that for a write that was cancelled by the socket's destruction. */
  onWritten(): void {
    if (this.line?.isDestroyed() !== false) return;
    this.measureOutput();
    if (this.outputBytes === 0) this.output.onEmpty();
  }

  /** Like `onWritten`, for a writer that knows which items the write has ended with. */
  onWrittenUpTo(position: OutputPosition): void {
    if (this.line?.isDestroyed() === false) this.output.onSent(position);
  }

  charge(kind: Charge, bytes: number): void {
    this.charges[kind] += bytes;
    this.#pool?.changed(this, bytes);
  }

  /** A connection that closes need not call this. */
  release(kind: Charge, bytes: number): void {
    this.charge(kind, -bytes);
    if (kind === 'loading') this.dispatched(bytes);
    else if (kind !== 'unstored') this.#settledBytes += bytes;
    if (this.isWaiting) this.#pool?.auditSoon();
  }

  dispatched(bytes: number): void {
    this.dispatchedBytes += bytes;
    this.#pool?.changed(this, bytes);
  }

  /** Charges `bytes` until a read from the store has ended. */
  whileLoading<T>(bytes: number, read: Promise<T>): Promise<T> {
    const release = (): void => this.release('loading', bytes);
    this.charge('loading', bytes);
    read.then(release, release);
    return read;
  }

  /** Runs a read whose size is not known beforehand, when it is allowed, and gives it its limit. Report the result with `dispatched`. */
  async readWithin<T>(wantedBytes: number, read: (maxBytes: number) => Promise<T>): Promise<T> {
    while (this.allowance() === 0) await this.whenAllowed();
    const pool = this.#pool;
    const maxBytes = pool?.reserve(Math.min(Math.max(wantedBytes, 0), this.allowance())) ?? wantedBytes;
    try {
      return await read(maxBytes);
    } finally {
      pool?.unreserve(maxBytes);
    }
  }

  /** The bytes that one response or batch of deliveries may have now, given the size of its first message. After 0, call `whenAllowed`. */
  allowance(nextBytes = 0): number {
    return this.#pool?.allowance(this, nextBytes) ?? Infinity;
  }

  /** Resolves when there is an allowance again, or the connection has closed. Others may use it first, so ask again. */
  whenAllowed(nextBytes = 0): Promise<void> {
    return new Promise((resume) => {
      this.#waiting.push({ nextBytes, resume });
      this.#pool?.changed(this, 0);
      this.#pool?.auditSoon();
    });
  }

  /** The limit for one of its buffers: `usualBytes`, or less while memory is short. */
  bufferBytes(usualBytes: number): number {
    return this.#pool?.bufferBytes(usualBytes) ?? usualBytes;
  }

  /** For the pool: replaces estimates by measurements. */
  audit(now: number): void {
    this.dispatched(-this.dispatchedBytes);
    this.measureOutput();
    this.#reading.update(now, this.outputBytes, this.line?.sentBytes() ?? 0);
    this.#settling.update(now, this.charges.unsettled + this.charges.transactions, this.#settledBytes);
  }

  /** For the pool: the bytes that only the client can free, and with which it has made no progress for `ms`. */
  stalledBytes(ms: number): number {
    const { unsettled, transactions } = this.charges;
    return (
      (this.#reading.stalledMs >= ms ? this.outputBytes : 0) +
      (this.#settling.stalledMs >= ms ? unsettled + transactions : 0)
    );
  }

  /** For the pool. */
  resumeAllowed(): void {
    if (!this.isWaiting || this.allowance() === 0) return;
    for (const waiter of this.#waiting.splice(0)) {
      if (this.allowance(waiter.nextBytes) > 0) waiter.resume();
      else this.#waiting.push(waiter);
    }
  }

  /** Releases everything. Idempotent. */
  close(): void {
    const pool = this.#pool;
    this.#pool = undefined;
    this.sayWhy = undefined;
    this.line = undefined;
    this.#buffers.length = 0;
    pool?.changed(this, -this.bytes);
    this.resumeAllowed();
  }
}

const holders = new WeakMap<object, Holder>();

/** Makes `holderOf` find a connection by one of its objects: its socket, a stream on that, or its `ConsumerConnection`. */
export function linkHolder(key: object, holder: Holder): void {
  holders.set(key, holder);
}

export function findHolder(key: object | undefined): Holder | undefined {
  return key && holders.get(key);
}

/** What no listener has accepted, such as a shovel's local session, gets a holder that counts nothing. */
export function holderOf(key: object | undefined): Holder {
  return findHolder(key) ?? new Holder();
}
