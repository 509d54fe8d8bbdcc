import type { GroupedQueue } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import { State, type MessageTable } from './message-table.ts';

/** A run is not compacted before it has this many entries. */
const COMPACTED_FROM = 64;

/**
 * Messages in sequence order. The entries of messages that have left stay until a compaction, whose cost is amortized over
 * the additions and searches before it.
 */
class Run {
  sequences: number[] = [];
  slots: number[] = [];
  readonly #isCurrent: (slot: number, sequence: number) => boolean;
  #compactAt = COMPACTED_FROM;
  /** Outdated entries that searches have passed since the last compaction. */
  #passed = 0;

  constructor(isCurrent: (slot: number, sequence: number) => boolean) {
    this.#isCurrent = isCurrent;
  }

  add(slot: number, sequence: number): void {
    if (this.slots.length >= this.#compactAt) this.#compact();
    this.sequences.push(sequence);
    this.slots.push(slot);
  }

  /** Do not change the queue during the iteration. */
  *after(sequence: number): Generator<number> {
    if (this.#passed > this.slots.length) this.#compact();
    for (let i = this.firstAbove(sequence); i < this.slots.length; i++) {
      const slot = this.slots[i] as number;
      if (this.#isCurrent(slot, this.sequences[i] as number)) yield slot;
      else this.#passed++;
    }
  }

  firstAbove(sequence: number): number {
    let [low, high] = [0, this.sequences.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.sequences[middle] as number) <= sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compact(): void {
    const kept = this.slots.map((slot, i) => this.#isCurrent(slot, this.sequences[i] as number));
    this.slots = this.slots.filter((_, i) => kept[i]);
    this.sequences = this.sequences.filter((_, i) => kept[i]);
    this.#compactAt = Math.max(COMPACTED_FROM, 2 * this.slots.length);
    this.#passed = 0;
  }
}

interface Store {
  readonly table: MessageTable;
  readonly byId: { get(id: number): Queue | undefined };
}

/**
 * Finds the messages of a queue or of one group by sequence, in any state. A queue gets one at its first such search, so other queues
 * pay nothing for it. Sequences only rise, so it is kept up to date by appending.
 */
export class SequenceIndex {
  readonly #store: Store;
  readonly #groupedQueue: GroupedQueue;
  readonly #all: Run;
  readonly #groups = new WeakMap<Queue, Run>();

  /** The queue's index, which is built if it has none. */
  static of(store: Store, groupedQueue: GroupedQueue): SequenceIndex {
    return (groupedQueue.index ??= new SequenceIndex(store, groupedQueue));
  }

  private constructor(store: Store, groupedQueue: GroupedQueue) {
    this.#store = store;
    this.#groupedQueue = groupedQueue;
    this.#all = new Run(this.#isCurrent);
    const { table, byId } = store;
    for (const slot of allSlotsOf(store, groupedQueue).sort((a, b) => table.sequence(a) - table.sequence(b)))
      this.add(byId.get(table.queue(slot)) as Queue, slot);
  }

  /** The number of entries, including outdated ones. */
  get size(): number {
    return this.#all.slots.length;
  }

  /** Call when a message of the queue has got its sequence. */
  add(member: Queue, slot: number): void {
    const sequence = this.#store.table.sequence(slot);
    // Only a rewind assigns sequences out of order. The next search builds a new index.
    if (sequence <= (this.#all.sequences.at(-1) ?? 0)) this.#groupedQueue.index = undefined;
    this.#all.add(slot, sequence);
    if (!member.isGroup) return;
    let run = this.#groups.get(member);
    if (run === undefined) this.#groups.set(member, (run = new Run(this.#isCurrent)));
    run.add(slot, sequence);
  }

  /** The slot of the message with this sequence, or -1. */
  find(sequence: number): number {
    const at = this.#all.firstAbove(sequence) - 1;
    const slot = this.#all.sequences[at] === sequence ? (this.#all.slots[at] as number) : -1;
    return slot >= 0 && this.#isCurrent(slot, sequence) ? slot : -1;
  }

  /** The slots of the queue, or of one group, whose sequences are above this one. */
  after(sequence: number, group: Queue | undefined): Iterable<number> {
    return (group === undefined ? this.#all : this.#groups.get(group))?.after(sequence) ?? [];
  }

  readonly #isCurrent = (slot: number, sequence: number): boolean => {
    const { table, byId } = this.#store;
    return (
      table.state(slot) !== State.free &&
      table.sequence(slot) === sequence &&
      byId.get(table.queue(slot))?.groupedQueue === this.#groupedQueue
    );
  };
}

/** All messages of a queue. The table is scanned only if some of them are in no list. */
export function allSlotsOf({ table, byId }: Store, groupedQueue: GroupedQueue): number[] {
  const slots = groupedQueue.inFlight.values();
  const members = [...groupedQueue.members];
  for (const { head } of [groupedQueue.delayed, ...members.flatMap(({ lists }) => lists)])
    for (let slot = head; slot >= 0; slot = table.next(slot)) slots.push(slot);
  let unlisted = members.reduce((sum, { arriving, picked }) => sum + arriving + picked, 0);
  for (let slot = table.end - 1; unlisted > 0 && slot >= 0; slot--) {
    const state = table.state(slot);
    if (state !== State.pending && state !== State.picked) continue;
    if (byId.get(table.queue(slot))?.groupedQueue !== groupedQueue) continue;
    slots.push(slot);
    unlisted--;
  }
  return slots;
}
