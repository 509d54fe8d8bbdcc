import type { Clock, Timer } from '../../base/clock.ts';
import type { MemberAbout } from '../contract.ts';
import { isConflict, memberKey, heartbeatOf, writeAt, type LeaseBucket } from './bucket.ts';
import type { Reach } from './isolation.ts';
import { EXTENDED_LEASES_MAX, type OwnWitness } from './witness.ts';

/**
 * The share of a lease that its holder leaves unused, because clocks run at slightly different speeds. The holder also
 * counts from before its request, while other nodes count from when they saw the renewal.
 */
const SAFETY_SHARE = 0.1;
/** If the wall clock loses more than this against the monotonic clock, it has been set back. */
const JUMP_MS = 50;
/**
 * Attempts for each heartbeat interval while renewals fail. Retries are quick because the node may serve nothing until
 * one succeeds.
 */
const TRIES_PER_BEAT = 8;
/**
 * How long a term is kept without a renewal, in lease lengths. While the bucket has no leader, no other node can take
 * over either, and NATS needs up to nine seconds to elect one. If no server answers at all, the term is given up
 * sooner, once there has been time to reach another server.
 */
const UNRENEWED_LEASES_MAX = 6;
const UNANSWERED_LEASES_MAX = 2.5;
/** How many isolated servers a node leaves in a row. After that, NATS has probably lost its majority, and no server is better. */
const MOVES_MAX = 3;

/**
 * One moment on both clocks. An operator can move the wall clock, and the monotonic clock stops while the machine
 * sleeps.
 */
interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
  /** How often the wall clock had been set back. */
  readonly setBacks: number;
}

const NEVER: Moment = { monotonicMs: -Infinity, wallMs: -Infinity, setBacks: 0 };

function elapsedMs(from: Moment, to: Moment): number {
  return Math.max(to.monotonicMs - from.monotonicMs, to.wallMs - from.wallMs);
}

export interface CoordinatorTimes {
  /** A node that has not renewed its lease for this long loses all its leaderships. */
  readonly leaseMs: number;
  /** The heartbeat interval, which is the time between renewals. */
  readonly beatMs: number;
}

/** The NATS server that this node is connected to. */
export interface Server {
  /** Resolves when the server answers, even if JetStream is unavailable. */
  ping(): Promise<unknown>;
  /** Finds out whether the server is cut off from its peers. Never rejects. */
  reach(): Promise<Reach>;
  /** Reconnects to another server, if there is one. */
  leave(): void;
}

export interface OwnLeaseParts {
  readonly id: string;
  readonly kv: LeaseBucket;
  readonly times: CoordinatorTimes;
  readonly about: () => MemberAbout | undefined;
  readonly server: Server;
  readonly witness: OwnWitness | undefined;
  /** Called when the term has ended, and all its leaderships with it. */
  readonly termEnded: (reason: string) => void;
  /** Called after each renewal. */
  readonly renewed: () => void;
  /** Called when the lease is valid again after a time in which it was not. */
  readonly heldAgain: () => void;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
}

/**
 * This node's lease, on which all its leaderships depend. The node renews it with compare-and-set, and other nodes must
 * end it with compare-and-set before they take over. So a successful renewal, however late, proves that no other node
 * has led any of this node's partitions in the meantime. While the bucket does not answer, a write to the witness proves
 * the same.
 */
export class OwnLease {
  term = 1;
  readonly #parts: OwnLeaseParts;
  #revision = 0;
  /** When the last successful renewal was requested. */
  #renewed = NEVER;
  /** When the last successful renewal or extension was requested. The lease counts from then. */
  #proven = NEVER;
  /** When a server last answered, or when the term began. */
  #answeredAt: number;
  #termBeganAt: number;
  /** The wall clock minus the monotonic clock, at the last check. */
  #offsetMs: number;
  /**
   * Set when the lease has expired on either clock, or the wall clock was set back. The lease then counts as not held
   * until the next renewal, whatever the clocks show later.
   */
  #isDoubted = false;
  #setBacks = 0;
  /**
   * No heartbeat is sent before this time. Other nodes may take over as soon as they see a new term, so the old term's
   * lease, and whatever was granted under it, must have expired first.
   */
  #quietUntil = -Infinity;
  #timer: Timer | undefined;
  #beating: Promise<void> | undefined;
  #pinging: Promise<void> | undefined;
  /** When the last check for an isolated server ended, or Infinity while one runs. */
  #probedAt = -Infinity;
  /** The isolated servers that this node has left since its last renewal. */
  #moves = 0;
  #hasNewReport = false;
  #isStopped = false;

