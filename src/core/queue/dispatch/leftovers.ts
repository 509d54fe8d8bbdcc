import type { CoreContext } from '../../core-context.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import { dropsHead } from '../state/bounds.ts';
import { dropsNewAtOnce, waitsForFront } from '../state/front-expiry.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import { stillFinished, type Finished } from '../state/pauses.ts';
import type { PostponedQueues } from './postponed-queues.ts';

/**
 * Expiry checks its time slice only after this many messages, which is more than one send can add. A backlog from a pause
 * can take several ticks.
 */
const UNSLICED_EXPIRIES = 20_000;

/** Whether the queue has messages that may have to leave once its dispatch has finished. */
export function hasLeftovers(queue: GroupedQueue): boolean {
  return queue.grown.size > 0 || queue.landed !== undefined;
}

/** Applies a queue's TTL and length limits to the messages that its dispatch has left. */
export class Leftovers {
  readonly #core: CoreContext;
  readonly #deadLetters: DeadLetters;
  readonly #postponed: PostponedQueues;

  constructor(core: CoreContext, deadLetters: DeadLetters, postponed: PostponedQueues) {
    this.#core = core;
    this.#deadLetters = deadLetters;
    this.#postponed = postponed;
  }

  /** Expires before it trims, so that expired messages do not push out live ones. */
  remove(queue: Finished): void {
    if (queue.landed !== undefined && !this.#endLives(queue, queue.landed)) return;
    // Trim only if the dispatch is still finished. An expiry can unblock a group, or dead-letter into the same queue, and
    // the next dispatch then trims.
    if (queue.grown.size === 0 || stillFinished(queue) === undefined) return;
    const grown = [...queue.grown];
    queue.grown.clear();
    const mustPause = (): boolean => this.#postponed.postpones(queue);
    for (const member of grown)
      if (!member.deleted && !this.#deadLetters.trim(queue, member, mustPause)) queue.grown.add(member);
  }

  /** Like `remove`, after one message of a batch has been offered by itself. */
  removeAfter(queue: Finished, slot: number): void {
    const { table } = this.#core.queues;
    const { base, expiry, settings } = queue;
    const hasLanded = queue.landed?.delete(slot) === true;
    if (expiry !== undefined && !dropsNewAtOnce(queue)) {
      // As after a requeue, a queue without `ordering` applies its length limit first.
      if (settings.ordering !== undefined || !dropsHead(settings)) this.#deadLetters.expireFront(base);
    } else if (hasLanded && table.state(slot) === State.ready && table.queue(slot) === base.id)
      this.#deadLetters.endLife(base, slot, { now: this.#core.clock.now() });
    if (dropsHead(settings)) this.#deadLetters.trim(queue, base);
  }

  /** Expires the messages in `landed` that are past their TTL. Returns false if the rest is postponed to a later tick. */
  #endLives(queue: Finished, landed: Set<number>): boolean {
    const store = this.#core.queues;
    const { table } = store;
    const now = this.#core.clock.now();
    // Check only the messages that are in the set now. Dead letters that arrive meanwhile have not been offered to a
    // consumer yet.
    const { size } = landed;
    let count = 0;
    for (const slot of landed) {
      if (count++ === size) break;
      if (count > UNSLICED_EXPIRIES && this.#postponed.postpones(queue)) return false;
      landed.delete(slot);
      const member = table.state(slot) === State.ready ? store.byId.get(table.queue(slot)) : undefined;
      if (member?.groupedQueue !== queue) continue;
      const mayEnd = !waitsForFront(table, member, slot) || dropsNewAtOnce(queue);
      if (mayEnd && this.#deadLetters.endLife(member, slot, { now })) continue;
      // Set the message's deadline again. The sweeper removed it and left the message to this check, and the settings may
      // have changed since.
      if (store.deadlines.of(slot) === undefined) store.armLife(queue, slot);
    }
    if (landed.size === 0) queue.landed = undefined;
    return true;
  }
}
