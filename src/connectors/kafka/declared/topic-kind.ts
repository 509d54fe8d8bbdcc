// Declared topics.
import { collectionKind } from '../../kit/declared/collection-kinds.ts';
import {
  declarationsIn,
  FixedFields,
  type Declaration,
  type DeclaredKind,
} from '../../kit/declared/declared-kinds.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ConnectorResources } from '../../kit/resources/resources.ts';
import type { TopicDefinition } from '../config.ts';
import { withoutEmpty } from '../resources/operations.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';
import { requireRight } from '../session/rights.ts';
import type { Shared } from '../shared.ts';
import { INTERNAL_TOPICS } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';

/** Set-ups that were written for Kafka may list its internal topics, which must not prevent the start. */
export function wantedTopics(
  { ownBroker, log }: ServerContext,
  topics: readonly TopicDefinition[],
): readonly Declaration[] {
  return declarationsIn('connectors.kafka.topics', 'kafka-topic', topics).filter(
    ({ definition: { name } }) => {
      if (!INTERNAL_TOPICS.has(name) || findTopic(ownBroker.registry, name) !== undefined) return true;
      log.warn("Skipped a declared Kafka topic, because it has the name of one of Kafka's internal topics", {
        topic: name,
      });
      return false;
    },
  );
}

/** Partitions cannot be taken away, so those that a client has added stay. Only a file that lowers its own number needs a new topic. */
export function topicKind(
  { ownBroker: own }: ServerContext,
  { topics, config }: Shared,
  resources: ConnectorResources,
): DeclaredKind {
  const kind = collectionKind(resources, 'kafka-topic', {
    async conform({ client }, name, definition) {
      const { partitions, configs = {} } = definition as TopicDefinition;
      requireRight({ client, rights: KAFKA_RIGHTS.AlterConfigs }, 'topic', name);
      await topics.update(client.broker ?? own, name, (topic) => {
        const declared =
          partitions ?? (topic.declaredPartitions === undefined ? undefined : config.numPartitions);
        if (declared !== undefined && declared < (topic.declaredPartitions ?? 0))
          throw new FixedFields(['partitions']);
        return {
          partitions: Math.max(declared ?? 0, topic.partitions),
          declaredPartitions: declared,
          configs: withoutEmpty(configs),
        };
      });
    },
  });
  return {
    ...kind,
    async create({ client }, definition) {
      const { name, partitions, configs = {} } = definition as TopicDefinition;
      requireRight({ client, rights: KAFKA_RIGHTS.CreateTopics }, 'topic', name);
      await topics.create(client.broker ?? own, {
        name,
        partitions,
        declaredPartitions: partitions,
        configs: withoutEmpty(configs),
      });
    },
  };
}
