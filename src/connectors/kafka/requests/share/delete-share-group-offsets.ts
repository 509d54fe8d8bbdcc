import { failureOf, type Failure } from '../../session/failures.ts';
import type { Handler } from '../../session/handler.ts';
import { mapInSlices } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { withGroup } from '../groups/group-call.ts';
import { requireGroupId } from '../../groups/limits.ts';

const NO_OFFSETS: Failure = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: 'The group has no offsets in this topic.',
};

export const deleteShareGroupOffsets: Handler<'DeleteShareGroupOffsets'> = {
  versions: [0, 0],
  handle: ({ groupId, topics: asked }, call) =>
    withGroup(call, groupId, async () => {
      requireGroupId(groupId);
      const checked = await mapInSlices(asked, ({ topicName }) => {
        try {
          return { topicName, topicId: requireTopic(call, topicName).id };
        } catch (caught) {
          return { topicName, failure: failureOf(caught, call) };
        }
      });
      const topics = checked.flatMap(({ topicName, failure }) => (failure === undefined ? topicName : []));
      const deleted = new Set(await call.shared.groups.deleteShareOffsets({ groupId, topics }));
      if (deleted.size > 0) call.client.noteChange('DeleteShareGroupOffsets', groupId);
      return {
        responses: checked.map(({ topicName, topicId, failure = NO_OFFSETS }) =>
          deleted.has(topicName) ? { topicName, topicId } : { topicName, ...failure },
        ),
      };
    }),
};
