import { createHash } from 'node:crypto';
import { realTime, type Timer } from '../../base/clock.ts';
import type { DeliverySources } from './delivery-sources.ts';

export const RETRY_LIMITS = {
  /** Acknowledgements wait for a retry until no publish has been refused for this long. */
  waitMs: 5_000,
  /** The different publishes whose retry is awaited. A further refusal keeps the originals for good. */
  publishesMax: 10_000,
} as const;

/** A publish's destination, properties and body. */
export type PublishContent = readonly (Uint8Array | string)[];

/** The numbers of the first and the last refused attempt of one publish. */
interface Attempts {
  readonly first: number;
  last: number;
}

export interface WaitingAck {
  /** The number of publishes before its message's delivery, and before the acknowledgement itself. */
  readonly publishesBefore: number;
  readonly publishesBeforeAck: number;
  readonly decide: (mustKeep: boolean) => void;
}

/**
 * Lets the acknowledgements of a relay count that sends a refused copy again until it is stored (ADR-0100). An acknowledgement waits until
 * every refused publish that may be its copy has been stored. It keeps its message if the client settles all possible originals without that.
 *
 * Two originals may have equal copies, so that the second looks like a retry of the first. Each acknowledgement therefore also needs an
 * accepted publish of its own.
 */
export class RetriedPublishes {
  /** An acknowledgement of a message that was delivered before the publish with this number must go through `check`. */
  suspectsBefore = 0;
  /** The accepted publishes for which no acknowledgement has taken effect yet. */
  #unmatched = 0;
  /** The number of the last refused publish that the client has not repeated. */
  #lastGivenUp = 0;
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

  /** Returns false if no retry is awaited, because the client holds no message of which the publish may be a copy, or too many are. */
  onRefused(number: number, content: () => PublishContent): boolean {
    if (!this.awaitsRetry) {
      const oldest = this.#sources.oldest();
      if (oldest >= number) return false;
      // Earlier publishes are no copies of the messages that the client holds.
      if (this.#waiting.length === 0) this.#unmatched = Math.min(this.#unmatched, number - 1 - oldest);
    }
    const key = hashOf(content());
    const attempts = this.#refused.get(key);
    if (attempts !== undefined) attempts.last = Math.max(attempts.last, number);
    else if (this.#refused.size < RETRY_LIMITS.publishesMax)
      this.#refused.set(key, { first: number, last: number });
    else return false;
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#restartTimer();
    return true;
  }

  /** `content` is needed only while a retry is awaited. */
  onAccepted(number: number, content: PublishContent | undefined): void {
    this.#unmatched++;
    if (content === undefined) return;
    const key = hashOf(content);
    if (number < (this.#refused.get(key)?.last ?? Infinity)) return;
    this.#refused.delete(key);
    this.suspectsBefore = Math.max(this.suspectsBefore, number);
    this.#decideSoon();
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
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#decide();
    for (const { decide } of this.#waiting.splice(0)) decide(true);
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
    const oldest = this.awaitsRetry ? this.#sources.oldest() : Infinity;
    for (const [key, { last }] of this.#refused) {
      if (oldest < last) continue;
      this.#refused.delete(key);
      this.#lastGivenUp = Math.max(this.#lastGivenUp, last);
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
      return refused.some(mayBeCopy) ? 'waiting' : 'ready';
    });
    this.#waiting = waiting;
    const lacksCopies = ready.length > this.#unmatched;
    if (!lacksCopies) this.#unmatched -= ready.length;
    for (const { decide } of kept) decide(true);
    for (const { decide } of ready) decide(lacksCopies);
    if (this.awaitsRetry) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}

function hashOf(content: PublishContent): string {
  const hash = createHash('sha256');
  for (const piece of content) hash.update(`${piece.length}:`).update(piece);
  return hash.digest('base64');
}
