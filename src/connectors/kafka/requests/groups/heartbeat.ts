import type { Handler } from '../../session/handler.ts';
import { withGroup } from './group-call.ts';

export const heartbeat: Handler<'Heartbeat'> = {
  versions: [0, 4],
  handle: ({ groupId, memberId, generationId: generation, groupInstanceId: instanceId }, call) =>
    withGroup(call, groupId, async () => {
      await call.shared.groups.heartbeat(
        { groupId, memberId, generation, instanceId },
        call.connection.signal,
      );
      return {};
    }),
};
