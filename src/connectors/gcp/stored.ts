import type { ChannelName } from '../../core/channel-name.ts';
import type { FanOutTarget } from '../../core/log-types.ts';
import type { StoredData } from '../kit/descriptor.ts';
import type { GcpConfig } from './config.ts';
import { GCP_PROTOCOL, translateOrigin } from './messages/message-mapping.ts';
import { routeOf } from './registry/catalog.ts';
import { SUBSCRIPTION_KIND, subscriptionInfo, type SubscriptionRecord } from './registry/records.ts';
import { subscriptionChannel, topicChannel } from './names/resource-names.ts';
import { declaresNameTwice } from './names/shared-names.ts';
import { Projects } from './names/projects.ts';
import { gcpResources } from './resources.ts';
import type { OwnBroker } from '../../core/own-broker.ts';

export const stored: StoredData<{
  readonly namespaces: { readonly enable: boolean };
  readonly connectors: { readonly pubSub: GcpConfig };
}> = {
  translators: { [GCP_PROTOCOL]: translateOrigin },
  resources: ({ registry }, { namespaces, connectors }) =>
    gcpResources(
      registry,
      new Projects(
        registry,
        namespaces.enable || declaresNameTwice(connectors.pubSub)
          ? connectors.pubSub.defaultProject
          : undefined,
      ),
    ),

  // A subscription's queue is in the partition of its topic's log.
  placement(registry) {
    const targets = new Map<ChannelName, { readonly log: ChannelName }>();
    for (const { key, value } of registry.list<SubscriptionRecord>(SUBSCRIPTION_KIND))
      if (value.topicId !== '') targets.set(subscriptionChannel(key), { log: topicChannel(value.topicId) });
    return (kind, channel) => (kind === 'queue' ? targets.get(channel) : undefined);
  },

  // A dead letter for a topic has to reach the topic's subscriptions.
  restoreRouting(brokers) {
    for (const [log, targets] of fanOutsOf(brokers[0]))
      for (const broker of brokers) if (broker.logStats(log) !== undefined) broker.setFanOut(log, targets);
  },
};

/** The subscriptions of each topic, by the topic's log. */
function fanOutsOf(broker: OwnBroker): ReadonlyMap<ChannelName, readonly FanOutTarget[]> {
  const fanOuts = new Map<ChannelName, FanOutTarget[]>();
  for (const info of broker.registry.list(SUBSCRIPTION_KIND).map(subscriptionInfo)) {
    if (info.record.topicId === '' || info.resource.detached) continue;
    const log = topicChannel(info.record.topicId);
    const targets = fanOuts.get(log) ?? [];
    const queue = subscriptionChannel(info.id);
    const route = routeOf(broker, info);
    targets.push(route === undefined ? { queue } : { queue, route });
    fanOuts.set(log, targets);
  }
  return fanOuts;
}
