import { isIdentified } from '../../../core/access/authority.ts';
import { need } from '../../kit/access/declarations.ts';
import { hasRight, ownerAfterRepeat, ownerFor, type RunAsUser } from '../../kit/delivery/run-as-user.ts';
import { subscriptionChannel, topicChannel } from '../names/resource-names.ts';
import type { SubscriptionInfo, SubscriptionRecord } from '../registry/records.ts';
import type { GcpServices } from '../services.ts';
import type { Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

type PushOwner = Pick<SubscriptionRecord, 'owner' | 'ownerReadsTopic'>;

export function pushRunAsUser(
  id: string,
  { owner, ownerReadsTopic, topicId }: SubscriptionRecord,
): RunAsUser {
  const needs = [need('read', 'queue', subscriptionChannel(id))];
  if (ownerReadsTopic === true && topicId !== '') needs.push(need('read', 'log', topicChannel(topicId)));
  return { owner, needs };
}

/** The owner after a request that sets the subscription's push configuration. */
export function pushOwnerOf(
  { client, clients }: GcpServices,
  { pushConfig }: Subscription,
  topicId: string,
  before?: SubscriptionInfo,
): PushOwner {
  const endpoint = pushConfig?.pushEndpoint ?? '';
  if (!isIdentified(client) || endpoint === '') return { owner: undefined, ownerReadsTopic: undefined };
  if (endpoint === before?.resource.pushConfig?.pushEndpoint)
    return { owner: ownerAfterRepeat(clients, client, pushRunAsUser(before.id, before.record)) };
  const ownerReadsTopic = topicId !== '' && hasRight(client, need('read', 'log', topicChannel(topicId)));
  return { owner: ownerFor(client), ownerReadsTopic };
}
