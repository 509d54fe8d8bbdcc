import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { topicOperationsOf } from '../../session/operations.ts';
import { requireRight, requireTopic } from '../../session/rights.ts';
import { channelOf } from '../../topics/names.ts';
import { allTopics, requireTopicName, type Topic } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import type { DescribeTopicPartitionsResponseTopic as Described } from '../../wire/gen/messages.ts';
import { describePartitions } from '../metadata.ts';

/** As Kafka's `max.request.partition.size.limit`. */
const PAGE_PARTITIONS_MAX = 2_000;

export const describeTopicPartitions: Handler<'DescribeTopicPartitions'> = {
  versions: [0, 0],
  handle({ topics: asked, cursor, responsePartitionLimit }, call) {
    const { client, shared, connection } = call;
    const names =
      asked.length > 0
        ? [...new Set(asked.map(({ name }) => name))].sort()
        : allTopics(client.broker.registry).flatMap(({ name }) =>
            client.sees('log', channelOf(name)) ? name : [],
          );
    if (
      cursor !== null &&
      (cursor.partitionIndex < 0 || (asked.length > 0 && !names.includes(cursor.topicName)))
    )
      return { topics: asked.map(({ name }) => ({ name, errorCode: ErrorCode.INVALID_REQUEST })) };
    const view = shared.brokers.viewOf(connection);
    const topics: Described[] = [];
    let left = Math.max(1, Math.min(responsePartitionLimit, PAGE_PARTITIONS_MAX));
    for (const name of names.filter((one) => one >= (cursor?.topicName ?? ''))) {
      if (left === 0 || topics.length === PAGE_PARTITIONS_MAX)
        return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
      const topic = topicOrError(name, call);
      if (typeof topic === 'number') {
        topics.push({ name, errorCode: topic });
        continue;
      }
      const first = name === cursor?.topicName ? cursor.partitionIndex : 0;
      const all = describePartitions(topic, view);
      const partitions = all
        .slice(first, first + left)
        .map((one) => ({ ...one, eligibleLeaderReplicas: [], lastKnownElr: [] }));
      topics.push({
        name,
        topicId: topic.id,
        partitions,
        topicAuthorizedOperations: topicOperationsOf(call, name),
      });
      if (first + left < all.length)
        return { topics, nextCursor: { topicName: name, partitionIndex: first + left } };
      left -= partitions.length;
    }
    return { topics };
  },
};

function topicOrError(name: string, call: Call): Topic | number {
  try {
    requireRight(call, 'topic', name);
    requireTopicName(name);
    return requireTopic(call, name);
  } catch (caught) {
    return failureOf(caught, call).errorCode;
  }
}
