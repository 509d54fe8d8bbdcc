import type { CoreContext } from '../core-context.js';
import { listedSlots } from '../log/held-copies.js';
import { setExtras } from '../queue/enqueue/enqueue-record.js';
import type { Family, Queue } from '../queue/state/grouped-queue.js';
import type { Arrival, Stored } from '../records/records.js';

/** Messages staged by rewinds during replay. They stay pending until their rewind's final record. */
export class StagedSlots {
  readonly #core: CoreContext;
  readonly #families = new Map<Family, { readonly slots: number[]; readonly queues: Queue[] }>();

  constructor(core: CoreContext) {
    this.#core = core;
  }

  add(arrival: Arrival, position: number, stored: Stored): void {
    const { queues } = this.#core;
    const queue = queues.byId.get(arrival.queue);
    if (queue === undefined) return;
    const { family } = queue;
    family.nextSequence = Math.max(family.nextSequence, arrival.sequence + 1);
    const slot = queues.allocate(queue, arrival, position, stored);
    queues.live.share(position);
    setExtras(this.#core, slot, arrival);
    let staged = this.#families.get(family);
    if (staged === undefined) this.#families.set(family, (staged = { slots: [], queues: [] }));
    staged.slots.push(slot);
    staged.queues.push(queue);
  }

  /** Removes messages below `first` and enqueues those staged from there on, dropping abandoned rewinds. */
  letIn(family: Family, first: number): void {
    const { queues } = this.#core;
    const { table } = queues;
    for (const slot of listedSlots(this.#core, family)) {
      const queue = queues.byId.get(table.queue(slot));
      if (queue !== undefined && table.sequence(slot) < first) queues.remove(queue, slot);
    }
    this.#end(family, (queue, slot) => {
      if (table.sequence(slot) < first) queues.abandon(queue, slot);
      else queues.arrive(queue, slot);
    });
  }

  /** Discards the messages staged in one channel. */
  dropIn(queue: Queue): void {
    const staged = this.#families.get(queue.family);
    if (staged === undefined) return;
    const kept = { slots: [] as number[], queues: [] as Queue[] };
    for (const [i, one] of staged.queues.entries()) {
      const slot = staged.slots[i] as number;
      if (one === queue) this.#core.queues.abandon(queue, slot);
      else {
        kept.slots.push(slot);
        kept.queues.push(one);
      }
    }
    this.#families.set(queue.family, kept);
  }

  /** Discards the messages staged in a queue and its message groups. */
  drop(family: Family): void {
    this.#end(family, (queue, slot) => this.#core.queues.abandon(queue, slot));
  }

  /** Discards all staged messages, because their rewinds were interrupted when the process ended. */
  dropAll(): void {
    for (const family of [...this.#families.keys()]) this.drop(family);
  }

  /** Visits the staged messages last first, so that each one is inserted at the front of its list. */
  #end(family: Family, end: (queue: Queue, slot: number) => void): void {
    const staged = this.#families.get(family);
    if (staged === undefined) return;
    this.#families.delete(family);
    const { slots, queues } = staged;
    for (let i = slots.length - 1; i >= 0; i--) end(queues[i] as Queue, slots[i] as number);
  }
}
