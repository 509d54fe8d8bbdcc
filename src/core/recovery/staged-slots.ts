import type { CoreContext } from '../core-context.ts';
import { listedSlots } from '../log/held-copies.ts';
import { setExtras } from '../queue/enqueue/enqueue-record.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { EnqueueRecord, Stored } from '../records/records.ts';

/** Messages staged by rewinds during replay. They stay pending until their rewind's final record. */
export class StagedSlots {
  readonly #core: CoreContext;
  readonly #groupedQueues = new Map<GroupedQueue, { readonly slots: number[]; readonly queues: Queue[] }>();

  constructor(core: CoreContext) {
    this.#core = core;
  }

  add(enqueued: EnqueueRecord, position: number, stored: Stored): void {
    const { queues } = this.#core;
    const queue = queues.byId.get(enqueued.queue);
    if (queue === undefined) return;
    const { groupedQueue } = queue;
    groupedQueue.nextSequence = Math.max(groupedQueue.nextSequence, enqueued.sequence + 1);
    const slot = queues.allocate(queue, enqueued, position, stored);
    queues.live.share(position);
    setExtras(this.#core, slot, enqueued);
    let staged = this.#groupedQueues.get(groupedQueue);
    if (staged === undefined) this.#groupedQueues.set(groupedQueue, (staged = { slots: [], queues: [] }));
    staged.slots.push(slot);
    staged.queues.push(queue);
  }

  /** Removes messages below `first` and enqueues those staged from there on, dropping abandoned rewinds. */
  letIn(groupedQueue: GroupedQueue, first: number): void {
    const { queues } = this.#core;
    const { table } = queues;
    for (const slot of listedSlots(this.#core, groupedQueue)) {
      const queue = queues.byId.get(table.queue(slot));
      if (queue !== undefined && table.sequence(slot) < first) queues.remove(queue, slot);
    }
    this.#end(groupedQueue, (queue, slot) => {
      if (table.sequence(slot) < first) queues.abandon(queue, slot);
      else queues.arrive(queue, slot);
    });
  }

  /** Discards the messages staged in one channel. */
  dropIn(queue: Queue): void {
    const staged = this.#groupedQueues.get(queue.groupedQueue);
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
    this.#groupedQueues.set(queue.groupedQueue, kept);
  }

  /** Discards the messages staged in a queue and its message groups. */
  drop(groupedQueue: GroupedQueue): void {
    this.#end(groupedQueue, (queue, slot) => this.#core.queues.abandon(queue, slot));
  }

  /** Discards all staged messages, because their rewinds were interrupted when the process ended. */
  dropAll(): void {
    for (const groupedQueue of [...this.#groupedQueues.keys()]) this.drop(groupedQueue);
  }

  /** Visits the staged messages last first, so that each one is inserted at the front of its list. */
  #end(groupedQueue: GroupedQueue, end: (queue: Queue, slot: number) => void): void {
    const staged = this.#groupedQueues.get(groupedQueue);
    if (staged === undefined) return;
    this.#groupedQueues.delete(groupedQueue);
    const { slots, queues } = staged;
    for (let i = slots.length - 1; i >= 0; i--) end(queues[i] as Queue, slots[i] as number);
  }
}
