import type { CoreContext } from '../core-context.js';
import type { GroupedQueue } from '../queue/state/grouped-queue.js';
import { State } from '../queue/state/message-table.js';
import type { SlotList } from '../queue/state/slot-list.js';
import type { EventIndex } from './event-index.js';
import type { EventLog } from './event-log.js';

/** The slots of a queue and its message groups, by state. */
export interface Content {
  /** Slots that are ready, delayed or in flight. */
  readonly slots: readonly number[];
  /** Pending slots, sorted by sequence. */
  readonly arriving: readonly number[];
  /** Slots between two states. */
  readonly picked: readonly number[];
}

/** Slots that are ready, delayed or in flight. */
export function listedSlots(core: Pick<CoreContext, 'queues'>, groupedQueue: GroupedQueue): number[] {
  const { table } = core.queues;
  const slots: number[] = [];
  const take = (list: SlotList): void => {
    for (let slot = list.head; slot >= 0; slot = table.next(slot)) slots.push(slot);
  };
  for (const member of groupedQueue.members) for (const list of member.lists) take(list);
  take(groupedQueue.delayed);
  for (const slot of groupedQueue.inFlight.values()) slots.push(slot);
  return slots;
}

/** All slots of a queue. Scans the whole table only if some are pending or picked. */
export function contentOf(core: Pick<CoreContext, 'queues'>, groupedQueue: GroupedQueue): Content {
  const { table, byId } = core.queues;
  const slots = listedSlots(core, groupedQueue);
  let onTheWay = false;
  for (const member of groupedQueue.members) if (member.arriving + member.picked > 0) onTheWay = true;
  const arriving: number[] = [];
  const picked: number[] = [];
  for (let slot = 0; onTheWay && slot < table.end; slot++) {
    const state = table.state(slot);
    if (state !== State.pending && state !== State.picked) continue;
    if (byId.get(table.queue(slot))?.groupedQueue !== groupedQueue) continue;
    if (state === State.pending) arriving.push(slot);
    else picked.push(slot);
  }
  arriving.sort((a, b) => table.sequence(a) - table.sequence(b));
  return { slots, arriving, picked };
}

/**
 * Matches a queue's slots to a log's events, using the fact that a copy has its event's journal position. It
 * is a snapshot and is not updated.
 */
export class HeldCopies {
  readonly #first: number;
  readonly #slots: Int32Array;
  /** Slots that are not copies of a durable event of the log. */
  readonly others: readonly number[];

  constructor(core: Pick<CoreContext, 'queues'>, log: EventLog, slots: readonly number[]) {
    const { table } = core.queues;
    const { index } = log;
    this.#first = index.first;
    this.#slots = new Int32Array(Math.max(log.committed + 1 - index.first, 0)).fill(-1);
    const sequenceAt = placesOf(index, log.committed + 1);
    const others: number[] = [];
    for (const slot of slots) {
      const sequence = sequenceAt(table.position(slot));
      if (sequence > 0) this.#slots[sequence - this.#first] = slot;
      else others.push(slot);
    }
    this.others = others;
  }

  /** The slot that is the event's copy; -1 when there is none. */
  slotOf(sequence: number): number {
    return this.#slots[sequence - this.#first] ?? -1;
  }
}

/** Returns a lookup from a journal position to the sequence of the event there, or 0. */
function placesOf(index: EventIndex, end: number): (position: number) => number {
  const count = Math.max(end - index.first, 0);
  let inOrder = true;
  for (let s = index.first + 1; s < end && inOrder; s++) inOrder = index.position(s) > index.position(s - 1);
  // The cleaner relocates bodies, after which positions are no longer in sequence order.
  const order = inOrder ? undefined : sortedBy(count, (i) => index.position(index.first + i));
  const sequenceOf = (i: number): number => index.first + (order === undefined ? i : (order[i] ?? 0));
  return (position) => {
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (index.position(sequenceOf(middle)) < position) low = middle + 1;
      else high = middle;
    }
    return low < count && index.position(sequenceOf(low)) === position ? sequenceOf(low) : 0;
  };
}

function sortedBy(count: number, key: (i: number) => number): Uint32Array {
  return new Uint32Array(count).map((_, i) => i).sort((a, b) => key(a) - key(b));
}
