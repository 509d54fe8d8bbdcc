import type { Handler } from '../../session/handler.ts';
import { hostOf, withGroup } from './group-call.ts';

export const joinGroup: Handler<'JoinGroup'> = {
  versions: [0, 9],
  async handle(request, call) {
    const { groupId, memberId, sessionTimeoutMs, protocolType, protocols } = request;
    const { version, clientId, shared, connection } = call;
    const join = {
      groupId,
      memberId,
      instanceId: request.groupInstanceId,
      clientId,
      host: hostOf(call),
      sessionTimeoutMs,
      rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs,
      protocolType,
      protocols,
      version,
      connectionKey: connection.key,
    };
    const result = await withGroup(call, groupId, () => shared.groups.join(join, connection.signal));
    return { memberId, protocolName: version >= 7 ? null : '', ...result };
  },
};
