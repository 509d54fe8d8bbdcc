import { failureOf, type Failure } from '../../session/failures.js';
import type { Handler } from '../../session/handler.js';
import { mapInSlices } from '../../session/lists.js';
import { requireTopic } from '../../session/rights.js';
import { ErrorCode } from '../../wire/errors.js';
import { withGroup } from '../groups/group-call.js';
import { groupNotFound } from '../../groups/group.js';
import { requireGroupId } from '../../groups/limits.js';

const NO_OFFSETS: Failure = {
  errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  errorMessage: 'The group has no offsets in this topic.',
};

export const deleteShareGroupOffsets: Handler<'DeleteShareGroupOffsets'> = {
  versions: [0, 0],
  handle: ({ groupId, topics: asked }, call) =>
    withGroup(call, groupId, async () => {
      requireGroupId(groupId);
      if (!call.shared.shares.isInUse) throw groupNotFound(groupId);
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
