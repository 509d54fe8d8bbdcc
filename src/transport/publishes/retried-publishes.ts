import { realTime, type Timer } from '../../base/clock.ts';
import type { DeliverySources } from './delivery-sources.ts';
import { RetryEvidence } from './retry-evidence.ts';

export const RETRY_LIMITS = {
  /** Acknowledgements wait for a retry until no publish has been refused for this long. */
  waitMs: 5_000,
  /** The different publishes whose retry is awaited. A further refusal keeps the originals for good. */
  publishesMax: 10_000,
} as const;

/** The refused attempts of one publish. */
interface Attempts {
  /** The numbers of the first and the last. */
  readonly first: number;
  last: number;
  /** The number of publishes that had arrived at the last refusal. None of them is its retry. */
  beforeAnswer: number;
  /** How many have each followed the answer to the previous one, without a removal in between. */
  inRow: number;
}

/** An acknowledgement or a rejection. */
export interface RemovalPlace {
  /** The number of publishes before its message's delivery, and before the removal itself. */
  readonly publishesBefore: number;
  readonly publishesBeforeAck: number;
  /** No other removal has come since the client's last publish. */
  readonly isFirst: boolean;
}

export interface WaitingAck extends RemovalPlace {
  readonly decide: (mustKeep: boolean) => void;
}

/**
 * Lets the acknowledgements of a relay count that sends a refused copy again until it is stored (ADR-0100). An acknowledgement waits until
 * every refused publish that may be its copy has been stored. It keeps its message if the client settles all possible originals without that.
 *
 * Only a client that `HeldAnswers` has seen waiting gets here, but a slow one looks the same. Two of its originals may have equal copies, so
 * that the second looks like a retry of the first. `isInDoubt` keeps one of the two, whose redelivery brings the missing copy. Each
 * acknowledgement also needs an accepted publish of its own.
 */
export class RetriedPublishes {
  /** An acknowledgement of a message that was delivered before the publish with this number must go through `check`. */
  suspectsBefore = 0;
  /** The accepted publishes for which no acknowledgement has taken effect yet. */
  #unmatched = 0;
  /** The number of the last refused publish that the client has not repeated. */
  #lastGivenUp = 0;
  /** The number of the last stored publish that has counted as a retry. */
  #lastRetry = 0;
  /** The same, among those that were still being stored when their client settled a message. */
  #lastOvertaken = 0;
  readonly evidence = new RetryEvidence();
  readonly #sources: DeliverySources;
  /** By their fingerprints. */
  readonly #refused = new Map<string, Attempts>();
  #waiting: WaitingAck[] = [];
  #timer: Timer | undefined;
  #isScheduled = false;

  constructor(sources: DeliverySources) {
    this.#sources = sources;
  }

  get awaitsRetry(): boolean {
    return this.#refused.size > 0;
  }

