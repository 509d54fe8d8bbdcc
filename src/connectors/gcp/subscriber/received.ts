import { TRANSFORM_LIMITS } from '../transforms/limits.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { GCP_LIMITS } from '../config.ts';
import type { HandedMessage } from '../extensions.ts';
import { growthOf, prepareDelivery, refusalOf } from '../messages/prepare-delivery.ts';
import { deliveredFields } from '../messages/message-mapping.ts';
import type { GcpServices } from '../services.ts';
import { encodeReceivedMessages, receivedLength, type ReceivedParts } from '../wire/received-messages.ts';
import { settle } from './settle.ts';
import type { LiveSubscription } from './subscriptions.ts';
import { TRANSFORM_REPORTS } from '../messages/message-events.ts';

/** Deliveries, and their transformed messages at the same indexes. */
export interface Transformed {
  readonly deliveries: readonly Delivery[];
  readonly messages: readonly HandedMessage[];
  /** The deliveries that were not transformed, because the others have grown too much. */
  readonly rest: readonly Delivery[];
}

/**
 * Encodes deliveries as responses of at most `responseBytes` each. A larger message gets a response
 * of its own. Every response ends with `trailer`. `messages`, if given, replaces the content of the
 * deliveries.
 */
export function encodeDeliveries(
  subscription: LiveSubscription,
  { deliveries, messages }: { deliveries: readonly Delivery[]; messages?: readonly HandedMessage[] },
  trailer: Uint8Array,
): readonly Buffer[] {
  const channel = subscription.channel();
  const countsAttempts = subscription.info.resource.deadLetterPolicy !== undefined;
  const responses: Buffer[] = [];
  let parts: ReceivedParts[] = [];
  let bytes = 0;
  for (let i = 0; i < deliveries.length; i++) {
    const delivery = deliveries[i] as Delivery;
    const { message, sequence, attempt } = delivery;
    const handed = messages?.[i];
    const part: ReceivedParts = {
      token: { suffix: subscription.suffixOf(channel, delivery), sequence, attempt },
      data: handed === undefined ? message.body : handed.data,
      fields: handed === undefined ? deliveredFields(subscription.id, delivery) : handed.fields,
      deliveryAttempt: countsAttempts ? delivery.receiveCount : 0,
    };
    const length = receivedLength(part);
    if (parts.length > 0 && bytes + length > GCP_LIMITS.responseBytes) {
      responses.push(encodeReceivedMessages(parts, subscription.ackIdSeed, trailer));
      parts = [];
      bytes = 0;
    }
    parts.push(part);
    bytes += length;
  }
  responses.push(encodeReceivedMessages(parts, subscription.ackIdSeed, trailer));
  return responses;
}

/**
 * Runs deliveries through the subscription's transforms. Dropped messages are acknowledged, and
 * refused ones are requeued.
 */
export async function transformed(
  services: GcpServices,
  subscription: LiveSubscription,
  deliveries: readonly Delivery[],
): Promise<Transformed> {
  const kept: Delivery[] = [];
  const messages: HandedMessage[] = [];
  let growthBytes = 0;
  try {
    for (const [index, delivery] of deliveries.entries()) {
      if (growthBytes > (services.growth.isFull ? 0 : TRANSFORM_LIMITS.growthBytesMax))
        return { deliveries: kept, messages, rest: deliveries.slice(index) };
      // Refusing a message also requeued the later messages of its ordering key.
      if (subscription.batchesKeys && !services.broker.holds(delivery)) continue;
      const verdict = await services.growth.run(
        () => prepareDelivery(services, subscription.info, delivery),
        (result) => growthOf(delivery, result),
      );
      if (typeof verdict !== 'string') {
        kept.push(delivery);
        messages.push(verdict);
        growthBytes += growthOf(delivery, verdict);
        continue;
      }
      const settlement =
        verdict === 'drop' ? ({ kind: 'ack' } as const) : refusalOf(subscription.info, delivery);
      await settle(services, subscription, {
        tokens: [delivery],
        settlement,
        report: TRANSFORM_REPORTS[verdict],
      });
    }
    return { deliveries: kept, messages, rest: [] };
  } finally {
    // The caller writes the messages at once, and its connection then pays for them.
    services.growth.release(growthBytes);
  }
}
