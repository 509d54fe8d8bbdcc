import { DeadlineHeap } from '../../../base/deadline-heap.ts';
import type { MessageTable } from './message-table.ts';
import { NO_SLOT } from './message-table.ts';

/** A search this short is not worth remembering in `#lastReturn`. */
const FEW_STEPS = 4;

/** A doubly linked list of slots, linked through the table's columns. `insertBySequence` keeps it sorted. */
export class SlotList {
  head = NO_SLOT;
  tail = NO_SLOT;
  count = 0;
  /** The last slot inserted in the middle. The next insertion is usually near it. */
  #lastReturn = NO_SLOT;
  /** Steps taken by the last search. */
  #steps = 0;

  append(table: MessageTable, slot: number): void {
    const c = table.chunk(slot);
    const i = table.index(slot);
    c.next[i] = NO_SLOT;
    c.prev[i] = this.tail;
    if (this.tail === NO_SLOT) this.head = slot;
    else table.chunk(this.tail).next[table.index(this.tail)] = slot;
    this.tail = slot;
    this.count++;
  }

  /**
   * Inserts a slot in sequence order, which for a new message is at the tail. Many messages may be requeued
   * in a row as their leases or delays end, so the search starts at the nearest of the head, the tail and the
   * previous insertion.
   */
  insertBySequence(table: MessageTable, slot: number): void {
    const sequence = table.sequence(slot);
    if (this.tail === NO_SLOT || table.sequence(this.tail) < sequence) {
      this.append(table, slot);
      return;
    }
    const last = this.#lastReturn;
    const fromHead = sequence - table.sequence(this.head);
    const fromTail = table.sequence(this.tail) - sequence;
    const fromLast = last === NO_SLOT ? Infinity : Math.abs(table.sequence(last) - sequence);
    const isNearLast = fromLast < fromHead && fromLast < fromTail;
    const start = isNearLast ? last : fromHead <= fromTail ? this.head : this.tail;
    this.#steps = 0;
    this.#insertBefore(table, slot, this.#firstAbove(table, start, sequence));
    // An insertion near either end is cheap, so it does not replace the remembered position.
    if (isNearLast || this.#steps > FEW_STEPS) this.#lastReturn = slot;
  }

  /** The first slot with a higher sequence, searching from `start`; NO_SLOT if there is none. */
  #firstAbove(table: MessageTable, start: number, sequence: number): number {
    let at = start;
    if (table.sequence(at) < sequence) {
      do {
        at = table.next(at);
        this.#steps++;
      } while (at !== NO_SLOT && table.sequence(at) < sequence);
      return at;
    }
    for (let prev = prevOf(table, at); prev !== NO_SLOT; prev = prevOf(table, at)) {
      if (table.sequence(prev) < sequence) break;
      at = prev;
      this.#steps++;
    }
    return at;
  }

  #insertBefore(table: MessageTable, slot: number, before: number): void {
    if (before === NO_SLOT) {
      this.append(table, slot);
      return;
    }
    const b = table.chunk(before);
    const bi = table.index(before);
    const prev = b.prev[bi] ?? NO_SLOT;
    const c = table.chunk(slot);
    const i = table.index(slot);
    c.next[i] = before;
    c.prev[i] = prev;
    b.prev[bi] = slot;
    if (prev === NO_SLOT) this.head = slot;
    else table.chunk(prev).next[table.index(prev)] = slot;
    this.count++;
  }

  remove(table: MessageTable, slot: number): void {
    const c = table.chunk(slot);
    const i = table.index(slot);
    const next = c.next[i] ?? NO_SLOT;
    const prev = c.prev[i] ?? NO_SLOT;
    if (prev === NO_SLOT) this.head = next;
    else table.chunk(prev).next[table.index(prev)] = next;
    if (next === NO_SLOT) this.tail = prev;
    else table.chunk(next).prev[table.index(next)] = prev;
    this.count--;
    if (slot === this.#lastReturn) this.#lastReturn = prev;
  }
}

export function* slotsOf(table: MessageTable, list: SlotList): Generator<number> {
  for (let slot = list.head; slot >= 0; slot = table.next(slot)) yield slot;
}

/** Up to `max` slots from the end of a list, the last one first. */
export function lastSlotsOf(table: MessageTable, list: SlotList, max: number): number[] {
  const slots: number[] = [];
  for (let slot = list.tail; slot >= 0 && slots.length < max; slot = prevOf(table, slot)) slots.push(slot);
  return slots;
}

/** Merges lists that are sorted by sequence. */
export function* slotsBySequence(table: MessageTable, lists: readonly SlotList[]): Generator<number> {
  const heads = lists.map(({ head }) => head).filter((head) => head !== NO_SLOT);
  const order = new DeadlineHeap();
  heads.forEach((head, i) => order.set(i, table.sequence(head)));
  for (let i = order.pop(Infinity); i >= 0; i = order.pop(Infinity)) {
    const slot = heads[i] as number;
    yield slot;
    const next = (heads[i] = table.next(slot));
    if (next !== NO_SLOT) order.set(i, table.sequence(next));
  }
}

function prevOf(table: MessageTable, slot: number): number {
  return table.chunk(slot).prev[table.index(slot)] ?? NO_SLOT;
}
