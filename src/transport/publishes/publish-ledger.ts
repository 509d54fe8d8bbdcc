/**
 * The rule for relays, which every protocol that has it shares: an acknowledgement waits for the outcomes of its client's earlier publishes,
 * and does not remove its message if one that may have been the message's copy was refused (ADR-0100).
 */
import type { ChannelName } from '../../core/channel-name.ts';
import { DeliverySources, type DeliverySource } from './delivery-sources.ts';
import { HeldAnswers } from './held-answers.ts';
import { isBrokersDoing, REFUSAL_CAUSES, type RefusalCause } from './refusal-causes.ts';

/**
 * The outcomes that let an original go.
 *
 * - `unroutable`: it has no receiver, and its protocol drops it without an error.
 * - `overflow`: its queue is full, and its client has asked for no answer. RabbitMQ drops it silently, and correct programs rely on that.
 * - `in-transaction`: the commit decides about it, together with the transaction's acknowledgements.
 * - `repeat`: the outcome of an earlier publish with its identifier counts.
 * - `withdrawn`: its client has aborted it.
 */
export type Acceptance = 'stored' | 'unroutable' | 'overflow' | 'in-transaction' | 'repeat' | 'withdrawn';

/** The two ways in which a client removes a message from its queue. */
export type Removal = 'ack' | 'reject';

/** Publishes that followed each other without a removal in between. */
interface Group {
  open: number;
  /** The number of the last publish up to its end that was refused while a removal waited behind it, or 0. */
  lastRefused: number;
  /** The removals that wait for this group and the earlier ones. */
  readonly waiters: Waiter[];
}

interface Waiter {
  /** The queue of its message. */
  readonly queue: ChannelName;
  wake: (lastRefused: number) => void;
}

/** A message that its client wants to remove. */
export interface Original {
  readonly channel: ChannelName;
  /** The ledger's `count` at its delivery. */
  readonly publishesBefore: number;
}

/** `mustKeep` is what `HeldAnswers` has found out, if the answer has waited there. */
type OnOutcome = (
  group: Group,
  number: number,
  refusal: Refusal | undefined,
  mustKeep: boolean | undefined,
) => void;

/** What a publish needs from its ledger. */
interface LedgerParts {
  readonly onOutcome: OnOutcome;
  readonly holdAnswer: (group: Group, number: number, release: (mustKeep: boolean) => void) => void;
}

export interface Refusal {
  readonly cause: RefusalCause;
  /** False if the client is not told, or only by the end of its channel, link or connection. */
  readonly isAnswered: boolean;
}

/**
 * A publish in a ledger. Only its first outcome counts, so an outer layer can refuse whatever an inner one has left open. Until it has an
 * outcome, later removals wait: code that forgets to give it one cannot lose a message.
 */
export class RecordedPublish {
  /** Whether its client would get a negative answer for this publish alone, and could go on. */
  readonly expectsAnswer: boolean;
  /** Set if a full queue's refusal would end its client's connection, instead of dropping it silently. */
  isRefusalFatal = false;
  readonly #number: number;
  readonly #group: Group;
  /** Undefined once it has its outcome. */
  #ledger: LedgerParts | undefined;
  #mustKeep: boolean | undefined;

  constructor(number: number, group: Group, expectsAnswer: boolean, ledger: LedgerParts) {
    this.expectsAnswer = expectsAnswer;
    this.#number = number;
    this.#group = group;
    this.#ledger = ledger;
  }

  accept(_how: Acceptance): void {
    this.#end(undefined);
  }

  refuse(refusal: Refusal): void {
    this.#end(refusal);
  }

  /**
   * Calls `answer`, which refuses the publish and tells its client, as soon as a later acknowledgement can be trusted. See `HeldAnswers`.
   * Without this call, no acknowledgement is trusted, so the original is kept.
   */
  whenAnswerable(cause: RefusalCause, answer: () => void): void {
    if (this.#ledger === undefined || REFUSAL_CAUSES[cause] !== 'keeps-until-answered') {
      answer();
      return;
    }
    this.#ledger.holdAnswer(this.#group, this.#number, (mustKeep) => {
      this.#mustKeep = mustKeep;
      answer();
    });
  }

  #end(refusal: Refusal | undefined): void {
    const ledger = this.#ledger;
    this.#ledger = undefined;
    ledger?.onOutcome(this.#group, this.#number, refusal, this.#mustKeep);
  }
}

/** The publishes of one AMQP 0-9-1 channel, or of one connection of another protocol. Their outcomes may come in any order. */
export class PublishLedger {
  /** The number of publishes so far. A delivery keeps this value, because only a later publish can be its copy. */
  count = 0;
  readonly #sources = new DeliverySources();
  readonly #heldAnswers = new HeldAnswers(this.#sources);
  readonly #groups: Group[] = [];
  /** The number of the last publish whose refusal also keeps the originals that are acknowledged later. */
  #lastRefused = 0;
  /** The same, among the refusals without an answer. */
  #lastUnanswered = 0;
  /** The number of the last publish that the broker has refused for a reason of its own. */
  #lastRefusedByBroker = 0;
  readonly #isBetweenSlices: () => boolean;

  /** `isBetweenSlices` says whether a part of the last read from the socket still waits for its time slice. */
  constructor(isBetweenSlices: () => boolean) {
    this.#isBetweenSlices = isBetweenSlices;
  }

