import type { Delivery, Settlement } from '../../../core/queue-types.ts';
import type { DeliveryVerdict, HandedMessage } from '../extensions.ts';
import { deliveredFields } from './message-mapping.ts';
import type { SubscriptionInfo } from '../registry/records.ts';
import type { GcpServices } from '../services.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** The initial and the maximum delay before a refused delivery is retried. */
const REFUSED_MIN_MS = 100;
const REFUSED_MAX_MS = 60_000;

/**
 * Returns the message to deliver, or the verdict of a delivery step. It returns a promise only if
 * the subscription has message transforms.
 */
export function prepareDelivery(
  services: Pick<GcpServices, 'extensions'>,
  subscription: SubscriptionInfo,
  delivery: Delivery,
): DeliveryVerdict | Promise<DeliveryVerdict> {
  const handed: HandedMessage = {
    data: delivery.message.body,
    fields: deliveredFields(subscription.id, delivery),
  };
  return hasTransforms(subscription) ? runSteps(services, subscription, handed) : handed;
}

/** The bytes that the delivery steps have added to a message's data. */
export function growthOf({ message }: Delivery, verdict: DeliveryVerdict): number {
  return typeof verdict === 'string' ? 0 : Math.max(0, verdict.data.length - message.body.length);
}

/** Whether the subscription's messages must go through the delivery steps. */
export function hasTransforms({ resource }: SubscriptionInfo): boolean {
  return resource.messageTransforms.some(({ disabled }) => !disabled);
}

/**
 * The settlement for a refused delivery. Without a retry policy it adds an exponential delay, or
 * the message would be redelivered and fail in a tight loop until it expires.
 */
export function refusalOf({ resource }: SubscriptionInfo, { receiveCount }: Delivery): Settlement {
  if (resource.retryPolicy !== undefined) return requeue('failed');
  const delayMs = Math.min(REFUSED_MIN_MS * 2 ** (receiveCount - 1), REFUSED_MAX_MS);
  return requeue('failed', delayMs);
}

async function runSteps(
  { extensions }: Pick<GcpServices, 'extensions'>,
  subscription: SubscriptionInfo,
  message: HandedMessage,
): Promise<DeliveryVerdict> {
  let handed = message;
  for (const step of extensions.deliverySteps) {
    const verdict = await step(subscription, handed);
    if (verdict === 'drop' || verdict === 'refuse') return verdict;
    handed = verdict;
  }
  return handed;
}
