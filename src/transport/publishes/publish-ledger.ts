/**
 * The rule for relays, which every protocol that has it shares: an acknowledgement waits for the outcomes of its client's earlier publishes,
 * and does not remove its message if one that may have been the message's copy was refused (ADR-0100).
 */
import { DeliverySources, type DeliverySource } from './delivery-sources.ts';
import { fingerprintOf, type PublishContent } from './fingerprint.ts';
import { HeldAnswers } from './held-answers.ts';
import { holdsAnswer, isBrokersDoing, REFUSAL_CAUSES, type RefusalCause } from './refusal-causes.ts';
import { RetriedPublishes } from './retried-publishes.ts';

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
  /** The same for a publish whose retry is awaited. It concerns only rejections, because `RetriedPublishes` checks the acknowledgements. */
  lastRetried: number;
  /** The removals that wait for this group and the earlier ones. */
  readonly waiters: ((lastRefused: number, lastRetried: number) => void)[];
}

type OnRefused = (group: Group, number: number, refusal: Refusal, publish: RecordedPublish) => void;

/** What a publish needs from its ledger. */
interface LedgerParts {
  readonly onAccepted: (group: Group, number: number, how: Acceptance, publish: RecordedPublish) => void;
  readonly onRefused: OnRefused;
  readonly holdAnswer: (
    group: Group,
    number: number,
    cause: RefusalCause,
    release: (mustKeep: boolean) => void,
  ) => void;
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
  /** Its fingerprint takes its place once that is known. */
  #message: unknown;
  #fingerprint: string | undefined;
  #contentOf: ((message: never) => PublishContent) | undefined;

  constructor(number: number, group: Group, expectsAnswer: boolean, ledger: LedgerParts) {
    this.expectsAnswer = expectsAnswer;
    this.#number = number;
    this.#group = group;
    this.#ledger = ledger;
  }

  /** What `HeldAnswers` has found out, if the answer has waited there. */
  get mustKeep(): boolean | undefined {
    return this.#mustKeep;
  }

  get isIdentified(): boolean {
    return this.#contentOf !== undefined;
  }

  /** Lets the ledger recognize a retry of this publish. Without this call, its refusal keeps the originals for good. */
  identify<Message>(message: Message, contentOf: (message: Message) => PublishContent): void {
    this.#message = message;
    this.#contentOf = contentOf;
  }

  fingerprint(): string {
    this.#fingerprint ??= fingerprintOf(this.#contentOf?.(this.#message as never) ?? []);
    this.#message = undefined;
    return this.#fingerprint;
  }

  accept(how: Acceptance): void {
    this.#end()?.onAccepted(this.#group, this.#number, how, this);
  }

  refuse(refusal: Refusal): void {
    this.#end()?.onRefused(this.#group, this.#number, refusal, this);
  }

  /**
   * Calls `answer`, which refuses the publish and tells its client, as soon as a later acknowledgement can be trusted. See `HeldAnswers`.
   * Without this call, no acknowledgement is trusted, so the original is kept.
   */
  whenAnswerable(cause: RefusalCause, answer: () => void): void {
    if (this.#ledger === undefined || !holdsAnswer(cause)) {
      answer();
      return;
    }
    this.#ledger.holdAnswer(this.#group, this.#number, cause, (mustKeep) => {
      this.#mustKeep = mustKeep;
      answer();
    });
    // Nothing accounts for the body of a publish whose answer waits.
    if (this.#mustKeep === undefined) this.fingerprint();
  }

  #end(): LedgerParts | undefined {
    const ledger = this.#ledger;
    this.#ledger = undefined;
    return ledger;
  }
}

/** The publishes of one AMQP 0-9-1 channel, or of one connection of another protocol. Their outcomes may come in any order. */
export class PublishLedger {
  /** The number of publishes so far. A delivery keeps this value, because only a later publish can be its copy. */
  count = 0;
  readonly #sources = new DeliverySources();
  readonly #heldAnswers = new HeldAnswers(this.#sources);
  readonly #retries = new RetriedPublishes(this.#sources);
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

  /** For a connection that is about to close: no answer and no acknowledgement waits for what its client does next. */
  endWaits(): void {
    this.#heldAnswers.releaseAll();
    this.#retries.endWaits();
  }

