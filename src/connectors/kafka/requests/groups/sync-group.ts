import type { Handler } from '../../session/handler.ts';
import { withGroup } from './group-call.ts';

export const syncGroup: Handler<'SyncGroup'> = {
  versions: [0, 5],
  handle: ({ generationId: generation, groupInstanceId: instanceId, ...request }, call) =>
    withGroup(call, request.groupId, () =>
      call.shared.groups.sync({ ...request, generation, instanceId }, call.connection.signal),
    ),
};
