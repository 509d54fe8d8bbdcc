import type { Broker } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { runChecks } from '../extensions.ts';
import { forgetPolicy } from '../iam/policies.ts';
import { keepLog } from '../publisher/log-retention.ts';
import { pushOwnerOf } from '../push/push-owner.ts';
import {
  ACTIVITY_KIND,
  SUBSCRIPTION_KIND,
  type SubscriptionInfo,
  withResource,
} from '../registry/records.ts';
import { checkSubscription, queueSettings, withDefaults } from '../registry/subscription-rules.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import { redirection } from '../requests/declarations.ts';
import type { GcpServices } from '../services.ts';
import { type Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { requireAcceptedExport } from './exports.ts';

/** The changes that remove a subscription with its queue, activity record and policy. */
export function removalOf(broker: Broker, { id, version }: SubscriptionInfo): readonly Change[] {
  const channel = subscriptionChannel(id);
  const changes: Change[] = [
    { do: 'remove', kind: SUBSCRIPTION_KIND, key: id, expected: version },
    { do: 'remove', kind: ACTIVITY_KIND, key: id },
    ...forgetPolicy(broker, 'subscriptions', id),
  ];
  if (broker.resolve(channel) === channel) changes.push({ do: 'delete-queue', channel });
  return changes;
}

/** Validates and stores a changed subscription, and updates the settings of its queue. */
export async function storeSubscription(
  services: GcpServices,
  info: SubscriptionInfo,
  changed: Subscription,
  setsPush: boolean,
): Promise<Subscription> {
  const { catalog, client, config, extensions } = services;
  const broker = catalog.grants.toManage(client, 'queue', subscriptionChannel(info.id));
  const { id, version, record, resource } = info;
  requireNeeds(client, redirection, { projects: catalog.projects, wanted: changed, current: resource });
  requireAcceptedExport(services, changed, resource);
  checkSubscription(changed);
  const deadLetterTopic = changed.deadLetterPolicy?.deadLetterTopic;
  // Only a changed dead-letter topic must exist. The name of a deleted one may stay.
  if (deadLetterTopic !== undefined && deadLetterTopic !== resource.deadLetterPolicy?.deadLetterTopic)
    catalog.requireTopic(deadLetterTopic);
  const subscription: Subscription = {
    ...withDefaults(changed, config.defaultAckDeadlineSeconds),
    detached: resource.detached,
  };
  await runChecks(extensions.subscriptionChecks, subscription, resource);
  const owner = setsPush && pushOwnerOf(services, subscription, record.topicId, info);
  const value = withResource({ ...record, ...owner }, subscription);
  const changes: Change[] = [{ do: 'put', kind: SUBSCRIPTION_KIND, key: id, value, expected: version }];
  const channel = subscriptionChannel(id);
  // The queue behind an alias is another protocol's, and keeps its settings.
  if (broker.resolve(channel) === channel && broker.queueStats(channel) !== undefined) {
    changes.push({ do: 'update-queue', channel, settings: queueSettings(id, subscription) });
  }
  await broker.change(changes);
  client.noteChange('UpdateSubscription', channel);
  await keepLog(services, record.topicId);
  return subscription;
}
