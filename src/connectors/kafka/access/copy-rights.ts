import type { DeadLetterOwner } from '../groups/dead-letter-owners.ts';
import { channelOf } from '../topics/names.ts';
import type { Authorizer } from './authorizer.ts';
import { ClientAccess } from './client-access.ts';

/**
 * Whether a user may have a topic's records copied to a dead-letter topic. An isolated user needs `Read` on the topic. Kafka asks for no right
 * there, so any other user is stopped only by a denial, and only on a broker with access rules.
 */
export function mayCopyFrom(
  authorizer: Authorizer,
  { principal, origin, generation = 0 }: DeadLetterOwner,
  topic: string,
): boolean {
  if (!authorizer.clients.hasRules) return true;
  const client = authorizer.clients.clientOf(principal, origin);
  if (client.generation() !== generation) return false;
  const access = new ClientAccess(authorizer, client, origin, false);
  const resource = { type: 'topic', name: topic };
  if (!client.isIsolated) return !access.isDenied('Read', resource);
  return access.may('Read', resource, () =>
    client.may({ kind: 'log', access: 'read', channel: channelOf(topic) }),
  );
}
