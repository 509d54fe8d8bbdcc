import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { Handler } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { withGroup } from './group-call.ts';

export const leaveGroup: Handler<'LeaveGroup'> = {
  versions: [0, 5],
  handle: ({ groupId, memberId, members: listed }, call) =>
    withGroup(call, groupId, async () => {
      if (listed.length > GROUP_LIMITS.membersMax) return { errorCode: ErrorCode.INVALID_REQUEST };
      const isSingle = call.version < 3;
      const leavers = isSingle ? [{ memberId, groupInstanceId: null }] : listed;
      const members = leavers.map((one) => ({ memberId: one.memberId, instanceId: one.groupInstanceId }));
      const codes = await call.shared.groups.leave({ groupId, members });
      return isSingle
        ? { errorCode: codes[0] }
        : { members: leavers.map((one, i) => ({ ...one, errorCode: codes[i] })) };
    }),
};