  /**
   * `publishes` is the number of publishes so far. Returns false if no retry is awaited, because the client holds no message of which the
   * publish may be a copy, or too many are.
   */
  onRefused(number: number, publishes: number, fingerprint: () => string): boolean {
    if (this.evidence.onPublish(number)) this.#decideSoon();
    if (!this.awaitsRetry) {
      const oldest = this.#sources.oldest();
      if (oldest >= number) return false;
      // Earlier publishes are no copies of the messages that the client holds.
      if (this.#waiting.length === 0) this.#unmatched = Math.min(this.#unmatched, number - 1 - oldest);
    }
    const key = fingerprint();
    const attempts = this.#refused.get(key);
    if (attempts !== undefined) {
      attempts.inRow = number > attempts.beforeAnswer ? this.#nextAttempt(attempts) : 1;
      attempts.last = Math.max(attempts.last, number);
      attempts.beforeAnswer = publishes;
    } else if (this.#refused.size < RETRY_LIMITS.publishesMax) {
      this.#refused.set(key, { first: number, last: number, beforeAnswer: publishes, inRow: 1 });
    } else return false;
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#restartTimer();
    return true;
  }

  /** `key` is the publish's fingerprint, which is needed only while a retry is awaited. */
  onAccepted(number: number, key: string | undefined): void {
    this.#unmatched++;
    if (this.evidence.onPublish(number)) this.#decideSoon();
    if (key === undefined) return;
    const attempts = this.#refused.get(key);
    if (attempts === undefined || number <= attempts.beforeAnswer) return;
    this.evidence.onRetryStored(this.#nextAttempt(attempts));
    this.#refused.delete(key);
    this.#lastRetry = Math.max(this.#lastRetry, number);
    if (this.evidence.hasRemovalAfter(number)) this.#lastOvertaken = Math.max(this.#lastOvertaken, number);
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#decideSoon();
  }

  /**
   * Whether what has counted as a retry may have been another message's copy, so that this message must be kept. Until the client has shown
   * that it retries, only the first removal behind the retry takes effect. A message that was settled before the retry did not wait for it,
   * and one that is settled after the first may be the retry's true original. If the first has not waited for the retry's outcome, any may be.
   */
  isInDoubt({ publishesBefore, publishesBeforeAck, isFirst }: RemovalPlace): boolean {
    if (this.evidence.isProven || publishesBefore >= this.#lastRetry) return false;
    return !isFirst || publishesBeforeAck < this.#lastRetry || publishesBefore < this.#lastOvertaken;
  }

  /** For an acknowledgement that takes effect without `check`. */
  onAcknowledged(): void {
    if (this.#unmatched > 0) this.#unmatched--;
  }

  /** The acknowledgements that arrive together are decided together, because nothing tells which of them lacks a copy. */
  check(ack: WaitingAck): void {
    this.#waiting.push(ack);
    this.#decideSoon();
  }

  /** Decides all waiting acknowledgements now. Those that still wait for a retry keep their messages. */
  endWaits(): void {
    this.#decide();
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { decide } of this.#waiting.splice(0)) decide(true);
  }

  #nextAttempt({ last, inRow }: Attempts): number {
    return this.evidence.hasRemovalAfter(last) ? 1 : inRow + 1;
  }

  #restartTimer(): void {
    const { clock } = this.#sources;
    this.#timer?.cancel();
    this.#timer =
      clock &&
      realTime(clock).after(RETRY_LIMITS.waitMs, () => {
        this.endWaits();
        if (this.awaitsRetry) this.#restartTimer();
      });
  }

  #decideSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#decide();
    });
  }

  #decide(): void {
    const oldest = this.awaitsRetry || this.#waiting.length > 0 ? this.#sources.oldest() : Infinity;
    for (const [key, { last }] of this.#refused) {
      if (oldest < last) continue;
      this.#refused.delete(key);
      this.#lastGivenUp = Math.max(this.#lastGivenUp, last);
      this.evidence.isProven = false;
    }
    const refused = [...this.#refused.values()];
    const {
      kept = [],
      waiting = [],
      ready = [],
    } = Object.groupBy(this.#waiting, (ack) => {
      if (ack.publishesBefore < this.#lastGivenUp) return 'kept';
      const mayBeCopy = ({ first, last }: Attempts): boolean =>
        last > ack.publishesBefore && first <= ack.publishesBeforeAck;
      // While the client holds messages, it may yet show that it retries.
      const awaitsEvidence = oldest < this.#lastRetry && this.isInDoubt(ack);
      return awaitsEvidence || refused.some(mayBeCopy) ? 'waiting' : 'ready';
    });
    this.#waiting = waiting;
    const lacksCopies = ready.length > this.#unmatched;
    for (const { decide } of kept) decide(true);
    for (const ack of ready) {
      const mustKeep = lacksCopies || this.isInDoubt(ack);
      if (!mustKeep) this.#unmatched--;
      ack.decide(mustKeep);
    }
    if (this.#waiting.length > 0 && this.#timer === undefined) this.#restartTimer();
    if (this.awaitsRetry || this.#waiting.length > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
