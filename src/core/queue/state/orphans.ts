import type { Steps } from '../../../base/slices.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { MessageTable } from './message-table.ts';

/** The waiting messages of a deleted queue that are released in one step. */
export const DELETION_STEP_MESSAGES = 20_000;

/**
 * The ready and delayed messages of deleted queues, until their slots are released. Such a slot names a queue that does not exist, so its
 * deadline is ignored, and a restart from a checkpoint frees it.
 */
export class Orphans {
  count = 0;
  readonly #table: MessageTable;
  readonly #release: (slot: number) => void;

  constructor(table: MessageTable, release: (slot: number) => void) {
    this.#table = table;
    this.#release = release;
  }

  /** Empties the queue's lists at once, and returns the steps that release their slots. */
  take({ members, delayed }: GroupedQueue): Steps {
    const heads: number[] = [];
    for (const list of [...[...members].flatMap(({ lists }) => lists), delayed]) {
      if (list.head >= 0) heads.push(list.head);
      this.count += list.count;
      list.head = list.tail = -1;
      list.count = 0;
    }
    return this.#releaseFrom(heads);
  }

  *#releaseFrom(heads: readonly number[]): Steps {
    let released = 0;
    for (const head of heads) {
      for (let slot = head; slot >= 0; released++) {
        if (released > 0 && released % DELETION_STEP_MESSAGES === 0) yield;
        const next = this.#table.next(slot);
        this.#release(slot);
        this.count--;
        slot = next;
      }
    }
  }
}
