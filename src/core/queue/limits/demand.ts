/*
 * Counts the messages that a queue's waiting receivers will take. Those messages never wait in the queue, so they need no
 * room under its length limits, even while dispatch has paused.
 */
import { ByteWriter } from '../../../base/bytes.ts';
import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage } from '../../message.ts';
import { encodeMessage, MessageView } from '../../message-codec.ts';
import type { DispatchMode, MessageSelector, PeekedMessage } from '../../queue-types.ts';
import { pauseOf, wantedBy } from '../state/consumer-rotation.ts';
import { electIfDue, isServed } from '../dispatch/single-active.ts';
import { ExpectedArrivals } from './expected-arrivals.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { groupKeyIn } from '../state/keyed-groups.ts';
import { isStalled, type MayStall } from '../state/pauses.ts';

/** The oldest waiting receives that are counted, which bounds the cost of a send. */
const WAITERS_COUNTED_MAX = 1000;

/**
 * Which of a queue's arriving messages a waiting receiver will take. It is kept only for a queue that refuses messages at a length
 * limit, while that depends on a message's key or a selector.
 */
const expectedArrivals = new WeakMap<GroupedQueue, ExpectedArrivals>();

export type DemandContext = Pick<CoreContext, 'queues' | 'translators' | 'clock' | 'log'>;

/** A message that is about to be written to a queue. */
export type Arrival = OutgoingMessage | MessageView;

/** Who asks for room. A refused publisher is told and can retry, whereas a refused dead letter is lost. */
export type Sender = 'publisher' | 'dead-letter';

export function hasWaitingConsumer(queue: GroupedQueue): boolean {
  if (queue.settings.pausedAt !== undefined) return false;
  return queue.consumers.some((consumer) => wantedBy(consumer) > 0 && isServed(queue, consumer));
}

/** The demand of a queue's receivers at one moment, which the messages of one batch use up. */
export class Demand {
  /** How many of the ready messages will be taken. */
  readonly ready: number;
  /** How many of the messages that are being written will be taken. */
  readonly arriving: number;
  readonly #core: DemandContext;
  readonly #queue: GroupedQueue;
  readonly #sender: Sender;
  /** How many messages the receivers without a selector want, and how many those with a selector want. */
  #any = 0;
  #selected = 0;
  #selectors: Set<MessageSelector> | undefined;
  /** A lease blocks its ordered group, so only one message of each key will be taken. */
  #isOneForEachKey = false;
  /** Set if it depends on a message's content whether it is taken. */
  readonly #expected: ExpectedArrivals | undefined;

  constructor(core: DemandContext, queue: GroupedQueue, sender: Sender) {
    this.#core = core;
    this.#queue = queue;
    this.#sender = sender;
    if (core.queues.limits.pauseOf(queue)?.isOverdue !== true) this.#countReceivers();
    this.ready = this.#takeReady();
    if (this.#isOneForEachKey || this.#selectors !== undefined) {
      this.#expected = expectedArrivals.getOrInsertComputed(queue, () => new ExpectedArrivals());
      this.#expected.keepLast(queue.base.arriving);
    } else expectedArrivals.delete(queue);
    this.arriving = this.#use(this.#expected?.taken ?? queue.base.arriving);
  }

