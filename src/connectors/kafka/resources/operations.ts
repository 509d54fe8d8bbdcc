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
    async update({ client }, name, { partitions, configs }, cleared) {
      requireRight({ client, rights: KAFKA_RIGHTS.AlterConfigs }, 'topic', name);
      await topics.update(client.broker ?? own, name, (topic) => ({
        partitions: cleared.has('partitions') ? config.numPartitions : partitions,
        configs: withoutEmpty({ ...cleared.without(topic.configs, 'configs'), ...configs }, configs ?? {}),
      }));
    },
    async delete({ client }, { id }, ifEmpty) {
      requireRight({ client, rights: KAFKA_RIGHTS.DeleteTopics }, 'topic', id);
      const topic = findTopic(own.registry, id);
      if (topic !== undefined) await topics.delete(client.broker ?? own, topic, ifEmpty);
    },
    // Like DeleteRecords up to the end of each partition, but the records of open transactions stay.
    async purge({ client }, { id, partitions }, { dryRun }) {
      requireRight({ client, rights: KAFKA_RIGHTS.DeleteRecords }, 'topic', id);
      if (!topicRulesOf(findTopic(own.registry, id)?.configs ?? {}, config).isDeleting)
        throw new BrokerError(
          'precondition',
          `Cannot purge Kafka topic '${id}': its cleanup.policy does not include delete.`,
        );
      const { batches } = client.broker ?? own;
      const counts = (partitions?.() ?? []).map(async (log) => {
        const { start, stable, end } = (await batches.describe({ channel: log })).offsets;
        const kept =
          stable <= start || dryRun
            ? Math.max(start, stable)
            : (await batches.trim({ channel: log, before: stable })).start;
        return { records: kept - start, uncommitted: end - kept };
      });
      const all = await Promise.all(counts);
      return {
        records: all.reduce((sum, { records }) => sum + records, 0),
        uncommitted: all.reduce((sum, { uncommitted }) => sum + uncommitted, 0),
      };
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
