import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type { ReceiveRequest } from '../../queue-types.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { OrderedBatch, Queue } from '../state/queue.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import type { Stop } from '../state/pauses.ts';
import type { Selection } from '../state/consumer-rotation.ts';
import { orderedBatch } from './ordered-batches.ts';

/** How much one pick may take, and from which message group. */
export interface PickLimits {
  readonly only: ChannelName | undefined;
  readonly selection: Selection | undefined;
  readonly max: number;
  /** See `ReceiveRequest`. */
  readonly isMove?: boolean | undefined;
  readonly maxBytes: number;
  readonly perSubChannelMax: number;
  /** Room that the ready ordered groups share equally, as one batch each. A batch may exceed `max`. 0: no such batches. */
  readonly batchRoom: number;
}

/** At least one slot, or why there is none. */
export type Picked = number[] | Stop;

/** What `Picker.#front` returns in place of a slot. */
const NONE = -1;
const TOO_MANY_EXPIRED = -2;

/** Why a queue's rotation has no message for a receiver. */
function stopOf(groupedQueue: GroupedQueue): Stop {
  const { hasGroupKey, base, unsyncedAcks, acksOnTheirWay, reading, members } = groupedQueue;
  if (hasGroupKey && base.ready > 0) return 'sorting';
  if (unsyncedAcks > 0 || (acksOnTheirWay?.size ?? 0) > 0) return 'acknowledging';
  // Count a read from disk as a pause, because a receive without a lease unblocks its groups as soon as it has their
  // messages.
  return reading > 0 && members.size > 1 ? 'loading' : 'finished';
}

/** The most slots a pick may hold after serving this member, given that it already has `picked`. */
function mostOf(member: Queue, { max, perSubChannelMax }: PickLimits, picked: number): number {
  if (member.key !== undefined) return picked + 1;
  return member.isGroup ? Math.min(max, picked + perSubChannelMax) : max;
}

/**
 * Returns the next member to serve. If there is none, it sorts more messages and tries again, because sorting stops while
 * the ring is full, and the ring's groups may all have turned out to be empty.
 */
function nextMemberOf(groupedQueue: GroupedQueue): Queue | undefined {
  return (
    groupedQueue.nextMember() ??
    (groupedQueue.sorter?.sort() === true ? groupedQueue.nextMember() : undefined)
  );
}

/**
 * Lets a member keep its turn when its message did not fit into the pick. A large message could otherwise be passed over
 * again and again.
 */
function keepTurn(member: Queue): void {
  member.groupedQueue.keepingTurns(() => member.groupedQueue.enroll(member));
}

/** Chooses the messages to dispatch: round-robin across groups, then by priority and sequence. */
export class Picker {
  readonly #core: CoreContext;
  readonly #deadLetters: DeadLetters;
  readonly #queueLimits: QueueLimits;

  constructor(core: CoreContext, parts: { deadLetters: DeadLetters; limits: QueueLimits }) {
    this.#core = core;
    this.#deadLetters = parts.deadLetters;
    this.#queueLimits = parts.limits;
  }

  /** The size of the next message, or the average where groups take turns. */
  nextBytes({ base, bytes, ready, inFlight, delayed }: GroupedQueue): number {
    if (ready === 0) return 0;
    const { front } = base;
    return front >= 0
      ? this.#core.queues.table.length(front)
      : bytes / (ready + inFlight.size + delayed.count);
  }

  /** Picks up to `max` messages. Expired and over-limit ones on the way are dead-lettered or dropped. */
  pick(groupedQueue: GroupedQueue, limits: PickLimits): Picked {
    if (groupedQueue.isRewinding) return 'rewind';
    if (groupedQueue.settings.pausedAt !== undefined && limits.isMove !== true) return 'finished';
    if (groupedQueue.sorter?.sort(limits.selection !== undefined) === false) return 'sorting';
    if (limits.max <= 0) return 'finished';
    if (limits.selection !== undefined) return this.#pickSelected(groupedQueue, limits, limits.selection);
    const slots: number[] = [];
    let bytes = 0;
    let slot = NONE;
    const only = limits.only === undefined ? undefined : this.#core.queues.byName.get(limits.only);
    if (limits.only !== undefined && only?.eligible !== true) return stopOf(groupedQueue);
    while (slots.length < limits.max && bytes < limits.maxBytes) {
      const member = only ?? nextMemberOf(groupedQueue);
      if (member === undefined) break;
      const before = slots.length;
      const isBatch = limits.batchRoom > 0 && member.isOrdered && member.key === undefined;
      const most = isBatch
        ? before + Math.ceil((limits.batchRoom - before) / (groupedQueue.ringSize + 1))
        : mostOf(member, limits, before);
      while (slots.length < most) {
        slot = this.#front(member, undefined, limits.isMove);
        if (slot < 0) break;
        const length = this.#core.queues.table.length(slot);
        if (slots.length > 0 && bytes + length > limits.maxBytes) {
          bytes = Infinity;
          break;
        }
        this.#core.queues.pick(member, slot);
        slots.push(slot);
        bytes += length;
      }
      if (slots.length > before) this.#queueLimits.expireFront(member);
      member.batch = isBatch ? this.#batchOf(slots, before) : undefined;
      if (slots.length === before && bytes === Infinity) keepTurn(member);
      else groupedQueue.enroll(member);
      if (only !== undefined || (slots.length === before && member.eligible)) break;
    }
    if (slots.length > 0) return slots;
    return slot === TOO_MANY_EXPIRED ? 'expiring' : stopOf(groupedQueue);
  }

