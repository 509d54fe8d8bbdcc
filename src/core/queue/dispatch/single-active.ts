/* Which of the consumers that asked for `single` is the active one. */
import type { GroupedQueue } from '../state/grouped-queue.js';
import type { MessageTable } from '../state/message-table.js';
import type { ConsumerState } from './consumer-rotation.js';

/** Whether a consumer is neither on standby nor about to be replaced. */
export function isServed(queue: GroupedQueue, consumer: ConsumerState): boolean {
  return consumer.request.single !== true || (queue.active === consumer && !queue.isHandingOver);
}

export function admitSingle(queue: GroupedQueue, consumer: ConsumerState): void {
  if (queue.active === undefined) queue.active = consumer;
  else if (consumer.request.takesOver === true && consumer.priority > queue.active.priority)
    queue.isHandingOver = true;
}

/** Elects the active consumer if the last one has left, or is being replaced and has settled all its messages. Returns whether it did. */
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

function holdsMessages(queue: GroupedQueue, consumer: ConsumerState, table: MessageTable): boolean {
  const { loading, runs } = consumer.recipient;
  if (loading || runs.length > 0) return true;
  // The leases that were granted by a former leader have the holder 0.
  return queue.inFlight.some((slot) => table.holder(slot) === consumer.holder || table.holder(slot) === 0);
}
