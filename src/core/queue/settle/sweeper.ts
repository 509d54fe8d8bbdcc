import type { CoreContext } from '../../core-context.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import { takeDue } from './due-slots.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import type { Returns } from './returns.ts';
import { expireLeases } from './lease-expiry.ts';
import type { OverdueLeases } from './overdue-leases.ts';

/** How long to postpone a deadline whose message is not durable yet. */
const NOT_DURABLE_RETRY_MS = 10;

/**
 * The most messages that one run of the timer handles. It runs again for the rest. The limit is a count and not a time, so
 * that runs on a simulated clock are repeatable.
 */
const MESSAGES_PER_RUN = 4096;

/** For each queue, the deadlines of its leases that are due, by slot. */
type ExpiredLeases = Map<GroupedQueue, Map<number, number>>;

/** Handles the deadlines of delays, leases, TTLs and retention. */
export class Sweeper {
  readonly #core: CoreContext;
  readonly #limits: QueueLimits;
  readonly #returns: Returns;
  readonly #overdue: OverdueLeases;

  constructor(core: CoreContext, parts: { limits: QueueLimits; returns: Returns; overdue: OverdueLeases }) {
    this.#core = core;
    this.#limits = parts.limits;
    this.#returns = parts.returns;
    this.#overdue = parts.overdue;
  }

  /** There is no limit on the test clock, because everything that became due must have happened when a jump ends. */
  get #messagesPerRun(): number {
    return this.#core.clock.real === undefined ? MESSAGES_PER_RUN : Infinity;
  }

  checkRetention(groupedQueue: GroupedQueue, now: number): void {
    this.#limits.checkRetention(groupedQueue, now, this.#messagesPerRun);
  }

  /** Ends the delays, leases and TTLs that are due. */
  sweep(now: number, most = this.#messagesPerRun): void {
    const store = this.#core.queues;
    const { table, deadlines } = store;
    const expired: ExpiredLeases = new Map();
    // Loops, because handling a deadline may set another one that is already due.
    for (let left = most; left > 0 && deadlines.next <= now;) {
      const due = takeDue(deadlines, table, now, left);
      for (const [i, slot] of due.slots.entries()) this.#end(slot, due.deadlines[i] as number, now, expired);
      left -= due.slots.length;
    }
    for (const [groupedQueue, leases] of expired)
      expireLeases(
        { core: this.#core, returns: this.#returns, overdue: this.#overdue },
        groupedQueue,
        leases,
      );
  }

  /** Handles a message's deadline according to its state. `expired` collects the ended leases. */
  #end(slot: number, deadline: number, now: number, expired: ExpiredLeases): void {
    const store = this.#core.queues;
    const queue = store.byId.get(store.table.queue(slot));
    if (queue === undefined || store.table.sequence(slot) < queue.groupedQueue.rewoundBelow) return;
    const state = store.table.state(slot);
    if (store.early.at(slot) !== undefined) store.deadlines.set(slot, now + NOT_DURABLE_RETRY_MS);
    else if (state === State.delayed) {
      if (store.wasOut(slot)) store.endDelay(queue, slot);
      else if (store.table.extrasOf(slot).delayedTo === 0) {
        // It was only hidden because it could not be read or dead-lettered. See `QueueStore.hideUntilRetry`.
        this.#limits.noteNew(queue.groupedQueue, slot);
        store.endDelay(queue, slot);
      } else this.#join(queue, slot);
    } else if (state === State.ready) this.#limits.onDeadline(queue, slot, now);
    else if (state === State.inFlight) {
      const leases = expired.get(queue.groupedQueue) ?? new Map<number, number>();
      expired.set(queue.groupedQueue, leases.set(slot, deadline));
    }
  }

  /** Ends a message's initial delay. See `QueueSettings.dueTo`. */
  #join(queue: Queue, slot: number): void {
    const store = this.#core.queues;
    const { groupedQueue } = queue;
    const { expiresAt, delayedTo } = store.table.extrasOf(slot);
    if (groupedQueue.settings.expiry !== undefined && expiresAt > 0 && expiresAt < delayedTo) {
      // The message has expired during its delay, or its dead letter could not be moved. Keep its position, so that it does
      // not wait at the tail for its removal. No consumer gets it.
      store.endDelay(queue, slot);
      return;
    }
    this.#limits.noteNew(groupedQueue, slot);
    const to = groupedQueue.settings.dueTo ?? (queue.isOrdered && queue.isGroup ? 'origin' : 'tail');
    // During a rewind, messages keep their sequence.
    if (to === 'origin' || groupedQueue.isRewinding) store.endDelay(queue, slot);
    else
      this.#returns.place(groupedQueue, [slot], {
        newSequence: groupedQueue.nextSequence++,
        delayedTo: 0,
        uncounted: false,
      });
  }
}
