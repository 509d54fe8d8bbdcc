/* Which of the consumers that asked for `single` is the active one. */
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { MessageTable } from '../state/message-table.ts';
import type { ConsumerState } from '../state/consumer-rotation.ts';

/** Whether a consumer is neither on standby nor about to be replaced. */
export function isServed(queue: GroupedQueue, consumer: ConsumerState): boolean {
  return consumer.request.single !== true || (queue.active === consumer && !queue.isHandingOver);
}

/**
 * Whether the consumer goes before all others, and so gets the queue's messages in order: it is the active one, the only one, or the only
 * one of the highest priority.
 */
export function isServedFirst(queue: GroupedQueue, consumer: ConsumerState): boolean {
  if (consumer.request.single === true) return queue.active === consumer;
  return queue.consumers.every((other) => other === consumer || other.priority < consumer.priority);
}

export function admitSingle(queue: GroupedQueue, consumer: ConsumerState): void {
  if (queue.active === undefined) queue.active = consumer;
  else if (consumer.request.takesOver === true && consumer.priority > queue.active.priority)
    queue.isHandingOver = true;
}

/**
 * Elects a new active consumer if the current one has left, or is being replaced and has settled all its messages. Returns
 * whether it held an election.
 */
export function electIfDue(queue: GroupedQueue, table: MessageTable): boolean {
  const { active } = queue;
  if (active === undefined) return false;
  if (!active.cancelled && (!queue.isHandingOver || holdsMessages(queue, active, table))) return false;
  queue.isHandingOver = false;
  queue.active = undefined;
  for (const other of queue.consumers)
    if (other.request.single === true && (queue.active === undefined || outranks(other, queue.active)))
      queue.active = other;
  return true;
}

function outranks(later: ConsumerState, earlier: ConsumerState): boolean {
  if (later.priority !== earlier.priority) return later.priority > earlier.priority;
  return later.request.takesOver === true && later.credit > earlier.credit;
}

export function holdsMessages(queue: GroupedQueue, consumer: ConsumerState, table: MessageTable): boolean {
  const { loading, runs } = consumer.recipient;
  if (loading || runs.length > 0) return true;
  // Also count the leases with holder 0. A former leader granted those, so they may be this consumer's.
  return queue.inFlight.some((slot) => table.holder(slot) === consumer.holder || table.holder(slot) === 0);
}
