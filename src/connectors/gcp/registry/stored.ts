import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { FanOutTarget } from '../../../core/log/types.js';
import type { RegistryView } from '../../../core/registry/types.js';
import { subscriptionChannel, topicChannel } from '../resource-names.js';
import { routeOf } from './catalog.js';
import { SUBSCRIPTION_KIND, subscriptionInfo, type SubscriptionRecord } from './records.js';

/* What the registry says of channels, for whoever works on a store while the connector does not run. */

/** By the queue of each subscription that has a topic, the topic's log. */
export function logsOfSubscriptions(registry: RegistryView): ReadonlyMap<ChannelName, ChannelName> {
  const logs = new Map<ChannelName, ChannelName>();
  for (const { key, value } of registry.list<SubscriptionRecord>(SUBSCRIPTION_KIND))
    if (value.topicId !== '') logs.set(subscriptionChannel(key), topicChannel(value.topicId));
  return logs;
}

/** By the log of each topic that has subscriptions, what `Catalog` makes its fan-out. */
export function fanOutsOf(broker: Broker): ReadonlyMap<ChannelName, readonly FanOutTarget[]> {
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
