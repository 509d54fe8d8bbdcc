import type { Steps } from '../../base/slices.ts';
import type { CoreContext } from '../core-context.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { RewindReport } from './rewind-report.ts';

interface StagedCopy {
  readonly slot: number;
  readonly queue: Queue;
  /** The sequence of its event; 0 = not a copy of an event. */
  readonly event: number;
  /** The sequence of the queue's current copy; 0 = none. */
  readonly held: number;
}

/** The slots that a rewind has staged, which wait for its commit record. */
export class StagedCopies {
  readonly #core: Pick<CoreContext, 'queues'>;
  readonly #slice: number;
  #slots: number[] = [];
  #queues: Queue[] = [];
  #events: number[] = [];
  #held: number[] = [];

  constructor(core: Pick<CoreContext, 'queues'>, slice: number) {
    this.#core = core;
    this.#slice = slice;
  }

  add({ slot, queue, event, held }: StagedCopy): void {
    this.#slots.push(slot);
    this.#queues.push(queue);
    this.#events.push(event);
    this.#held.push(held);
  }

  /** Discards the copies of `departed` messages, except where `stays`. Returns their sequences. */
  withdraw(departed: ReadonlySet<number>, stays: (event: number) => boolean): number[] {
    const sequences: number[] = [];
    if (departed.size === 0) return sequences;
    const { queues } = this.#core;
    const kept = this.#slots.map((slot, i) => {
      if (!departed.has(this.#held[i] as number) || stays(this.#events[i] as number)) return true;
      sequences.push(queues.table.sequence(slot));
      queues.abandon(this.#queues[i] as Queue, slot);
      return false;
    });
    if (sequences.length === 0) return sequences;
    const isKept = (_: unknown, i: number): boolean => kept[i] === true;
    const gone = new Set(this.#queues.filter((_, i) => kept[i] === false));
    this.#slots = this.#slots.filter(isKept);
    this.#queues = this.#queues.filter(isKept);
    for (const queue of gone) queues.dropIfEmpty(queue);
    return sequences;
  }

  /** Enqueues all copies in reverse order, so that each insertion is at the head. */
  *letIn(report: RewindReport): Steps {
    yield* this.#each((queue, slot) => {
      report.arriving(queue, slot);
      if (queue.deleted) this.#core.queues.abandon(queue, slot);
      else this.#core.queues.arrive(queue, slot);
    });
  }

  /** Discards all copies. */
  *drop(): Steps {
    yield* this.#each((queue, slot) => {
      this.#core.queues.abandon(queue, slot);
      this.#core.queues.dropIfEmpty(queue);
    });
  }

  *#each(end: (queue: Queue, slot: number) => void): Steps {
    for (let left = this.#slots.length; left > 0; left--) {
      end(this.#queues.pop() as Queue, this.#slots.pop() as number);
      if (left % this.#slice === 0) yield;
    }
  }
}
