import type { TopicPartition } from '../../groups/offsets.js';
import { failureOf } from '../../session/failures.js';
import type { Handler } from '../../session/handler.js';
import { mapPartitions } from '../../session/lists.js';
import { requireTopic } from '../../session/rights.js';
import { partitionLog } from '../../topics/topics.js';
import { withGroup } from '../groups/group-call.js';
import { requireGroupId } from '../../groups/limits.js';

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
      if (offsets.size > 0 || (await call.shared.groups.describe({ groupId })) !== undefined) {
        await call.shared.shares.prepareFor(groupId);
        await call.shared.groups.setShareOffsets({ groupId, offsets: [...offsets.values()] });
      }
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
