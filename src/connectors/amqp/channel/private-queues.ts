/** Many users have a right to the same pattern of generated names, so such a queue belongs to the one who has declared it. */
import type { ChannelHost } from './host.ts';

const GENERATED_NAME = /^(?:amq\.gen|stomp-subscription)-/;

/** Undefined for a queue that is open to everyone with a right to its name. */
export function ownerForNew(
  { access, identity, vhost, connectionId }: ChannelHost,
  name: string,
  isExclusive: boolean,
): string | undefined {
  if (!(access.enforced || access.hasRules)) return undefined;
  const isIsolated = access.isolates(identity);
  // An exchange has the same name in the access rules, so it would become private too.
  if (vhost.exchanges.has(name) && !isIsolated) return undefined;
  // Whoever imports or prepares a queue through an API is not its user.
  if (connectionId === 0) return undefined;
  return isExclusive || (GENERATED_NAME.test(name) && isIsolated) ? identity.user : undefined;
}

export function belongsToAnother({ broker, identity, vhost }: ChannelHost, name: string): boolean {
  const queue = vhost.queues.get(name);
  const owner = queue && broker.queueStats(queue.channel)?.settings.owner;
  return owner !== undefined && owner !== identity.user;
}
