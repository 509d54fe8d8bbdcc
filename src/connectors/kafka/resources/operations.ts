import type { Broker } from '../../../core/broker-api.js';
import { BrokerError } from '../../../core/errors.js';
import {
  withOperations,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources/resources.js';
import { topicDefinition, type TopicDefinition } from '../config.js';
import type { Shared } from '../shared.js';
import { channelOf } from '../topics/names.js';
import type { TopicConfigs } from '../topics/topic-settings.js';
import { findTopic } from '../topics/topics.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import { storedResources } from './collections.js';

/** The resources with the operations that change them. The configuration acts without a client, through `own`. */
export function runningResources(own: Broker, { topics }: Shared): ConnectorResources {
  const operations: ResourceOperations<TopicDefinition> = {
    schema: topicDefinition,
    idOf: ({ name }) => name,
    async create({ client }, definition) {
      client?.require('log', 'write', channelOf(definition.name));
      await topics.create(client?.broker ?? own, {
        ...definition,
        configs: withoutEmpty(definition.configs ?? {}),
      });
    },
    async update({ client }, name, { partitions, configs }) {
      client?.require('log', 'write', channelOf(name));
      await topics.update(client?.broker ?? own, name, (topic) => ({
        // A declared topic to which clients have added partitions must not prevent the next start.
        partitions: client === undefined ? Math.max(partitions ?? 0, topic.partitions) : partitions,
        configs: withoutEmpty({ ...topic.configs, ...configs }, configs ?? {}),
      }));
    },
    async delete({ client }, { id }) {
      const topic = findTopic(own.registry, id);
      if (topic !== undefined) await topics.delete(client?.broker ?? own, topic);
    },
  };
  return withOperations(storedResources(own.registry), brokerErrorOf, { 'kafka-topic': { operations } });
}

/** In a definition, an empty value returns a setting to its default. */
function withoutEmpty(configs: TopicConfigs, given = configs): TopicConfigs {
  return Object.fromEntries(Object.entries(configs).filter(([name]) => given[name] !== ''));
}

function brokerErrorOf(caught: unknown): BrokerError {
  if (!(caught instanceof KafkaError)) return BrokerError.from(caught);
  if (caught.code === ErrorCode.TOPIC_ALREADY_EXISTS)
    return new BrokerError('already-exists', caught.message);
  if (caught.code === ErrorCode.POLICY_VIOLATION) return new BrokerError('limit', caught.message);
  const isMissing = caught.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  return new BrokerError(isMissing ? 'not-found' : 'invalid-argument', caught.message);
}
