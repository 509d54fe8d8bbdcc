import type { TopicPartition } from '../../groups/offsets.ts';
import { failureOf } from '../../session/failures.ts';
import type { Handler } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { withGroup } from '../groups/group-call.ts';
import { requireGroupId } from '../../groups/limits.ts';

export const alterShareGroupOffsets: Handler<'AlterShareGroupOffsets'> = {
  versions: [0, 0],
  handle: ({ groupId, topics }, call) =>
    withGroup(call, groupId, async () => {
      requireGroupId(groupId);
      const offsets = new Map<string, TopicPartition & { readonly offset: number }>();
      const ids = new Map<string, string>();
      const results = await mapPartitions(topics, ({ topicName }, { partitionIndex, startOffset }) => {
        try {
          const topic = requireTopic(call, topicName);
          const offset = Math.min(startOffset, Number.MAX_SAFE_INTEGER);
          ids.set(topicName, topic.id);
          offsets.set(partitionLog(topic, partitionIndex), {
            topic: topicName,
            partition: partitionIndex,
            offset,
          });
          return { partitionIndex };
        } catch (caught) {
          return { partitionIndex, ...failureOf(caught, call) };
        }
      });
      // A request whose partitions are all refused must not create its group.
      if (offsets.size > 0 || (await call.shared.groups.describe({ groupId })) !== undefined)
        await call.shared.groups.setShareOffsets({ groupId, offsets: [...offsets.values()] });
      if (offsets.size > 0) call.client.noteChange('AlterShareGroupOffsets', groupId);
      return {
        responses: topics.map(({ topicName }, i) => ({
          topicName,
          topicId: ids.get(topicName),
          partitions: results[i],
        })),
      };
    }),
};
