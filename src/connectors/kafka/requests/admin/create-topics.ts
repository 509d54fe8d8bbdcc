import type { Handler } from '../../session/handler.ts';
import { requireRight } from '../../session/rights.ts';
import { describeSettings } from '../../topics/described-settings.ts';
import { invalidConfig, type TopicConfigs } from '../../topics/topic-settings.ts';
import { NO_TOPIC_ID } from '../../topics/topics.ts';
import { ErrorCode, KafkaError, quoted } from '../../wire/errors.ts';
import type { CreateTopicsRequestCreatableTopic as Creatable } from '../../wire/gen/messages.ts';
import { invalidAssignment, requireAssignments } from './assignments.ts';
import { BY_NAME, changeEach, invalidRequest } from './outcomes.ts';
import { channelOf } from '../../topics/names.ts';

/** As the number of partitions or replicas: the broker's default. */
const DEFAULT = -1;

export const createTopics: Handler<'CreateTopics'> = {
  versions: [0, 7],
  async handle({ topics, validateOnly }, call) {
    const { client, shared } = call;
    const create = async (one: Creatable): Promise<object> => {
      requireRight(call, 'topic', one.name);
      const wanted = { name: one.name, configs: configsOf(one), partitions: partitionsOf(one) };
      const topic = await shared.topics.create(client.broker, wanted, { validateOnly });
      const topicId = validateOnly ? NO_TOPIC_ID : topic.id;
      if (!call.connection.login.access.clientFor('DescribeConfigs').sees('log', channelOf(one.name)))
        return { topicId, topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED };
      return {
        topicId,
        numPartitions: topic.partitions,
        // Metadata shows one replica too, however many copies the store keeps.
        replicationFactor: 1,
        configs: describeSettings(topic.configs, shared.config),
      };
    };
    return { topics: await changeEach(topics, call, BY_NAME, create) };
  },
};

function configsOf({ configs }: Creatable): TopicConfigs {
  return Object.fromEntries(
    configs.map(({ name, value }) => {
      if (value === null) throw invalidConfig(`Null value not supported for topic configs: ${quoted(name)}.`);
      return [name, value];
    }),
  );
}

function partitionsOf({ numPartitions, replicationFactor, assignments }: Creatable): number | undefined {
  if (assignments.length === 0) {
    if (replicationFactor < 1 && replicationFactor !== DEFAULT)
      throw new KafkaError(
        ErrorCode.INVALID_REPLICATION_FACTOR,
        'The replication factor must be larger than 0, or -1 for the default.',
      );
    return numPartitions === DEFAULT ? undefined : numPartitions;
  }
  if (numPartitions !== DEFAULT || replicationFactor !== DEFAULT)
    throw invalidRequest(
      'With a manual partition assignment, the number of partitions and the replication factor must be -1.',
    );
  const indexes = assignments.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
  if (indexes.some((index, i) => index !== i))
    throw invalidAssignment('must number the partitions from 0, without gaps');
  requireAssignments(assignments);
  return assignments.length;
}