  /** Call it when a publish arrives, before anything can throw or refuse. */
  record(expectsAnswer: boolean): RecordedPublish {
    let group = this.#groups.at(-1);
    if (group === undefined || group.waiters.length > 0) {
      group = { open: 0, lastRefused: 0, lastRetried: 0, waiters: [] };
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

  /** Takes the place of `checkRemoval` if it returns true, because the removal may take effect at once. It saves the callback for most. */
  tryRemoval(removal: Removal, publishesBefore: number): boolean {
    const isClear =
      this.#groups.length === 0 &&
      Math.max(this.#lastRefused, this.#retries.suspectsBefore) <= publishesBefore;
    if (!isClear) return false;
    this.#retries.evidence.onRemoval(this.count);
    if (removal === 'ack') this.#retries.onAcknowledged();
    return true;
  }

  /**
   * Calls `decide` when all publishes so far have their outcomes, which may be at once, and no retry of one is awaited. `publishesBefore` is the `count` at the
   * message's delivery. If `mustKeep` is true, the caller requeues the message. A rejection that follows the answer to a refused publish
   * takes effect, because that is how a client gives up on a message.
   */
  checkRemoval(removal: Removal, publishesBefore: number, decide: (mustKeep: boolean) => void): void {
    const known = removal === 'ack' ? this.#lastRefused : this.#lastUnanswered;
    const isFirst = this.#retries.evidence.onRemoval(this.count);
    const place = { publishesBefore, publishesBeforeAck: this.count, isFirst };
    const check = (lastRefused: number, lastRetried: number): void => {
      if (Math.max(known, lastRefused) > publishesBefore) decide(true);
      else if (removal === 'reject') decide(lastRetried > publishesBefore || this.#retries.isInDoubt(place));
      else if (this.#retries.suspectsBefore > publishesBefore) this.#retries.check({ ...place, decide });
      else {
        this.#retries.onAcknowledged();
        decide(false);
      }
    };
    const group = this.#groups.at(-1);
    if (group === undefined) check(0, 0);
    else group.waiters.push(check);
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

  readonly #onRefused: OnRefused = (group, number, refusal, publish) => {
    const { mustKeep } = publish;
    this.#noteRefusal(refusal.cause, number);
    const effect = refusal.isAnswered ? REFUSAL_CAUSES[refusal.cause] : 'keeps';
    if (effect === 'left-to-client') this.#close(group, 0);
    else if (effect === 'keeps-until-answered' && mustKeep !== undefined)
      this.#close(group, mustKeep ? number : 0);
    else if (
      effect === 'keeps-until-retried' &&
      mustKeep === false &&
      publish.isIdentified &&
      this.#retries.onRefused(number, this.count, () => publish.fingerprint())
    ) {
      if (group.waiters.length > 0) group.lastRetried = Math.max(group.lastRetried, number);
      this.#close(group, 0);
    } else {
      this.#lastRefused = Math.max(this.#lastRefused, number);
      if (!refusal.isAnswered) this.#lastUnanswered = Math.max(this.#lastUnanswered, number);
      this.#close(group, number);
    }
  };

  readonly #parts: LedgerParts = {
    onAccepted: (group, number, how, publish) => {
      const retries = this.#retries;
      if (how === 'stored' || how === 'unroutable')
        retries.onAccepted(
          number,
          retries.awaitsRetry && publish.isIdentified ? publish.fingerprint() : undefined,
        );
      this.#close(group, 0);
    },
    onRefused: this.#onRefused,
    holdAnswer: (group, number, cause, release) => {
      this.#noteRefusal(cause, number);
      // A relay that retries may acknowledge other messages right behind a copy. `RetriedPublishes` decides about those.
      if (REFUSAL_CAUSES[cause] === 'keeps-until-answered') this.#keepWhatFollows(group, number);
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
        for (const [i, wake] of waiters.entries())
          waiters[i] = (last, retried) => wake(Math.max(last, refused), retried);
    });
  }

  /** Ends one publish of a group. `refused` is its number if the removals that wait for it must keep their messages, or else 0. */
  #close(group: Group, refused: number): void {
    if (group.waiters.length > 0) group.lastRefused = Math.max(group.lastRefused, refused);
    group.open--;
    for (let first = this.#groups[0]; first?.open === 0; first = this.#groups[0]) {
      this.#groups.shift();
      const { lastRefused, lastRetried, waiters } = first;
      const next = this.#groups[0];
      if (next !== undefined && next.waiters.length > 0) {
        next.lastRefused = Math.max(next.lastRefused, lastRefused);
        next.lastRetried = Math.max(next.lastRetried, lastRetried);
      }
      for (const wake of waiters) wake(lastRefused, lastRetried);
    }
  }
}
