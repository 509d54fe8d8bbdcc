/** With `AUTHORIZATION_ISOLATE_USERS`, each user has its own client ids, so nobody can take one from another by connecting first. */
import type { Client } from '../../../core/access/gatekeeper.ts';
import { qualifiedName, USER_SEPARATOR } from '../../../core/access/groups.ts';
import { meetsNeeds } from '../../kit/access/declarations.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { parseFilter } from '../topics/filters.ts';
import type { MqttSession } from './session.ts';
import type { Sessions } from './sessions.ts';

/** The id of the session that a CONNECT opens. */
export function sessionIdOf(sessions: Pick<Sessions, 'get'>, client: Client, clientId: string): string {
  if (!client.isIsolated) return clientId;
  const plain = sessions.get(clientId);
  const qualified = qualifiedName(clientId, client.clientId);
  if (plain?.user !== undefined)
    return plain.belongsTo(client.clientId, client.generation()) ? clientId : qualified;
  if (sessions.get(qualified) !== undefined) return qualified;
  // An id with the separator could be another user's qualified one.
  const isAvailable = plain === undefined ? !clientId.includes(USER_SEPARATOR) : mayAdopt(client, plain);
  return isAvailable ? clientId : qualified;
}

/** A session that was declared without a user goes to one who could have made its subscriptions. */
function mayAdopt(client: Client, session: MqttSession): boolean {
  return session
    .listSubscriptions()
    .every(({ filter }) => meetsNeeds(client, MQTT_RIGHTS.subscribe.each.filter, parseFilter(filter).filter));
}
