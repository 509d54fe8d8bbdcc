import type { Broker } from '../../../core/broker-api.ts';
import { field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.ts';
import { registryCollection, type ConnectorResources } from '../../kit/resources/resources.ts';
import { channelOf, PARTITIONS_MAX, PREFIX, TOPIC_KIND, topicOfChannel } from '../topics/names.ts';
import type { TopicRecord } from '../topics/topics.ts';
import { groupCollection } from './groups.ts';
import type { KafkaConfig } from '../config.ts';
import { catalogOf } from '../schema-registry/records/catalog.ts';
import { readAddress } from '../topics/addresses.ts';
import type { RecordFormat } from '../../kit/resources/partitions.ts';
import { recordAtTime } from '../records/offsets.ts';
import { KEY_TAG, keyTag, tagsOfHeaders } from '../records/tags.ts';
import { FORMAT, recordOfMessage } from '../records/translator.ts';

const RECORD_FORMAT: RecordFormat = {
  protocol: FORMAT,
  show({ message, storedAt }, partition) {
    const { id, metadata, tags, origin, body } = message;
    const record = recordOfMessage({ id, metadata, tags: [...tags], origin }, body, storedAt);
    const [tag, key] = record.key === null ? [] : keyTag(record.key);
    return {
      ...record,
      messageId: id,
      attributes: tagsOfHeaders(record.headers),
      properties: {
        ...(key !== undefined && { [tag === KEY_TAG ? 'key' : 'key-base64']: key }),
        partition: String(partition),
        ...(record.value === null && { tombstone: 'true' }),
      },
    };
  },
  offsetAt: async (batches, log, time) => (await recordAtTime(batches, log, time))?.offset,
};

const TOPIC: KindDescription = {
  protocolName: 'Apache Kafka',
  type: 'Kafka topic',
  role: 'topic',
  linksTo: [],
  effectOnStored: (name, value) =>
    name === 'configs.cleanup.policy' && String(value).includes('compact')
      ? { text: 'keep only the latest record of each key', isLoss: true }
      : undefined,
  fields: [
    field('name', 'text', 'Letters, digits, dots, underscores and hyphens.', KEY_FIELD),
    field('partitions', 'number', 'The number can only be raised later.', { min: 1, max: PARTITIONS_MAX }),
    field('configs', 'map', "Kafka's topic settings, such as retention.ms and cleanup.policy."),
  ],
};

export function storedResources(broker: Broker, config: KafkaConfig): ConnectorResources {
  const { registry } = broker;
  const schemas = catalogOf(broker, config.externalSchemaRegistry);
  const topics = registryCollection<TopicRecord>(registry, TOPIC_KIND, (name, { partitions, configs }) => ({
    kind: 'kafka-topic',
    id: name,
    type: TOPIC.type,
    name,
    channel: channelOf(name),
    role: 'topic',
    usesLog: true,
    keepsMetadata: true,
    partitions: () => Array.from({ length: partitions }, (_, partition) => channelOf(name, partition)),
    describe: () => ({ definition: { name, partitions, configs }, links: [] }),
  }));
  return {
    collections: [
      { kind: 'kafka-topic', description: TOPIC, records: RECORD_FORMAT, ...topics },
      groupCollection(registry),
    ],
    decoders: [schemas.bodyDecoder],
    schemas,
    readAddress: (text) => readAddress(registry, text),
    find(channel) {
      if (!channel.startsWith(PREFIX)) return undefined;
      const { topic, partition } = topicOfChannel(channel);
      const found = topics.get(topic);
      return found === undefined || found.channel === channel ? found : { ...found, partition };
    },
  };
}
