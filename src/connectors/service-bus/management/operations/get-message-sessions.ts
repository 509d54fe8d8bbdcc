import { as, of } from '../../../../transport/amqp10/types/value.ts';
import { sessionIdOf } from '../../../kit/session-groups.ts';
import { notAllowed } from '../../session/refusals.ts';
import type { ManagementOperation } from '../request.ts';

const SESSIONS_MAX = 1_000;
/** The SDKs ask for all sessions with the largest time that their language has, which lies on or after this day. */
const ALL_SESSIONS_FROM = Date.UTC(9999, 11, 31);

export const getMessageSessions: ManagementOperation = {
  async run({ endpoint: { client, channel, hasSessions, address } }, request) {
    if (!hasSessions) throw notAllowed(`'${address.path}' has no sessions.`);
    const after = request.optional('last-updated-time', as.timestamp) ?? ALL_SESSIONS_FROM;
    const skip = request.count('skip', 0);
    const max = Math.min(request.count('top', 1), SESSIONS_MAX);
    const groups = await client.broker.groupLocks.list({
      channel,
      stateSetAfter: after < ALL_SESSIONS_FROM ? after : undefined,
      skip,
      max,
    });
    if (groups.length === 0) return undefined;
    return {
      skip: of.int(skip + groups.length),
      'sessions-ids': of.array(
        'string',
        groups.map((group) => of.string(sessionIdOf(group) ?? '')),
      ),
    };
  },
};
