import { BrokerError } from '../../../core/errors.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import {
  withOperations,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources/resources.ts';
import { topicDefinition, type TopicDefinition } from '../config.ts';
import type { Shared } from '../shared.ts';
import { topicRulesOf } from '../topics/topic-config.ts';
import type { TopicConfigs } from '../topics/topic-settings.ts';
import { findTopic } from '../topics/topics.ts';
import { storedResources } from './collections.ts';
import { brokerErrorOf } from './errors.ts';
import { groupActions } from './groups.ts';
import { publishing } from './publish.ts';
import { portableWriter, readPortable } from '../records/portable.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';
import { requireRight } from '../session/rights.ts';

/** The resources with the operations that change them. The configuration acts as `BROKER_ITSELF`, through `own`. */
export function runningResources(
  { ownBroker: own, clock, ids }: ServerContext,
  shared: Shared,
): ConnectorResources {
  const { topics, config } = shared;
  const operations: ResourceOperations<TopicDefinition> = {
    schema: topicDefinition,
    idOf: ({ name }) => name,
    async create({ client }, definition) {
      requireRight({ client, rights: KAFKA_RIGHTS.CreateTopics }, 'topic', definition.name);
      await topics.create(client.broker ?? own, {
        ...definition,
        configs: withoutEmpty(definition.configs ?? {}),
      });
    },
    async update({ client }, name, { partitions, configs }) {
      requireRight({ client, rights: KAFKA_RIGHTS.AlterConfigs }, 'topic', name);
      await topics.update(client.broker ?? own, name, (topic) => ({
        partitions,
        configs: withoutEmpty({ ...topic.configs, ...configs }, configs ?? {}),
      }));
    },
    async delete({ client }, { id }, ifEmpty) {
      requireRight({ client, rights: KAFKA_RIGHTS.DeleteTopics }, 'topic', id);
      const topic = findTopic(own.registry, id);
      if (topic !== undefined) await topics.delete(client.broker ?? own, topic, ifEmpty);
    },
    // Like DeleteRecords up to the end of each partition, but the records of open transactions stay.
    async purge({ client }, { id, partitions }) {
      requireRight({ client, rights: KAFKA_RIGHTS.DeleteRecords }, 'topic', id);
      if (!topicRulesOf(findTopic(own.registry, id)?.configs ?? {}, config).isDeleting)
        throw new BrokerError(
          'precondition',
          `Cannot purge Kafka topic '${id}': its cleanup.policy does not include delete.`,
        );
      const { batches } = client.broker ?? own;
      const counts = (partitions?.() ?? []).map(async (log) => {
        const { start, stable } = (await batches.describe({ channel: log })).offsets;
        return stable > start ? (await batches.trim({ channel: log, before: stable })).start - start : 0;
      });
      return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
    },
  };
  let turn = 0;
  return withOperations(storedResources(own, config), brokerErrorOf, {
    'kafka-topic': {
      operations,
      ...publishing(shared, clock),
      routeEndpoint: {
        reader: async () => readPortable,
        writer: async (request) => portableWriter(shared, { clock, ids }, request, turn++),
      },
    },
    'kafka-group': groupActions(shared, own),
  });
}

/** In a definition, an empty value returns a setting to its default. */
export function withoutEmpty(configs: TopicConfigs, given = configs): TopicConfigs {
  return Object.fromEntries(Object.entries(configs).filter(([name]) => given[name] !== ''));
}
