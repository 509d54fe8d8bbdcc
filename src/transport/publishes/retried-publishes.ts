import { createHash } from 'node:crypto';
import { realTime, type Timer } from '../../base/clock.ts';
import type { DeliverySources } from './delivery-sources.ts';
import { RetryEvidence } from './retry-evidence.ts';

export const RETRY_LIMITS = {
  /** Acknowledgements wait for a retry until no publish has been refused for this long. */
  waitMs: 5_000,
  /** The different publishes whose retry is awaited. A further refusal keeps the originals for good. */
  publishesMax: 10_000,
} as const;

/** A publish's destination, properties and body. */
export type PublishContent = readonly (Uint8Array | string)[];

/** The refused attempts of one publish. */
interface Attempts {
  /** The numbers of the first and the last. */
  readonly first: number;
  last: number;
  /** The number of publishes that had arrived at the last refusal. None of them is its retry. */
  beforeAnswer: number;
  /** The turn of the event loop in which that was. */
  turn: number;
  /** How many have followed each other in different turns, without a removal in between. */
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
 * Two originals may have equal copies, so that the second looks like a retry of the first. `isInDoubt` keeps one of the two, whose redelivery
 * brings the missing copy. Each acknowledgement also needs an accepted publish of its own.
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
  readonly evidence = new RetryEvidence();
  /** Advances after each turn of the event loop that has had a refusal. */
  #turn = 0;
  #isTurnOpen = false;
  readonly #sources: DeliverySources;
  /** By the hash of their content. */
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
  onRefused(number: number, publishes: number, content: () => PublishContent): boolean {
    if (this.evidence.onPublish(number)) this.#decideSoon();
    if (!this.awaitsRetry) {
      const oldest = this.#sources.oldest();
      if (oldest >= number) return false;
      // Earlier publishes are no copies of the messages that the client holds.
      if (this.#waiting.length === 0) this.#unmatched = Math.min(this.#unmatched, number - 1 - oldest);
    }
    const key = hashOf(content());
    const attempts = this.#refused.get(key);
    if (attempts !== undefined) {
      this.#countAttempt(attempts, number);
      attempts.last = Math.max(attempts.last, number);
      attempts.beforeAnswer = publishes;
      attempts.turn = this.#turn;
    } else if (this.#refused.size < RETRY_LIMITS.publishesMax) {
      const turn = this.#turn;
      this.#refused.set(key, { first: number, last: number, beforeAnswer: publishes, turn, inRow: 1 });
    } else return false;
    this.#endTurnSoon();
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#restartTimer();
    return true;
  }

  /** `content` is needed only while a retry is awaited. */
  onAccepted(number: number, content: PublishContent | undefined): void {
    this.#unmatched++;
    if (this.evidence.onPublish(number)) this.#decideSoon();
    if (content === undefined) return;
    const key = hashOf(content);
    const attempts = this.#refused.get(key);
    if (attempts === undefined || number <= attempts.beforeAnswer) return;
    this.#countAttempt(attempts, number);
    this.#refused.delete(key);
    this.#lastRetry = Math.max(this.#lastRetry, number);
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#decideSoon();
  }

  /**
   * Whether what has counted as a retry may have been another message's copy, so that this message must be kept. Until the client has shown
   * that it retries, only the first removal behind the retry takes effect. A message that was settled before the retry did not wait for it,
   * and one that is settled after the first may be the retry's true original.
   */
  isInDoubt({ publishesBefore, publishesBeforeAck, isFirst }: RemovalPlace): boolean {
    if (this.evidence.isProven || publishesBefore >= this.#lastRetry) return false;
    return !isFirst || publishesBeforeAck < this.#lastRetry;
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

  /** A publish that was read together with a refused one is no reaction to the refusal. */
  #countAttempt(attempts: Attempts, number: number): void {
    const isReaction = number > attempts.beforeAnswer && attempts.turn !== this.#turn;
    attempts.inRow = isReaction ? this.evidence.countAttempt(attempts.last, attempts.inRow) : 1;
  }

  #endTurnSoon(): void {
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    setImmediate(() => {
      this.#isTurnOpen = false;
      this.#turn++;
    });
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

function hashOf(content: PublishContent): string {
  const hash = createHash('sha256');
  for (const piece of content) hash.update(`${piece.length}:`).update(piece);
  return hash.digest('base64');
}