  /** Whether a receiver will take this message too. If not, and it is written nevertheless, call `leave`. */
  take(message: Arrival): boolean {
    if (this.#any + this.#selected <= 0) return false;
    if (this.#expected !== undefined) {
      const view = this.#viewOf(message);
      const key = this.#isOneForEachKey ? groupKeyIn(this.#core, this.#queue, view) : null;
      if (key !== null && (this.#expected.hasKey(key) || this.#isBlocked(key))) return false;
      if (this.#any <= 0 && !this.#isSelected(view)) return false;
      this.#expected.addTaken(key);
    }
    this.#use(1);
    return true;
  }

  leave(): void {
    this.#expected?.addLeft();
  }

  #countReceivers(): void {
    const queue = this.#queue;
    if (queue.settings.pausedAt !== undefined) return;
    // Elect the next active consumer first. The message that asks for room may be a dead letter that was the active
    // consumer's last message.
    if (queue.isHandingOver) electIfDue(queue, this.#core.queues.table);
    for (const consumer of queue.consumers) {
      if (consumer.only !== undefined || !isServed(queue, consumer)) continue;
      if (this.#counts(consumer, pauseOf(consumer) === 'output'))
        this.#add(consumer.request, wantedBy(consumer));
    }
    let link = queue.waiters.first;
    for (let count = 0; link !== undefined && count < WAITERS_COUNTED_MAX; count++, link = link.next) {
      const { only, request, waitsForMemory } = link.value;
      const room = (request.inFlightMax ?? Infinity) - queue.inFlight.size - queue.reading;
      if (only === undefined && this.#counts(link.value, waitsForMemory))
        this.#add(request, Math.min(request.max, room));
    }
  }

  /**
   * Whether a receiver's demand counts. A client with unwritten output may have stopped reading, so it does not count for
   * publishers, whose messages would stay in the queue. It counts for a dead letter until it has stalled.
   */
  #counts(receiver: MayStall, waitsForOutput: boolean): boolean {
    if (receiver.blockedSince !== undefined && isStalled(receiver, this.#core.clock.now())) return false;
    return !waitsForOutput || this.#sender === 'dead-letter';
  }

  #add(
    { selector, dispatchMode }: { selector?: MessageSelector | undefined; dispatchMode: DispatchMode },
    wanted: number,
  ): void {
    if (wanted <= 0) return;
    if (dispatchMode.kind === 'lease' && this.#queue.base.isOrdered) this.#isOneForEachKey = true;
    if (selector === undefined) this.#any += wanted;
    else {
      this.#selected += wanted;
      (this.#selectors ??= new Set()).add(selector);
    }
  }

  /**
   * Uses up demand for the ready messages, and returns how many of those under the queue's limits will be taken. Receivers
   * with a selector count only until dispatch has finished, because by then they have passed over all ready messages.
   */
  #takeReady(): number {
    const { base, limited, ready, ringSize, picked, isDirty } = this.#queue;
    const pause = this.#core.queues.limits.pauseOf(this.#queue);
    // Count all ready messages as leaving. Any number of them may have expired, and those use up no demand.
    if (pause?.reason === 'expiring' && this.#any > 0) return limited.ready;
    // For a dead letter, count the groups of picked messages as free. A picked dead letter is about to leave, which unblocks
    // its group.
    const freed = this.#sender === 'dead-letter' ? picked : 0;
    const free = this.#isOneForEachKey ? Math.min(ready, ringSize + base.ready + freed) : ready;
    const taken = this.#use(pause !== undefined || isDirty ? free : Math.min(free, this.#any));
    // Subtract the messages of named groups. They use up demand too, but count against their own limits.
    return Math.max(taken - (ready - limited.ready), 0);
  }

  /** Uses up the demand for up to `count` messages. Returns how many of them the demand covered. */
  #use(count: number): number {
    const ofAny = Math.min(count, this.#any);
    const ofSelected = Math.min(count - ofAny, this.#selected);
    this.#any -= ofAny;
    this.#selected -= ofSelected;
    return ofAny + ofSelected;
  }

  #isBlocked(key: string): boolean {
    const group = this.#queue.keyed?.byKey.get(key);
    if (group === undefined) return false;
    return (
      group.ready + group.inFlight + group.held + (this.#sender === 'dead-letter' ? 0 : group.picked) > 0
    );
  }

  #isSelected(message: MessageView): boolean {
    const { base, nextSequence } = this.#queue;
    const peeked: PeekedMessage = {
      channel: base.name,
      sequence: nextSequence,
      message,
      enqueuedAt: this.#core.clock.now(),
      receiveCount: 0,
      expiresAt: 0,
      delayedTo: 0,
      reRoutedFrom: '',
      maxReceiveCount: 0,
    };
    for (const selector of this.#selectors ?? []) {
      try {
        if (selector(peeked)) return true;
      } catch (error) {
        this.#core.log.debug('A selector cannot read an arriving message', { error });
      }
    }
    return false;
  }

  #viewOf(message: Arrival): MessageView {
    if (message instanceof MessageView) return message;
    const w = new ByteWriter(message.body.length + 256);
    encodeMessage(w, message, this.#queue.mintId, this.#queue.nextSequence);
    return new MessageView(w.buffer.subarray(0, w.length), this.#core.translators);
  }
}
