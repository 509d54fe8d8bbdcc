import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { QueueStats } from '../../core/queue-stats-types.ts';
import type { ResourceView } from './view.ts';

/** Whether a queue has a consumer, or has had one since its node's start. Looking at a message and returning it does not count. */
export function isWorkedOn({ consumers, waiters, delivered, returned = 0 }: QueueStats): boolean {
  return consumers + waiters > 0 || delivered > returned;
}

/** Whether a queue passes its expired messages on, and nobody works on it. A built-in dead-letter queue is only for failures. */
export function mayDelay({ parts }: ResourceView, { role, channel, deadLetterQueues }: Resource): boolean {
  const stats =
    role === 'queue' && deadLetterQueues === undefined ? parts.broker.queueStats(channel) : undefined;
  return stats?.settings.deadLetter?.reasons.includes('expired') === true && !isWorkedOn(stats);
}
