import type { DeadlineHeap } from '../../../base/deadline-heap.ts';
import type { MessageTable } from '../state/message-table.ts';

export interface DueSlots {
  readonly slots: readonly number[];
  /** In the order of `slots`. */
  readonly deadlines: readonly number[];
}

/** Pops the slots that are due, ordered by deadline and then by sequence. It exceeds `most` only to keep equal deadlines together. */
export function takeDue(deadlines: DeadlineHeap, table: MessageTable, now: number, most: number): DueSlots {
  const due: number[] = [];
  const times: number[] = [];
  let together = 0;
  for (let at = deadlines.next; at <= now && together < most;) {
    due.push(deadlines.pop(now));
    times.push(at);
    const next = deadlines.next;
    if (next === at) continue;
    sortFrom(due, together, table);
    together = due.length;
    at = next;
  }
  return { slots: due, deadlines: times };
}

function sortFrom(slots: number[], from: number, table: MessageTable): void {
  if (slots.length - from < 2) return;
  const together = slots.slice(from).sort((a, b) => table.sequence(a) - table.sequence(b));
  for (let i = 0; i < together.length; i++) slots[from + i] = together[i] as number;
}