  /**
   * Picks the messages that a selector wants. Groups are served in the order of their creation, and an ordered group gives
   * one message at a time.
   */
  #pickSelected(
    groupedQueue: GroupedQueue,
    { only, max, maxBytes }: PickLimits,
    selection: Selection,
  ): Picked {
    const { queues } = this.#core;
    const slots: number[] = [];
    let bytes = 0;
    for (const member of groupedQueue.members) {
      while (member.eligible && (only ?? member.name) === member.name) {
        if (slots.length >= max || selection.paused !== undefined)
          return slots.length > 0 ? slots : 'selecting';
        const slot = this.#front(member, selection);
        if (slot < 0) break;
        member.batch = undefined;
        bytes += queues.table.length(slot);
        if (slots.length > 0 && bytes > maxBytes) return slots;
        queues.pick(member, slot);
        slots.push(slot);
      }
    }
    if (slots.length > 0) return slots;
    return selection.paused === undefined ? stopOf(groupedQueue) : 'selecting';
  }

  /**
   * Picks from a locked group, even if the group has messages in flight. It waits only for an earlier message that is being
   * read or is in its back-off.
   */
  pickLocked(group: Queue, { max, maxBytes = Infinity }: Pick<ReceiveRequest, 'max' | 'maxBytes'>): Picked {
    if (group.groupedQueue.isRewinding) return 'rewind';
    if (group.held > 0 || group.ready === 0 || group.groupedQueue.settings.pausedAt !== undefined)
      return 'finished';
    if (group.picked > 0) return 'loading';
    const slots: number[] = [];
    const { queues } = this.#core;
    for (let bytes = 0; slots.length < max;) {
      const slot = this.#front(group);
      if (slot === TOO_MANY_EXPIRED && slots.length === 0) return 'expiring';
      if (slot < 0) break;
      bytes += queues.table.length(slot);
      if (slots.length > 0 && bytes > maxBytes) break;
      queues.pick(group, slot);
      slots.push(slot);
    }
    return slots.length > 0 ? slots : 'finished';
  }

  /** The slots from `start` on as a batch. One message alone needs none. */
  #batchOf(slots: readonly number[], start: number): OrderedBatch | undefined {
    if (slots.length - start < 2) return undefined;
    const { table } = this.#core.queues;
    return orderedBatch(slots.slice(start).map((slot) => table.sequence(slot)));
  }

  /**
   * Returns the slot of the first deliverable message, or a negative number. Expired and over-limit messages before it are
   * dead-lettered or dropped.
   */
  #front(queue: Queue, selection?: Selection, isMove = false): number {
    const { table } = this.#core.queues;
    const { retentionMs } = queue.groupedQueue.settings;
    for (;;) {
      const slot = selection === undefined ? queue.next(table) : selection.front(queue);
      if (slot < 0) return NONE;
      if (table.sequence(slot) > (queue.leased?.[0] ?? Infinity) && queue.lock === undefined) return NONE;
      if (table.extras.size > 0 || retentionMs > 0) {
        const age = this.#queueLimits.expireBeforePick(queue, slot, selection === undefined);
        if (age === 'too-many') return TOO_MANY_EXPIRED;
        if (age === 'removed') continue;
      }
      if (!isMove && this.#deadLetters.isDueAtDispatch(queue, slot)) {
        void this.#deadLetters.moveToDeadLetter(queue, slot, 'max-receives');
        continue;
      }
      return slot;
    }
  }

  /** Returns picked messages to their old positions, in reverse order, without counting a delivery. They are offered again before they can expire. */
  putBack(slots: readonly number[]): void {
    const store = this.#core.queues;
    for (let i = slots.length - 1; i >= 0; i--) {
      const slot = slots[i] as number;
      const queue = store.byId.get(store.table.queue(slot));
      if (queue === undefined) store.discardPicked(slot);
      else {
        queue.groupedQueue.keepingTurns(() => store.putBack(queue, slot));
        this.#queueLimits.noteNew(queue.groupedQueue, slot);
      }
    }
  }
}
