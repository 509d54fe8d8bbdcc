import type { Delivery } from '../../../core/queue-types.ts';
import type { Queue } from '../model/types.ts';
import { withFittingDeaths } from './death-headers.ts';
import { withIntegerHeader } from './extra-header.ts';
import { foreignParts } from './foreign-message.ts';
import { type MessageParts, partsOf } from './message-origin.ts';
import { countsOnlyFailures } from './requeues.ts';
import { initialOffsetOf } from './queue-arguments.ts';
import { PREFIX } from './queue-channel.ts';
import type { AmqpConfig } from '../config.ts';

/**
 * The exchange, routing key and properties of a delivery, in a content header of at most `frameMax` bytes. With `countsFirst`, a quorum queue
 * adds `x-delivery-count` to a first delivery too, as RabbitMQ 3 does for `basic.get`.
 */
export function deliveryParts(
  delivery: Delivery,
  queue: Queue,
  {
    countsFirst,
    frameMax,
    config,
  }: { readonly config: AmqpConfig; readonly countsFirst: boolean; readonly frameMax: number },
): MessageParts {
  const stored = partsOf(delivery.message);
  const parts =
    stored === undefined
      ? foreignParts(delivery.message, queue.name, frameMax)
      : withFittingDeaths(stored, frameMax);
  switch (queue.type) {
    case 'classic':
      return parts;
    case 'quorum': {
      const { attempt, receiveCount } = delivery;
      const counted =
        countsFirst || receiveCount > 1
          ? withIntegerHeader(parts, 'x-delivery-count', receiveCount - 1, frameMax)
          : parts;
      if (!isRetry(delivery, queue, config)) return counted;
      const acquired = hasOnlyOwnAttempts(delivery.reRoutedFrom)
        ? attempt - 1
        : Math.max(receiveCount - 1, 1);
      return withIntegerHeader(counted, 'x-acquired-count', acquired, frameMax);
    }
    case 'stream': {
      const initial = initialOffsetOf(queue.arguments);
      const offset = initial === 0n ? delivery.sequence - 1 : initial + BigInt(delivery.sequence - 1);
      return withIntegerHeader(parts, 'x-stream-offset', offset, frameMax);
    }
  }
}

/** The core does not set `redelivered` after an uncounted return. */
export function isRedelivery(delivery: Delivery, queue: Queue, config: AmqpConfig): boolean {
  return delivery.redelivered || isRetry(delivery, queue, config);
}

/** The attempts of another protocol's dead letter may include those in its earlier queues. */
function hasOnlyOwnAttempts(reRoutedFrom: string): boolean {
  return reRoutedFrom === '' || reRoutedFrom.startsWith(PREFIX);
}

function isRetry(
  { attempt, redelivered, reRoutedFrom, delayedTo }: Delivery,
  queue: Queue,
  config: AmqpConfig,
): boolean {
  if (attempt === 1 || !countsOnlyFailures(config, queue)) return false;
  return redelivered || hasOnlyOwnAttempts(reRoutedFrom) || delayedTo > 0;
}
