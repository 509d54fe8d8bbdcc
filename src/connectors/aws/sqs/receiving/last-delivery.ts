import type { LeaseToken } from '../../../../core/queue/types.js';
import type { AwsServices } from '../../operation.js';
import type { Queue } from '../queues/queue-registry.js';

/**
 * Whether giving these back has to be durable before it is answered: it may make dead letters, and their way to another partition is
 * longer than a client's way to its next request.
 */
export function mayLeavePartition(
  { broker, placement }: AwsServices,
  queue: Queue,
  tokens: readonly LeaseToken[],
): boolean {
  if (placement === undefined) return false;
  const allowed = broker.queueStats(queue.channel)?.settings.deadLetter?.maxReceiveCount;
  return allowed !== undefined && tokens.some(({ attempt }) => attempt >= allowed);
}