  /** Whatever delivers messages to this client must be watched. Returns the function that ends the watch. */
  watch(source: DeliverySource): () => void {
    this.#sources.add(source);
    return () => {
      if (this.#sources.delete(source) && this.#sources.size === 0) this.endWaits();
    };
  }

  /** For a connection that is about to close: no answer waits for what its client does next. */
  endWaits(): void {
    this.#heldAnswers.releaseAll();
  }

  /** Whether a refusal could requeue a message now. */
  hasOriginals(): boolean {
    return this.#groups.some(({ waiters }) => waiters.length > 0) || this.#sources.unsettled().length > 0;
  }

  queuesOfWaitingRemovals(): ChannelName[] {
    return [...new Set(this.#groups.flatMap(({ waiters }) => waiters.map(({ queue }) => queue)))];
  }

  /** Call it when a publish arrives, before anything can throw or refuse. */
  record(expectsAnswer: boolean): RecordedPublish {
    let group = this.#groups.at(-1);
    if (group === undefined || group.waiters.length > 0) {
      group = { open: 0, lastRefused: 0, waiters: [] };
      this.#groups.push(group);
    }
    group.open++;
    return new RecordedPublish(++this.count, group, expectsAnswer, this.#parts);
  }

  /** Records a publish, and then runs `take`, which gives it an outcome or passes it on. Whatever `take` throws or rejects with refuses it. */
  receive<Result>(
    expectsAnswer: boolean,
    refusalOf: (caught: unknown) => Refusal,
    take: (recorded: RecordedPublish) => Result,
  ): Result {
    const recorded = this.record(expectsAnswer);
    try {
      const result = take(recorded);
      if (result instanceof Promise) result.catch((caught: unknown) => recorded.refuse(refusalOf(caught)));
      return result;
    } catch (caught) {
      recorded.refuse(refusalOf(caught));
      throw caught;
    }
  }

  /** True if `checkRemoval` would allow any removal at once. It saves the callback for most acknowledgements. */
  isClearAfter(publishesBefore: number): boolean {
    return this.#groups.length === 0 && this.#lastRefused <= publishesBefore;
  }

  /**
   * Calls `decide` as soon as all publishes so far have their outcomes, which may be at once. If `mustKeep` is true, the caller requeues the
   * message. A rejection that follows the answer to a refused publish takes effect, because that is how a client gives up on a message.
   */
  checkRemoval(
    removal: Removal,
    { channel, publishesBefore }: Original,
    decide: (mustKeep: boolean) => void,
  ): void {
    const known = removal === 'ack' ? this.#lastRefused : this.#lastUnanswered;
    const wake = (lastRefused: number): void => decide(Math.max(known, lastRefused) > publishesBefore);
    const group = this.#groups.at(-1);
    if (group === undefined) wake(0);
    else group.waiters.push({ queue: channel, wake });
  }

  /** Notes a refusal that has no outcome yet, or that of a commit. Call it before the refusal closes anything. */
  noteRefusal(cause: RefusalCause): void {
    this.#noteRefusal(cause, this.count);
  }

  /**
   * Whether the broker has refused, for a reason of its own, a publish that may be the copy of this message. The last publish before the
   * delivery counts too, because the requeued original can come again before the refusal has closed the connection.
   */
  hasKeptFromRelaying(publishesBefore: number): boolean {
    return this.#lastRefusedByBroker >= Math.max(publishesBefore, 1);
  }

  #noteRefusal(cause: RefusalCause, number: number): void {
    if (isBrokersDoing(cause)) this.#lastRefusedByBroker = Math.max(this.#lastRefusedByBroker, number);
  }

  readonly #onOutcome: OnOutcome = (group, number, refusal, mustKeep) => {
    if (refusal !== undefined) this.#noteRefusal(refusal.cause, number);
    const effect = refusal?.isAnswered === true ? REFUSAL_CAUSES[refusal.cause] : 'keeps';
    if (refusal === undefined || effect === 'left-to-client') this.#close(group, 0);
    else if (effect === 'keeps-until-answered' && mustKeep !== undefined)
      this.#close(group, mustKeep ? number : 0);
    else {
      this.#lastRefused = Math.max(this.#lastRefused, number);
      if (!refusal.isAnswered) this.#lastUnanswered = Math.max(this.#lastUnanswered, number);
      this.#close(group, number);
    }
  };

  readonly #parts: LedgerParts = {
    onOutcome: this.#onOutcome,
    holdAnswer: (group, number, release) => {
      this.#keepWhatFollows(group, number);
      this.#heldAnswers.hold(number, release);
    },
  };

  /**
   * Once the input that has already arrived is read, makes the removals in it keep their messages. A relay that acknowledges right behind
   * its copy is then safe, however long it takes over its other messages.
   */
  #keepWhatFollows(group: Group, refused: number): void {
    setImmediate(() => {
      if (this.#isBetweenSlices()) {
        this.#keepWhatFollows(group, refused);
        return;
      }
      const at = this.#groups.indexOf(group);
      for (const { waiters } of at < 0 ? [] : this.#groups.slice(at))
        for (const waiter of waiters) {
          const { wake } = waiter;
          waiter.wake = (last) => wake(Math.max(last, refused));
        }
    });
  }

  /** Ends one publish of a group. `refused` is its number if the removals that wait for it must keep their messages, or else 0. */
  #close(group: Group, refused: number): void {
    if (group.waiters.length > 0) group.lastRefused = Math.max(group.lastRefused, refused);
    group.open--;
    for (let first = this.#groups[0]; first?.open === 0; first = this.#groups[0]) {
      this.#groups.shift();
      const { lastRefused, waiters } = first;
      const next = this.#groups[0];
      if (next !== undefined && next.waiters.length > 0)
        next.lastRefused = Math.max(next.lastRefused, lastRefused);
      for (const { wake } of waiters) wake(lastRefused);
    }
  }
}
