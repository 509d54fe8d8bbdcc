import type { Clock, Timer } from '../../base/clock.js';
import { deferred } from '../../base/deferred.js';
import type { MemberAbout } from '../contract.js';
import { isConflict, memberKey, signOf, writeAt, type LeaseBucket } from './bucket.js';

/**
 * Part of a lease its holder does not use: it counts from before it asked, others from when they saw the answer, and no two
 * clocks run at quite the same speed.
 */
const SAFETY_SHARE = 0.1;
/** A wall clock that falls behind the other by more was set back. */
const JUMP_MS = 50;
/** Tries within a beat while renewals fail: nothing is served until one succeeds. */
const TRIES_PER_BEAT = 8;
/**
 * In leases, how long a term is kept without a renewal. While the bucket has no leader nobody else can take anything, and NATS takes up to
 * nine seconds to choose one. Without any server it is given up sooner, when the others have had time to answer.
 */
const UNRENEWED_LEASES_MAX = 6;
const UNANSWERED_LEASES_MAX = 2.5;

/** The same moment by two clocks: an operator may move one, the other stands still while the machine sleeps. */
interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

const NEVER: Moment = { monotonicMs: -Infinity, wallMs: -Infinity };

export interface CoordinatorTimes {
  /** The claims of a member whose lease was not renewed for that long belong to nobody. */
  readonly leaseMs: number;
  /** Time between renewals. */
  readonly beatMs: number;
}

/** The server that this node is connected to. */
export interface Server {
  /** Resolves when it answers, whatever JetStream does. */
  ping(): Promise<unknown>;
  /** Goes on with another one, if there is any. */
  leave(): void;
}

export interface OwnLeaseParts {
  readonly id: string;
  readonly kv: LeaseBucket;
  readonly times: CoordinatorTimes;
  readonly about: () => MemberAbout | undefined;
  readonly server: Server;
  /** All claims of the term are gone. */
  readonly termEnded: (reason: string) => void;
  /** It is held, after a time in which it was not. */
  readonly heldAgain: () => void;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
}

/**
 * This member's lease, on which all its claims depend. It is renewed by compare-and-set, and others end it by compare-and-set before they
 * take a claim: so a renewal that succeeds, however late, proves that nobody had any of them meanwhile.
 */
export class OwnLease {
  term = 1;
  readonly #parts: OwnLeaseParts;
  #revision = 0;
  /** When the last renewal that was granted was asked for. */
  #renewed = NEVER;
  /** When a server was last heard, or the term began. */
  #answeredAt: number;
  #termBeganAt: number;
  /** Wall clock ahead of the monotonic one, when last looked at. */
  #offsetMs: number;
  /** By one of the clocks it was over, or they cannot be trusted: until the next renewal it is not held, whatever they say then. */
  #isDoubted = false;
  #setBacks = 0;
  /** Others may take what a term had as soon as they see the next: not while something that was promised under it lasts. */
  #quietUntil = -Infinity;
  #timer: Timer | undefined;
  #beating: Promise<void> | undefined;
  #pinging: Promise<void> | undefined;
  #hasNews = false;
  #isStopped = false;

  constructor(parts: OwnLeaseParts) {
    this.#parts = parts;
    this.#answeredAt = this.#termBeganAt = parts.monotonicMs();
    this.#offsetMs = parts.clock.now() - this.#answeredAt;
  }

  get held(): boolean {
    this.#look();
    return !this.#isDoubted;
  }

