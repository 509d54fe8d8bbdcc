import { invalidArgument } from '../../errors.ts';
import { masked } from '../../requests/field-mask.ts';
import { parseResourceName, resourceName } from '../../names/resource-names.ts';
import { EXPORTS } from '../../registry/subscription-rules.ts';
import type { GcpServices } from '../../services.ts';
import {
  SubscriptionSchema,
  type Subscription,
  type UpdateSubscriptionRequest,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { storeSubscription } from '../subscription-changes.ts';
import { withTopicRetention } from '../subscription-view.ts';
import { MUTABLE_SUBSCRIPTION_FIELDS } from '../../requests/mutable-fields.ts';

const RULE = {
  request: 'UpdateSubscriptionRequest',
  mutable: MUTABLE_SUBSCRIPTION_FIELDS,
  essential: new Set([
    'dead_letter_policy.dead_letter_topic',
    ...EXPORTS.map(({ field, target }) => `${field}.${target}`),
  ]),
};

/**
 * Atomically changes the fields that the mask names. A named field that the request omits is reset
 * to its default.
 */
export async function updateSubscription(
  services: GcpServices,
  { subscription: patch, updateMask }: UpdateSubscriptionRequest,
): Promise<Subscription> {
  const { catalog } = services;
  if (patch === undefined) {
    throw invalidArgument('The UpdateSubscriptionRequest must have a subscription.');
  }
  const info = catalog.requireSubscription(patch.name);
  const changed = masked(SubscriptionSchema, { current: info.resource, patch }, updateMask, RULE);
  const setsPush = updateMask?.paths.some((path) => path.startsWith('push')) === true;
  const stored = await storeSubscription(services, info, changed, setsPush);
  const { project } = parseResourceName(patch.name, 'subscriptions');
  const named: Subscription = { ...stored, name: resourceName(project, 'subscriptions', info.id) };
  return withTopicRetention(named, catalog.topic(info.record.topicId)?.resource);
}
