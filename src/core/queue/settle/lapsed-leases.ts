import { LinkedMap } from '../../../base/linked-map.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import type { QueueStore } from '../state/queue-store.ts';
import type { LeaseToken } from '../../queue-types.ts';

/** Most lapsed leases to remember for one queue. The oldest are forgotten first. */
const PER_QUEUE_MAX = 10_000;
/** Most to remember in total. The queues with the least recent entries are forgotten first. */
export const LAPSED_LEASES_MAX = 100_000;

interface Lapsed {
  readonly slot: number;
  /** The message's new sequence. The slot still holds this message if it has this sequence and belongs to the same queue. */
  readonly sequence: number;
  /** The dead-letter queue that it is in, and its deliveries when it arrived there. */
  readonly deadLetter?: { readonly groupedQueue: GroupedQueue; readonly count: number };
}

/**
 * Maps the old sequences of messages that were requeued at the tail or dead-lettered to their slots. A former
 * holder can then still acknowledge them while they are not in flight, or change their current lease. A restart forgets this.
 */
export class LapsedLeases {
  readonly #store: QueueStore;
  readonly #groupedQueues = new LinkedMap<GroupedQueue, LinkedMap<number, Lapsed>>();
  #count = 0;

  constructor(store: QueueStore) {
    this.#store = store;
  }

  /** Records messages that are about to be renumbered, starting at `newSequence`. */
  note(groupedQueue: GroupedQueue, slots: readonly number[], newSequence: number): void {
    const { table } = this.#store;
    this.#add(
      groupedQueue,
      slots.map((slot, i) => [table.sequence(slot), { slot, sequence: newSequence + i }]),
    );
  }

  /** Records a message that had `sequence` in this queue and has just been dead-lettered. */
  noteDeadLetter(groupedQueue: GroupedQueue, sequence: number, slot: number): void {
    const { table } = this.#store;
    const deadLetter = { groupedQueue: this.#store.queueOf(slot).groupedQueue, count: table.count(slot) };
    this.#add(groupedQueue, [[sequence, { slot, sequence: table.sequence(slot), deadLetter }]]);
  }

  #add(groupedQueue: GroupedQueue, entries: readonly (readonly [number, Lapsed])[]): void {
    if (entries.length === 0) return;
    const lapsed = this.#groupedQueues.get(groupedQueue) ?? new LinkedMap<number, Lapsed>();
    this.forget(groupedQueue);
    for (const [sequence, entry] of entries) lapsed.set(sequence, entry);
    lapsed.trim(PER_QUEUE_MAX);
    // Reinserting moves the queue to the end of the eviction order.
    this.#groupedQueues.set(groupedQueue, lapsed);
    this.#count += lapsed.size;
    for (const [quietest] of this.#groupedQueues) {
      if (this.#count <= LAPSED_LEASES_MAX) break;
      this.forget(quietest);
    }
  }

  forget(groupedQueue: GroupedQueue): void {
    this.#count -= this.#groupedQueues.get(groupedQueue)?.size ?? 0;
    this.#groupedQueues.delete(groupedQueue);
  }

  /** The slot of the token's message, or -1 if it is gone or in flight again. */
  slotOf(groupedQueue: GroupedQueue, token: LeaseToken): number {
    const slot = this.#find(groupedQueue, token);
    const state = slot < 0 ? undefined : this.#store.table.state(slot);
    return state === State.ready || state === State.delayed ? slot : -1;
  }

  /**
   * The slot of the token's message if it is in flight again in the same queue, or -1. It is also -1 if the new lease has no
   * deadline, because only its holder may change such a lease.
   */
  leasedSlotOf(groupedQueue: GroupedQueue, token: LeaseToken): number {
    const { table, deadlines } = this.#store;
    const slot = this.#find(groupedQueue, token);
    if (slot < 0 || groupedQueue.inFlight.get(table.sequence(slot)) !== slot) return -1;
    return deadlines.of(slot) === undefined ? -1 : slot;
  }

  /** Whether one of the messages is a dead letter whose transfer is not durable yet. It can be removed only after that. */
  isAnyArriving(tokens: readonly LeaseToken[]): boolean {
    if (this.#count === 0) return false;
    return tokens.some((token) => {
      const groupedQueue = this.#store.byName.get(token.channel)?.groupedQueue;
      const slot = groupedQueue === undefined ? -1 : this.#find(groupedQueue, token);
      return slot >= 0 && this.#store.table.state(slot) === State.pending;
    });
  }

  #find(groupedQueue: GroupedQueue, { sequence }: LeaseToken): number {
    const leases = this.#groupedQueues.get(groupedQueue);
    const { table, byId } = this.#store;
    // Follow the chain: each later lapsed lease gave the message a new, higher sequence.
    for (let at = leases?.get(sequence); at !== undefined; at = leases?.get(at.sequence)) {
      const { slot, deadLetter } = at;
      // The slot may have been reused, and sequences are unique only within a queue.
      const isSame =
        table.sequence(slot) === at.sequence &&
        byId.get(table.queue(slot))?.groupedQueue === (deadLetter?.groupedQueue ?? groupedQueue);
      // A dead letter that has been delivered from its new queue stays there.
      if (deadLetter !== undefined) return isSame && table.count(slot) === deadLetter.count ? slot : -1;
      if (isSame) return slot;
    }
    return -1;
  }
}