  get leftMs(): number {
    const { clock, monotonicMs } = this.#parts;
    const sinceMs = Math.max(monotonicMs() - this.#renewed.monotonicMs, clock.now() - this.#renewed.wallMs);
    return Math.max(0, this.#usedMs - sinceMs);
  }

  get ageMs(): number {
    return this.#usedMs - this.leftMs;
  }

  get #usedMs(): number {
    return this.#parts.times.leaseMs * (1 - SAFETY_SHARE);
  }

  /** Rejects when the first sign cannot be written. */
  async start(): Promise<void> {
    await this.#renew();
    this.#arm(this.#parts.times.beatMs);
  }

  /** The next sign goes out now, or behind the one that is under way. */
  renewSoon(): void {
    if (this.#beating !== undefined) this.#hasNews = true;
    else if (!this.#isStopped) this.#beating = this.#beat();
  }

  /** Resolves when no sign is under way any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#beating;
  }

  #look(): void {
    const now = this.#parts.monotonicMs();
    const wallMs = this.#parts.clock.now();
    const wasMs = this.#offsetMs;
    this.#offsetMs = wallMs - now;
    const sinceMs = Math.max(now - this.#renewed.monotonicMs, wallMs - this.#renewed.wallMs);
    const isSetBack = this.#offsetMs < wasMs - JUMP_MS;
    if (isSetBack) this.#setBacks += 1;
    if (isSetBack || sinceMs >= this.#usedMs) this.#isDoubted = true;
  }

  #arm(delayMs: number): void {
    if (!this.#isStopped) this.#timer = this.#parts.clock.after(delayMs, () => this.renewSoon());
  }

  /** Never rejects. */
  async #beat(): Promise<void> {
    const { times, monotonicMs } = this.#parts;
    this.#timer?.cancel();
    // What changes in one turn goes together.
    await Promise.resolve();
    this.#hasNews = false;
    const isRenewed = monotonicMs() >= this.#quietUntil && (await this.#tryToRenew());
    this.#beating = undefined;
    if (!isRenewed) this.#arm(times.beatMs / TRIES_PER_BEAT);
    else if ((this.#hasNews as boolean) || !this.held) this.renewSoon();
    else this.#arm(times.beatMs);
  }

  async #tryToRenew(): Promise<boolean> {
    try {
      await this.#renew();
      return true;
    } catch (error) {
      if (isConflict(error)) await this.#findOut();
      this.#afterFailure();
      return false;
    }
  }

  async #renew(): Promise<void> {
    const { kv, id, about, times, monotonicMs, clock, heldAgain } = this.#parts;
    this.#look();
    const askedAt = { monotonicMs: monotonicMs(), wallMs: clock.now() };
    const setBacks = this.#setBacks;
    const place = { key: memberKey(id), revision: this.#revision, timeoutMs: Math.ceil(times.beatMs * 2) };
    this.#revision = await writeAt(kv, place, { term: this.term, about: about() });
    this.#answeredAt = monotonicMs();
    this.#look();
    const wasDoubted = this.#isDoubted;
    this.#renewed = askedAt;
    // Nobody else had anything until then: whatever was in doubt is settled, unless the clocks cannot say how long ago that was.
    if (this.#setBacks === setBacks) this.#isDoubted = false;
    if (!wasDoubted || !this.held) return;
    // What this sign said is of the time in doubt.
    this.#hasNews = true;
    heldAgain();
  }

  /** The revision is another one: somebody ended the lease, or an earlier renewal arrived whose answer did not. */
  async #findOut(): Promise<void> {
    const { kv, id } = this.#parts;
    try {
      const entry = await kv.get(memberKey(id));
      // Renewed again before its end is moved: when that write was made is not known.
      this.#revision = entry?.revision ?? 0;
      if (signOf(entry)?.term !== this.term)
        this.#endTerm('the other nodes considered this node dead and ended its node lease');
    } catch {
      // Asked again with the next renewal.
    }
  }

  /** Gives the term up when there is no hope, or else finds out whether the server is there. */
  #afterFailure(): void {
    const { server, times, monotonicMs } = this.#parts;
    const now = monotonicMs();
    const unrenewedMs = now - Math.max(this.#renewed.monotonicMs, this.#termBeganAt);
    const isAlone = now - this.#answeredAt > times.leaseMs * UNANSWERED_LEASES_MAX;
    if (isAlone || unrenewedMs > times.leaseMs * UNRENEWED_LEASES_MAX) {
      this.#endTerm('the node lease expired: NATS did not respond in time');
      // It answers, and may be cut off from the other servers for good.
      if (!isAlone) server.leave();
      return;
    }
    this.#pinging ??= this.#ping().finally(() => (this.#pinging = undefined));
  }

  /** The client takes seconds to give up a server whose machine has died, and the lease would not last that long. Never rejects. */
  async #ping(): Promise<void> {
    const { server, times, clock, monotonicMs } = this.#parts;
    const silent = deferred<'silent'>();
    // A second timer, so that an answer is read that came while this process was busy.
    const timer = clock.after(times.beatMs, () => clock.after(1, () => silent.resolve('silent')));
    try {
      if ((await Promise.race([server.ping(), silent.promise])) !== 'silent')
        this.#answeredAt = monotonicMs();
      else if (!this.#isStopped && monotonicMs() - this.#answeredAt > times.beatMs) server.leave();
    } catch {
      // There is no connection, and the client looks for another.
    } finally {
      timer.cancel();
    }
  }

  #endTerm(reason: string): void {
    const { times, monotonicMs, termEnded } = this.#parts;
    this.term += 1;
    this.#quietUntil = Math.max(this.#quietUntil, this.#renewed.monotonicMs + times.leaseMs);
    this.#renewed = NEVER;
    this.#answeredAt = this.#termBeganAt = monotonicMs();
    termEnded(reason);
  }
}
