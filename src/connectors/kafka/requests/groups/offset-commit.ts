import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { Handler } from '../../session/handler.ts';
import { commitTopics, topicResults } from './commit-topics.ts';
import { groupFailureOf, withGroup } from './group-call.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { isReset } from '../../groups/offset-resets.ts';

export const offsetCommit: Handler<'OffsetCommit'> = {
  versions: [0, 9],
  // A consumer that commits each record asynchronously would otherwise wait for one sync of the disk for each.
  isPipelined: 'locally',
  async handle(request, call) {
    const { groupId, memberId, groupInstanceId: instanceId, generationIdOrMemberEpoch: generation } = request;
    const clientId = call.clientId.slice(0, GROUP_LIMITS.labelCharsMax);
    const result = await withGroup(call, groupId, () =>
      commitTopics(request.topics, call, (offsets) => {
        const { client, shared, connection, version } = call;
        const findsReset = client.isChecked && shared.partitioned !== undefined;
        const commit = { groupId, memberId, instanceId, generation, clientId, offsets, version, findsReset };
        const isAudited =
          client.isChecked &&
          !findsReset &&
          isReset(client.broker.registry, commit, connection.context.clock.now());
        return shared.groups.commitOffsets(commit).then(
          (wasReset) => {
            if (wasReset ?? isAudited) client.noteChange('OffsetCommit', groupId);
            return ErrorCode.NONE;
          },
          (caught: unknown) => groupFailureOf(caught, call).errorCode,
        );
      }),
    );
    return { topics: Array.isArray(result) ? result : topicResults(request.topics, () => result.errorCode) };
  },
};
