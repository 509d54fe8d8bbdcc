import { sharedTopicsOf } from '../../groups/share/windows.ts';
import { LEADER_EPOCH } from '../../records/wire-batches.ts';
import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { distinct, mapPartitions } from '../../session/lists.ts';
import { isRefused, requireRight } from '../../session/rights.ts';
import { channelOf } from '../../topics/names.ts';
import { findTopic } from '../../topics/topics.ts';
import type {
  DescribeShareGroupOffsetsRequestTopic as AskedTopic,
  DescribeShareGroupOffsetsResponseTopic,
} from '../../wire/gen/messages.ts';
import { withGroup } from '../groups/group-call.ts';

/** As in Kafka, a missing group, topic or partition is no error. It has the start offset -1. */
export const describeShareGroupOffsets: Handler<'DescribeShareGroupOffsets'> = {
  versions: [0, 1],
  async handle(request, call) {
    const groups = [];
    for (const { groupId, topics } of distinct(request.groups, (one) => one.groupId)) {
      if (call.connection.slice.isSpent()) await call.connection.slice.next();
      const result = await withGroup(call, groupId, async () => ({
        topics: await describeTopics(groupId, topics ?? (await visibleTopics(groupId, call)), call),
      }));
      groups.push({ groupId, ...result });
    }
    return { groups };
  },
};

async function visibleTopics(groupId: string, call: Call): Promise<AskedTopic[]> {
  const group = await call.shared.groups.describe({ groupId });
  return sharedTopicsOf(call.client.broker.registry, group ?? {})
    .filter(({ name }) => !isRefused(call, 'topic', name))
    .map(({ name, partitions }) => ({
      topicName: name,
      partitions: Array.from({ length: partitions }, (_, i) => i),
    }));
}

async function describeTopics(
  window: string,
  topics: readonly AskedTopic[],
  call: Call,
): Promise<DescribeShareGroupOffsetsResponseTopic[]> {
  const { registry } = call.client.broker;
  const results = await mapPartitions(topics, async ({ topicName }, partitionIndex) => {
    try {
      requireRight(call, 'topic', topicName);
      const exists =
        partitionIndex >= 0 && partitionIndex < (findTopic(registry, topicName)?.partitions ?? 0);
      const channel = channelOf(topicName, partitionIndex);
      const found = exists ? await call.shared.shares.describeWindow({ channel, window }) : undefined;
      return { partitionIndex, startOffset: found?.start ?? -1, leaderEpoch: LEADER_EPOCH, lag: found?.lag };
    } catch (caught) {
      return { partitionIndex, startOffset: -1, ...failureOf(caught, call) };
    }
  });
  return topics.map(({ topicName }, i) => ({
    topicName,
    topicId: isRefused(call, 'topic', topicName) ? undefined : findTopic(registry, topicName)?.id,
    partitions: results[i],
  }));
}
