import { groupNotFound, type GroupDescription } from '../../groups/group.ts';
import { requireGroupId } from '../../groups/limits.ts';
import type { Handler } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';
import type { DescribeGroupsResponseDescribedGroup } from '../../wire/gen/messages.ts';
import { withGroup } from './group-call.ts';
import { groupOperationsOf } from '../../session/operations.ts';

/** Earlier versions report a missing group as `Dead`, without an error. */
const NOT_FOUND_FROM = 6;

export const describeGroups: Handler<'DescribeGroups'> = {
  versions: [0, 6],
  async handle({ groups: ids, includeAuthorizedOperations }, call) {
    const groups = [];
    for (const groupId of new Set(ids)) {
      const result = await withGroup(
        call,
        groupId,
        async (): Promise<DescribeGroupsResponseDescribedGroup> => {
          requireGroupId(groupId, { mayBeEmpty: true });
          const group = await call.shared.groups.describe({ groupId });
          const authorizedOperations = includeAuthorizedOperations
            ? groupOperationsOf(call, groupId)
            : undefined;
          if (group?.type === 'classic') return { ...described(group), authorizedOperations };
          if (call.version < NOT_FOUND_FROM) return { groupState: 'Dead', authorizedOperations };
          const errorMessage =
            group === undefined ? groupNotFound(groupId).message : `Group ${groupId} is not a classic group.`;
          return { groupState: 'Dead', errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage };
        },
      );
      groups.push({ groupId, ...result });
    }
    return { groups };
  },
};

/** Kafka shows the protocol and the metadata only of a stable group. */
function described({
  state,
  protocolType,
  protocol,
  members,
}: GroupDescription): DescribeGroupsResponseDescribedGroup {
  const isStable = state === 'Stable';
  return {
    groupState: state,
    protocolType,
    protocolData: isStable ? protocol : '',
    members: members.map(({ memberId, instanceId, clientId, host, classic }) => ({
      memberId,
      groupInstanceId: instanceId,
      clientId,
      clientHost: host,
      memberMetadata: isStable ? classic?.metadata : undefined,
      memberAssignment: classic?.assignment,
    })),
  };
}
