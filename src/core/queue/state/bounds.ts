import type { QueueLoad, QueueStats } from '../../queue-stats-types.ts';
import { BrokerError } from '../../errors.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { QueueSettings } from '../../queue-types.ts';

/** A limit of zero, since 0 means unlimited. Messages reach only consumers that are already waiting. */
export const NOTHING = -1;

/** Whether `amount` is over the limit `bound`. */
export function exceeds(bound: number, amount: number): boolean {
  return bound !== 0 && amount > Math.max(bound, 0);
}

export function queueIsFull(name: string): BrokerError {
  return new BrokerError('limit', `Queue '${name}' is full`);
}

/** Whether a queue has no message in any state. A message counts in `bytes` from the start of its write until its removal. */
export function isEmpty(queue: { readonly bytes: number } | undefined): boolean {
  return queue === undefined || queue.bytes === 0;
}

/** Like `isEmpty`, if delivered messages that await their settlement do not count. */
export function hasOnlyLeases(queue: GroupedQueue): boolean {
  return (
    queue.ready + queue.delayed.count + queue.picked === 0 &&
    [...queue.members].every(({ arriving }) => arriving === 0)
  );
}

const NO_LOAD: QueueLoad = { messages: 0, bytes: 0 };

/** The delayed messages that count against the length limits. See `OrderingSettings.countsDelayed`. */
export function countedDelayed({ settings, delayedLoad }: GroupedQueue): QueueLoad {
  return delayedLoad !== undefined && settings.ordering?.countsDelayed === true ? delayedLoad : NO_LOAD;
}

/** The messages that no consumer holds, and that one could get now or after their delay. */
export function waitingIn(
  stats: Pick<QueueStats, 'ready' | 'delayed' | 'heldDeadLetters'> | undefined,
): number {
  return stats === undefined ? 0 : stats.ready + stats.delayed - (stats.heldDeadLetters ?? 0);
}

export function isLimited({ maxLength, maxLengthBytes }: QueueSettings): boolean {
  return maxLength !== 0 || maxLengthBytes !== 0;
}

/** Whether the queue has a length limit and enforces it by dropping from the front. */
export function dropsHead({ overflow, maxLength, maxLengthBytes }: QueueSettings): boolean {
  return overflow === 'drop-head' && (maxLength !== 0 || maxLengthBytes !== 0);
}

/** The expiry time under the shorter of the message's and the queue's TTL; 0 = never. */
export function endOfLife(from: number, ownMs: number | undefined, queueMs: number): number {
  if (ownMs === undefined) return queueMs === 0 ? 0 : from + Math.max(queueMs, 0);
  return from + (queueMs === 0 ? ownMs : Math.min(ownMs, Math.max(queueMs, 0)));
}
