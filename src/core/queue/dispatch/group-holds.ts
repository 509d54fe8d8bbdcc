import { NOT_HELD_RETRY_MS, type CoreContext } from '../../core-context.ts';
import type { PendingOperation } from '../../records/pipeline.ts';
import type { Queue } from '../state/queue.ts';

/**
 * Blocks ordered message groups until the acknowledgements written so far are durable. Otherwise a consumer could see the next message
 * of a group, and a crash could then bring the acknowledged one back.
 */
export class GroupHold implements PendingOperation {
  position = -1;
  readonly #core: CoreContext;
  readonly #groups: Queue[] = [];

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** Call before a message of the group is removed. */
  add(group: Queue): void {
    if (this.#groups.at(-1) === group) return;
    group.unsyncedAcks++;
    group.groupedQueue.unsyncedAcks++;
    this.#groups.push(group);
  }

  /** Call after the acknowledgements have been journaled. */
  releaseWhenDurable(): void {
    if (this.#groups.length > 0) this.#core.pipeline.whenDurable(this);
  }

  commit(): void {
    const { queues } = this.#core;
    for (const group of this.#groups) {
      group.unsyncedAcks--;
      if (--group.groupedQueue.unsyncedAcks === 0 && queues.limits.pauseOf(group.groupedQueue) !== undefined)
        queues.touch(group.groupedQueue);
      if (group.deleted || queues.dropIfEmpty(group) || !group.eligible) continue;
      group.groupedQueue.enroll(group);
      queues.touch(group.groupedQueue);
    }
  }

  /** The write failed. The pipeline repeats it, and the groups stay blocked until that succeeds. */
  lose(): void {
    const { timeouts, clock, scheduler, pipeline } = this.#core;
    timeouts.set(clock.now() + NOT_HELD_RETRY_MS, () => {
      // Opening the deferred batch guarantees a commit, after which waiting consumers are served.
      pipeline.deferred(0);
      this.releaseWhenDurable();
    });
    scheduler.poke();
  }
}
