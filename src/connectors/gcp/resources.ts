import type { RegistryView } from '../../core/registry/types.js';
import type { Resource, ResourceDirectory } from '../kit/resources.js';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from './registry/records.js';
import { subscriptionChannel, topicChannel } from './resource-names.js';

const SUBSCRIPTIONS = { prefix: 'gcp.sub.', type: 'Pub/Sub subscription', kind: SUBSCRIPTION_KIND };
const TOPICS = { prefix: 'gcp.', type: 'Pub/Sub topic', kind: TOPIC_KIND };

/** The Pub/Sub topics and subscriptions in the registry. */
export function gcpResources(registry: RegistryView): ResourceDirectory {
  const namespaceOf = (channel: string): typeof TOPICS | undefined =>
    [SUBSCRIPTIONS, TOPICS].find(({ prefix }) => channel.startsWith(prefix));
  return {
    namespaceOf,
    find(channel) {
      const namespace = namespaceOf(channel);
      if (namespace === undefined) return undefined;
      const id = channel.slice(namespace.prefix.length);
      if (registry.get(namespace.kind, id) === undefined) return undefined;
      return namespace === TOPICS ? topic(id) : subscription(id);
    },
    list: () => [
      ...registry.list(TOPIC_KIND).map(({ key }) => topic(key)),
      ...registry.list(SUBSCRIPTION_KIND).map(({ key }) => subscription(key)),
    ],
  };
}

function topic(name: string): Resource {
  return { type: TOPICS.type, name, channel: topicChannel(name), role: 'topic', usesLog: true };
}

function subscription(name: string): Resource {
  return {
    type: SUBSCRIPTIONS.type,
    name,
    channel: subscriptionChannel(name),
    role: 'queue',
    usesLog: false,
    queueDeletion: 'Delete it with DeleteSubscription from a Pub/Sub client.',
  };
}
