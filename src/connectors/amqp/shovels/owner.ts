/** The user as whom a shovel runs. */
import { principalOfOwner } from '../../../core/access/owner.ts';
import { nameOf } from '../../../core/access/principal.ts';
import { NO_HOST, type Origin } from '../../../core/access/resource.ts';
import type { AccessPolicy } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import { InvalidShovel, type EndpointPlan, type ShovelPlan } from './plan.ts';

/** A running shovel has no host. One without an owner is from the configuration, and no rule is checked for it. */
export function shovelIdentity(owner = ''): Identity {
  return { user: nameOf(owner), principal: principalOfOwner(owner), tags: [], origin: NO_HOST };
}

/** Throws if a denial for the caller's host covers one of the ends. It would not stop the running shovel, as other missing rights do. */
export function requireAllowedAtHost(
  access: AccessPolicy,
  { source, destination }: ShovelPlan,
  owner: string,
  origin: Origin,
): void {
  const running = shovelIdentity(owner);
  const caller = { ...running, origin };
  const ends = [
    { permission: 'read', uris: source.uris, name: source.queue ?? source.exchange },
    { permission: 'write', uris: destination.uris, name: targetOf(destination) },
  ] as const;
  for (const { permission, uris, name } of ends) {
    if (name === undefined) continue;
    for (const { vhost } of uris.filter(({ remote }) => remote === undefined)) {
      if (access.rulesAllow(caller, vhost, permission, name)) continue;
      if (!access.rulesAllow(running, vhost, permission, name)) continue;
      access.noteRefusal(caller, vhost, permission, name);
      throw new InvalidShovel(`user "${caller.user}" may not ${permission} '${name}' from this host`);
    }
  }
}

/** With the default exchange, the routing key names the queue. Undefined if each message chooses its own target. */
function targetOf({ queue, exchange, key }: EndpointPlan): string | undefined {
  return queue ?? (exchange === undefined || exchange === '' ? key : exchange);
}
