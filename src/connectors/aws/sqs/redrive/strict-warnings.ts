import type { Delivery } from '../../../../core/queue-types.ts';
import type { AwsContext } from '../../shared/context.ts';
import { sqsViewOf } from '../messages/sqs-view.ts';
import { numericAttribute } from '../queues/queue-attributes.ts';
import type { Queue } from '../queues/queue-registry.ts';
import { SQS_POINTS } from '../strict-points.ts';

/** The core applies the strict points about dead letters. This tells the user when they matter for a received message. */
export function warnOfDeadLetter(
  { strict, broker, clock }: AwsContext,
  queue: Queue,
  delivery: Delivery,
): void {
  const atReceive = SQS_POINTS['sqs-dead-letter-at-receive'];
  if (
    queue.record.attributes['RedrivePolicy'] !== undefined &&
    strict.enforces(atReceive) &&
    delivery.receiveCount === broker.queueStats(queue.channel)?.settings.deadLetter?.maxReceiveCount
  )
    strict.applies(
      atReceive,
      queue.channel,
      `A message of '${queue.name}' has had its last delivery. If that fails, only the next receive dead-letters it.`,
    );
  const isDeadLetter = delivery.reRoutedFrom !== '' && delivery.attempt > delivery.receiveCount;
  if (queue.fifo || !isDeadLetter) return;
  const { sentAt = delivery.enqueuedAt } = sqsViewOf(delivery.message);
  if (
    sentAt + numericAttribute(queue.record.attributes, 'MessageRetentionPeriod', false) * 1000 <=
    clock.now()
  )
    strict.allowed(
      SQS_POINTS['sqs-dead-letter-retention'],
      queue.channel,
      `AWS would have deleted a dead letter of '${queue.name}', because it counts the retention period from the first send.`,
    );
}
