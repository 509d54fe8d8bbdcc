import type { Delivery } from '../../../core/queue-types.js';
import type { Queue } from '../topology/types.js';
import { withFittingDeaths } from './death-headers.js';
import { withIntegerHeader } from './extra-header.js';
import { foreignParts } from './foreign-message.js';
import type { MessageParts } from './message-origin.js';
import { partsOf } from './message-origin.js';

/**
 * The exchange, routing key and properties of a delivery, in a content header of at most `frameMax` bytes. With `countsFirst`, a quorum queue
 * adds `x-delivery-count` to a first delivery too, as RabbitMQ 3 does for `basic.get`.
 */
export function deliveryParts(
  delivery: Delivery,
  queue: Queue,
  { countsFirst, frameMax }: { readonly countsFirst: boolean; readonly frameMax: number },
): MessageParts {
  const stored = partsOf(delivery.message);
  const parts =
    stored === undefined
      ? foreignParts(delivery.message, queue.name, frameMax)
      : withFittingDeaths(stored, frameMax);
  switch (queue.type) {
    case 'classic':
      return parts;
    case 'quorum':
      return !countsFirst && delivery.receiveCount === 1
        ? parts
        : withIntegerHeader(parts, 'x-delivery-count', delivery.receiveCount - 1, frameMax);
    case 'stream':
      return withIntegerHeader(parts, 'x-stream-offset', delivery.sequence - 1, frameMax);
  }
}