  constructor(parts: OwnLeaseParts) {
    this.#parts = parts;
    this.#answeredAt = this.#termBeganAt = parts.monotonicMs();
    this.#offsetMs = parts.clock.now() - this.#answeredAt;
  }

  get held(): boolean {
    this.#checkClocks();
    return !this.#isDoubted;
  }

  get revision(): number {
    return this.#revision;
  }

  get leftMs(): number {
    return Math.max(0, this.#usedMs - elapsedMs(this.#proven, this.#now()));
  }

  get ageMs(): number {
    return this.#usedMs - this.leftMs;
  }

  get #usedMs(): number {
    return this.#parts.times.leaseMs * (1 - SAFETY_SHARE);
  }

  /** Rejects if the first heartbeat cannot be written. */
  async start(): Promise<void> {
    try {
      await this.#renew();
    } catch (error) {
      if (!isConflict(error)) throw error;
      // Continue from the stored revision. An earlier attempt to join has stored its heartbeat, but did not get the reply.
      this.#revision = (await this.#parts.kv.get(memberKey(this.#parts.id)))?.revision ?? 0;
      await this.#renew();
    }
    this.#arm(this.#parts.times.beatMs);
  }

  /** Sends a heartbeat now, or right after the one in progress. */
  renewSoon(): void {
    if (this.#beating !== undefined) this.#hasNewReport = true;
    else if (!this.#isStopped) this.#beating = this.#beat();
  }

  /** Stops the heartbeats. Resolves when none is in progress. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#beating;
  }

  #now(): Moment {
    const { clock, monotonicMs } = this.#parts;
    return { monotonicMs: monotonicMs(), wallMs: clock.now(), setBacks: this.#setBacks };
  }

  #checkClocks(): void {
    const now = this.#parts.monotonicMs();
    const wallMs = this.#parts.clock.now();
    const wasMs = this.#offsetMs;
    // Read the monotonic clock again. If the process was descheduled since `now`, the old reading would raise the offset,
    // and the next check would conclude that the wall clock was set back.
    this.#offsetMs = wallMs - this.#parts.monotonicMs();
    const sinceMs = Math.max(now - this.#proven.monotonicMs, wallMs - this.#proven.wallMs);
    const isSetBack = wallMs - now < wasMs - JUMP_MS;
    if (isSetBack) this.#setBacks += 1;
    if (isSetBack || sinceMs >= this.#usedMs) this.#isDoubted = true;
  }

  #arm(delayMs: number): void {
    if (!this.#isStopped) this.#timer = this.#parts.clock.after(delayMs, () => this.renewSoon());
  }

  /** Sends one heartbeat and schedules the next. Never rejects. */
  async #beat(): Promise<void> {
    const { times, monotonicMs } = this.#parts;
    this.#timer?.cancel();
    // Yield first, so that changes made together share one heartbeat.
    await Promise.resolve();
    this.#hasNewReport = false;
    const isRenewed = monotonicMs() >= this.#quietUntil && (await this.#tryToRenew());
    this.#beating = undefined;
    if (!isRenewed) this.#arm(times.beatMs / TRIES_PER_BEAT);
    else if ((this.#hasNewReport as boolean) || !this.held) this.renewSoon();
    else this.#arm(times.beatMs);
  }

  async #tryToRenew(): Promise<boolean> {
    try {
      await this.#renew();
      return true;
    } catch (error) {
      if (isConflict(error)) await this.#resolveConflict();
      this.#afterFailure();
      void this.#extend();
      return false;
    }
  }

  async #renew(): Promise<void> {
    const { kv, id, about, witness, times, monotonicMs } = this.#parts;
    this.#checkClocks();
    const askedAt = this.#now();
    const place = { key: memberKey(id), revision: this.#revision, timeoutMs: Math.ceil(times.beatMs * 2) };
    this.#revision = await writeAt(kv, place, { term: this.term, about: about(), witness: witness?.subject });
    this.#moves = 0;
    this.#parts.renewed();
    this.#answeredAt = monotonicMs();
    this.#renewed = askedAt;
    if (witness?.heartbeatStored({ isLate: !this.held }) === true) this.#hasNewReport = true;
    this.#prove(askedAt);
  }

  /** Extends the last renewal at the witness, at most once in a heartbeat interval. Never rejects. */
  async #extend(): Promise<void> {
    const { witness, times } = this.#parts;
    const { term } = this;
    this.#checkClocks();
    const askedAt = this.#now();
    const isDue = elapsedMs(this.#proven, askedAt) >= times.beatMs;
    const isAllowed =
      askedAt.setBacks === this.#renewed.setBacks &&
      elapsedMs(this.#renewed, askedAt) < this.#usedMs * (EXTENDED_LEASES_MAX - 1);
    if (!isDue || !isAllowed || this.#isStopped || (await witness?.extend()) !== true) return;
    if (this.term === term && askedAt.monotonicMs > this.#proven.monotonicMs) this.#prove(askedAt);
  }

  /** Records that no other node had taken over at this moment. */
  #prove(askedAt: Moment): void {
    this.#checkClocks();
    const wasDoubted = this.#isDoubted;
    this.#proven = askedAt;
    // If the wall clock was set back meanwhile, the age of the proof is unknown, so the doubt remains.
    if (this.#setBacks === askedAt.setBacks) this.#isDoubted = false;
    if (!wasDoubted || !this.held) return;
    // The last report was made while the lease was in doubt, so send a current one.
    this.#hasNewReport = true;
    this.#parts.heldAgain();
  }

  /**
   * Finds out why a renewal met another revision: either another node ended the lease, or an earlier renewal was stored
   * and its reply was lost.
   */
  async #resolveConflict(): Promise<void> {
    const { kv, id } = this.#parts;
    try {
      const entry = await kv.get(memberKey(id));
      // Adopt the revision without extending the lease, because the time of that write is unknown. The next renewal
      // extends it.
      this.#revision = entry?.revision ?? 0;
      if (heartbeatOf(entry)?.term !== this.term)
        this.#endTerm('the other nodes considered this node dead and ended its node lease');
    } catch {
      // The next renewal will conflict too, and read the key again.
    }
  }

  /** Ends the term if renewals have failed for too long. Otherwise checks whether the server still answers. */
  #afterFailure(): void {
    const { server, times, monotonicMs } = this.#parts;
    const now = monotonicMs();
    const unrenewedMs = now - Math.max(this.#renewed.monotonicMs, this.#termBeganAt);
    const isDisconnected = now - this.#answeredAt > times.leaseMs * UNANSWERED_LEASES_MAX;
    if (isDisconnected || unrenewedMs > times.leaseMs * UNRENEWED_LEASES_MAX) {
      this.#endTerm('the node lease expired: NATS did not respond in time');
      // This server answers, but may be permanently cut off from the other servers, so try another.
      if (!isDisconnected) server.leave();
      return;
    }
    this.#pinging ??= this.#ping().finally(() => (this.#pinging = undefined));
    if (unrenewedMs > times.leaseMs && now - this.#probedAt > times.beatMs && this.#moves < MOVES_MAX)
      void this.#leaveIfIsolated();
  }

  async #leaveIfIsolated(): Promise<void> {
    const { server, monotonicMs } = this.#parts;
    const renewed = this.#renewed;
    this.#probedAt = Infinity;
    const reach = await server.reach();
    this.#probedAt = monotonicMs();
    if (this.#isStopped || this.#renewed !== renewed) return;
    // If a second server gets no answers either, an election is the likelier reason.
    if (reach === 'connected' || (reach === 'unknown' && this.#moves > 0)) return;
    this.#moves += 1;
    server.leave();
  }

  /**
   * Leaves a server that does not answer a ping. The NATS client would take seconds to notice a dead machine, which is
   * longer than the lease lasts. Never rejects.
   */
  async #ping(): Promise<void> {
    const { server, times, clock, monotonicMs } = this.#parts;
    const silent = Promise.withResolvers<'silent'>();
    // The second timer lets the event loop read an answer that arrived while this process was busy.
    const timer = clock.after(times.beatMs, () => clock.after(1, () => silent.resolve('silent')));
    try {
      if ((await Promise.race([server.ping(), silent.promise])) !== 'silent')
        this.#answeredAt = monotonicMs();
      else if (!this.#isStopped && monotonicMs() - this.#answeredAt > times.beatMs) server.leave();
    } catch {
      // There is no connection, and the client is already trying other servers.
    } finally {
      timer.cancel();
    }
  }

  #endTerm(reason: string): void {
    const { times, monotonicMs, termEnded } = this.#parts;
    this.term += 1;
    this.#quietUntil = Math.max(this.#quietUntil, this.#proven.monotonicMs + times.leaseMs);
    this.#renewed = NEVER;
    this.#proven = NEVER;
    this.#answeredAt = this.#termBeganAt = monotonicMs();
    termEnded(reason);
  }
}
