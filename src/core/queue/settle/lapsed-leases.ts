import { LinkedMap } from '../../../base/linked-map.js';
import type { Family } from '../state/grouped-queue.js';
import { State } from '../state/message-table.js';
import type { QueueStore } from '../state/queue-store.js';
import type { LeaseToken } from '../../queue-types.js';

/** Most lapsed leases to remember for one queue. The oldest are forgotten first. */
const OF_FAMILY_MAX = 10_000;
/** Most to remember in total. The queues with the least recent entries are forgotten first. */
export const LAPSED_LEASES_MAX = 100_000;

interface Lapsed {
  readonly slot: number;
  /** The message's new sequence. While the slot has it, in the same queue, it is the same message. */
  readonly sequence: number;
  /** The dead-letter queue that it is in, and its deliveries when it arrived there. */
  readonly deadLetter?: { readonly family: Family; readonly count: number };
}

/**
 * Maps the old sequences of messages that were requeued at the tail or dead-lettered to their slots. A former
 * holder can then still acknowledge them while they are not in flight. A restart forgets this.
 */
export class LapsedLeases {
  readonly #store: QueueStore;
  readonly #families = new LinkedMap<Family, LinkedMap<number, Lapsed>>();
  #count = 0;

  constructor(store: QueueStore) {
    this.#store = store;
  }

  /** Records messages that are about to be renumbered, starting at `newSequence`. */
  note(family: Family, slots: readonly number[], newSequence: number): void {
    const { table } = this.#store;
    this.#add(
      family,
      slots.map((slot, i) => [table.sequence(slot), { slot, sequence: newSequence + i }]),
    );
  }

  /** Records a message that had `sequence` in this queue and has just been dead-lettered. */
  noteDeadLetter(family: Family, sequence: number, slot: number): void {
    const { table } = this.#store;
    const deadLetter = { family: this.#store.queueOf(slot).family, count: table.count(slot) };
    this.#add(family, [[sequence, { slot, sequence: table.sequence(slot), deadLetter }]]);
  }

  #add(family: Family, entries: readonly (readonly [number, Lapsed])[]): void {
    if (entries.length === 0) return;
    const lapsed = this.#families.get(family) ?? new LinkedMap<number, Lapsed>();
    this.forget(family);
    for (const [sequence, entry] of entries) lapsed.set(sequence, entry);
    lapsed.trim(OF_FAMILY_MAX);
    // Reinserting moves the queue to the end of the eviction order.
    this.#families.set(family, lapsed);
    this.#count += lapsed.size;
    for (const [quietest] of this.#families) {
      if (this.#count <= LAPSED_LEASES_MAX) break;
      this.forget(quietest);
    }
  }

  forget(family: Family): void {
    this.#count -= this.#families.get(family)?.size ?? 0;
    this.#families.delete(family);
  }

  /** The slot of the token's message, or -1 if it is gone or in flight again. */
  slotOf(family: Family, token: LeaseToken): number {
    const slot = this.#find(family, token);
    const state = slot < 0 ? undefined : this.#store.table.state(slot);
    return state === State.ready || state === State.delayed ? slot : -1;
  }

  /** Whether one of the messages is a dead letter whose transfer is not durable yet. It can be removed only after that. */
  isAnyArriving(tokens: readonly LeaseToken[]): boolean {
    if (this.#count === 0) return false;
    return tokens.some((token) => {
      const family = this.#store.byName.get(token.channel)?.family;
      const slot = family === undefined ? -1 : this.#find(family, token);
      return slot >= 0 && this.#store.table.state(slot) === State.pending;
    });
  }

  #find(family: Family, { sequence }: LeaseToken): number {
    const leases = this.#families.get(family);
    const { table, byId } = this.#store;
    // Follow the chain: each later lapsed lease gave the message a new, higher sequence.
    for (let at = leases?.get(sequence); at !== undefined; at = leases?.get(at.sequence)) {
      const { slot, deadLetter } = at;
      // The slot may have been reused, and sequences are unique only within a queue.
      const isSame =
        table.sequence(slot) === at.sequence &&
        byId.get(table.queue(slot))?.family === (deadLetter?.family ?? family);
      // A dead letter that has been delivered from its new queue stays there.
      if (deadLetter !== undefined) return isSame && table.count(slot) === deadLetter.count ? slot : -1;
      if (isSame) return slot;
    }
    return -1;
  }
}
