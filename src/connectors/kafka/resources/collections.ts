import type { RegistryView } from '../../../core/registry/types.js';
import { field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.js';
import { registryCollection, type ConnectorResources } from '../../kit/resources/resources.js';
import { channelOf, PARTITIONS_MAX, PREFIX, TOPIC_KIND, topicOfChannel } from '../topics/names.js';
import type { TopicRecord } from '../topics/topics.js';

const TOPIC: KindDescription = {
  protocolName: 'Apache Kafka',
  type: 'Kafka topic',
  role: 'topic',
  linksTo: [],
  fields: [
    field('name', 'text', 'Letters, digits, dots, underscores and hyphens.', KEY_FIELD),
    field('partitions', 'number', 'The number can only be raised later.', { min: 1, max: PARTITIONS_MAX }),
    field('configs', 'map', "Kafka's topic settings, such as retention.ms and cleanup.policy."),
  ],
};

export function storedResources(registry: RegistryView): ConnectorResources {
  const topics = registryCollection<TopicRecord>(registry, TOPIC_KIND, (name, { partitions, configs }) => ({
    kind: 'kafka-topic',
    id: name,
    type: TOPIC.type,
    name,
    channel: channelOf(name),
    role: 'topic',
    usesLog: true,
    describe: () => ({ definition: { name, partitions, configs }, links: [] }),
  }));
  return {
    collections: [{ kind: 'kafka-topic', description: TOPIC, ...topics }],
    find: (channel) => (channel.startsWith(PREFIX) ? topics.get(topicOfChannel(channel).topic) : undefined),
  };
}
