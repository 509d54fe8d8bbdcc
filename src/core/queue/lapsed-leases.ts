import { LinkedMap } from '../../base/linked-map.js';
import type { Family } from './family.js';
import { State } from './message-table.js';
import type { QueueStore } from './queue-store.js';
import type { LeaseToken } from './types.js';

/** Of one family; the oldest are forgotten first. */
const OF_FAMILY_MAX = 10_000;
/** Of all; the families that noted none for longest are forgotten first. */
export const LAPSED_LEASES_MAX = 100_000;

interface Lapsed {
  readonly slot: number;
  /** The message's new one: as long as the slot has it, in the same family, it is the same message. */
  readonly sequence: number;
  /** The dead-letter queue that it is in, and its deliveries when it arrived there. */
  readonly deadLetter?: { readonly family: Family; readonly count: number };
}

/**
 * Messages that went back to the tail of their queue or on to its dead-letter queue, by the sequence that a holder of theirs knows them under: it may still
 * acknowledge them while nobody holds them. Only in memory: a restart forgets it.
 */
export class LapsedLeases {
  readonly #store: QueueStore;
  readonly #families = new LinkedMap<Family, LinkedMap<number, Lapsed>>();
  #count = 0;

  constructor(store: QueueStore) {
    this.#store = store;
  }

  /** Notes what is about to get new sequences, the first of which is `newSequence`. */
  note(family: Family, slots: readonly number[], newSequence: number): void {
    const { table } = this.#store;
    this.#add(
      family,
      slots.map((slot, i) => [table.sequence(slot), { slot, sequence: newSequence + i }]),
    );
  }

  /** Notes a message that had `sequence` in `family` and has just been transferred to the dead-letter queue. */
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
    // Behind all others.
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

  /** The slot of the message that the token's holder had; -1 when there is none or somebody holds it now. */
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
    // Each later lease that lapsed gave it one more sequence, higher than the one before.
    for (let at = leases?.get(sequence); at !== undefined; at = leases?.get(at.sequence)) {
      const { slot, deadLetter } = at;
      // The slot may be another message's by now, and numbers are of one family only.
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
