import type { Resource } from '../../connectors/kit/resources/resources.js';
import { SESSION_SEPARATOR, sessionIdOf } from '../../connectors/kit/session-groups.js';
import { BrokerError } from '../../core/errors.js';
import type { Json } from '../api/responses/json.js';
import { bodyJson } from '../messages/decode/decoded-json.js';
import { visibleConnection } from '../trace/waiting.js';
import type { ResourceView } from './view.js';

/** The sessions of a queue that has them. Their ids and states are content, so the caller must be allowed to read the queue. */
export async function sessionDetails(
  { parts: { broker }, client }: ResourceView,
  { channel }: Resource,
): Promise<Pick<Json<'ResourceDetail'>, 'sessions' | 'sessionsTotal'>> {
  const hasSessions =
    broker.queueStats(channel)?.settings.subChannelMarks.includes(SESSION_SEPARATOR) === true;
  if (!hasSessions || !client.may({ kind: 'queue', access: 'read', channel })) return {};
  try {
    const { groups } = await broker.inspect({ channel, withGroups: true });
    const sessions = groups?.listed.map(({ channel: group, connection, state, ...rest }) => ({
      id: sessionIdOf(group) ?? group,
      ...rest,
      connection: visibleConnection(connection, client),
      stateSetAt: state?.setAt,
      state:
        state?.base64 === undefined ? undefined : bodyJson(Buffer.from(state.base64, 'base64'), Infinity),
    }));
    return { sessions, sessionsTotal: groups?.total };
  } catch (caught) {
    if (caught instanceof BrokerError) return {};
    throw caught;
  }
}
