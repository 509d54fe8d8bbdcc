/** How a delivery that is neither acknowledged nor rejected goes back to its queue. */
import {
  counts,
  type Counting,
  type LeaseEnd,
  type LeaseEndCause,
  type Nack,
} from '../../../core/lease-ends.ts';
import type { AmqpConfig } from '../config.ts';
import type { Queue } from '../model/types.ts';
import { announcedRules } from '../rabbitmq-versions.ts';
import { delayedRetryOf, retryDelayMs } from './delayed-retry.ts';
import { integerOf } from './queue-arguments.ts';

/** `released` is AMQP 1.0's kind of `returned`, which RabbitMQ counts only where a delivery limit needs it. */
export type RequeueCause = Exclude<LeaseEndCause, 'expired' | 'restarted'> | 'released';

/** Whether the queue follows RabbitMQ 4.3, in which a nack or a consumer timeout is no failed delivery. Delayed retries came with that version. */
export function countsOnlyFailures(config: AmqpConfig, queue: Queue): boolean {
  return (
    queue.type === 'quorum' &&
    (announcedRules(config).countsOnlyFailures || delayedRetryOf(queue) !== undefined)
  );
}

/** Nothing else would take a message that always fails out of the way, so such a queue puts one that its client requeues at the back. */
export function isQuorumWithoutLimit({ type, effective }: Queue): boolean {
  if (type !== 'quorum') return false;
  const limit = effective.get('x-delivery-limit');
  return ((limit && integerOf(limit)) ?? -1) < 0;
}

function endOf(config: AmqpConfig, queue: Queue, cause: RequeueCause): LeaseEnd {
  if (cause !== 'returned' && cause !== 'released' && cause !== 'timed-out') return { cause };
  const isOnlyFailures =
    countsOnlyFailures(config, queue) || (cause === 'released' && isQuorumWithoutLimit(queue));
  const counting: Counting = isOnlyFailures ? 'only-failures' : 'every-return';
  return { cause: cause === 'released' ? 'returned' : cause, counting };
}

/** `receiveCount` includes the delivery that ends now. */
export function requeueOf(
  config: AmqpConfig,
  { queue, receiveCount }: { readonly queue: Queue; readonly receiveCount: number },
  cause: RequeueCause,
): Nack {
  const end = endOf(config, queue, cause);
  return {
    kind: 'nack',
    to: 'origin',
    ...end,
    delayMs: retryDelayMs(queue, counts(end, false), receiveCount),
  };
}
