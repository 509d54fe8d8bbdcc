import type { RegistryView } from '../../../core/registry/types.ts';
import type { MqttConfig } from '../config.ts';
import { isOrdinary } from '../kubemq/topics.ts';
import { isOpenTopic } from '../messages/portable.ts';
import type { SessionRecord } from '../sessions/session.ts';
import type { ShareRecord } from '../sessions/shares.ts';
import { recordsWith } from '../store/queues.ts';
import { FilterTree } from '../topics/filter-tree.ts';
import { parseFilter } from '../topics/filters.ts';
import {
  INBOX_CHANNEL,
  INTERNAL_SUBSCRIPTION_PREFIX,
  keyOf,
  QUEUE_KIND,
  SESSION_PREFIX,
  SHARE_PREFIX,
} from '../topics/names.ts';

/** Tells, before the connector runs, whether a topic will have subscribers once it has restored its resources. */
export function storedSubscribers(config: MqttConfig, registry: RegistryView): (topic: string) => boolean {
  let tree: FilterTree<undefined, undefined> | undefined;
  registry.watch(QUEUE_KIND, () => (tree = undefined));
  return (topic) => {
    // The first start has yet to create it.
    if (registry.get(QUEUE_KIND, keyOf(INBOX_CHANNEL)) === undefined) return false;
    if (tree === undefined) {
      tree = new FilterTree();
      for (const filter of lastingFilters(config, registry)) tree.set(filter, undefined, undefined);
    }
    return isOpenTopic(topic) && tree.match(topic).length > 0;
  };
}

function lastingFilters(config: MqttConfig, registry: RegistryView): string[] {
  const sessions = recordsWith<SessionRecord>(registry, SESSION_PREFIX).map(([, record]) => record);
  const shares = recordsWith<ShareRecord>(registry, SHARE_PREFIX).map(([, record]) => record);
  const routes = recordsWith<{ readonly filter: string }>(registry, INTERNAL_SUBSCRIPTION_PREFIX);
  const subscribed = sessions
    .filter(({ isDurable }) => isDurable)
    .flatMap(({ subscriptions }) => subscriptions.map(({ filter }) => parseFilter(filter).filter))
    .filter((filter) => config.mapping !== 'kubemq' || isOrdinary(filter, config));
  const kept = shares.filter(({ isKept, isEnded }) => isKept === true && isEnded !== true);
  return [...subscribed, ...kept.map(({ filter }) => filter), ...routes.map(([, { filter }]) => filter)];
}
