import type { TopicPartition } from '../../groups/offsets.ts';
import { failureOf } from '../../session/failures.ts';
import type { Handler } from '../../session/handler.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { topicResults } from './commit-topics.ts';
import { withGroup } from './group-call.ts';

export const offsetDelete: Handler<'OffsetDelete'> = {
  versions: [0, 0],
  handle: ({ groupId, topics }, call) =>
    withGroup(call, groupId, async () => {
      const partitions: TopicPartition[] = [];
      const results = topicResults(topics, (topic, { partitionIndex: partition }) => {
        try {
          partitionLog(requireTopic(call, topic), partition);
          partitions.push({ topic, partition });
          return ErrorCode.NONE;
        } catch (caught) {
          return failureOf(caught, call).errorCode;
        }
      });
      const subscribed = new Set(await call.shared.groups.deleteOffsets({ groupId, partitions }));
      call.client.noteChange('OffsetDelete', groupId);
      for (const topic of results.filter(({ name }) => subscribed.has(name)))
        for (const result of topic.partitions) result.errorCode ||= ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC;
      return { topics: results };
    }),
};
