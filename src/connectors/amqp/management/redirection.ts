import { type AccessPolicy, rulesOnly, permissionOf } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import { requireAnyQueue, requirePermission } from '../access/permissions.ts';
import type { ChannelHost } from '../channel/host.ts';
import { type Policy, PolicySet } from '../topology/policy-set.ts';
import type { Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';

type Caller = Pick<ChannelHost, 'access' | 'identity' | 'vhost'>;

/**
 * The permissions of someone who sets policies or imports definitions. As in RabbitMQ, they need no RabbitMQ permissions and may
 * create anything. Where they redirect messages, the broker's access rules still apply.
 */
export function redirectionAccess(access: AccessPolicy): AccessPolicy {
  return {
    ...rulesOnly(access),
    allows: (identity, vhost, permission, resource) =>
      permissionOf(permission) === 'configure' || access.rulesAllow(identity, vhost, permission, resource),
  };
}

/** A policy that redirects messages needs Read on every queue or exchange that it matches now, and Write on the target. Throws 403. */
export function requirePolicyAccess(
  access: AccessPolicy,
  identity: Identity,
  vhost: Vhost,
  policy: Policy,
): void {
  if (!access.hasRules) return;
  const caller: Caller = { access: redirectionAccess(access), identity, vhost };
  // The policy is matched in isolation, because a policy with a higher priority that hides it now
  // may be removed later.
  const isolated = new PolicySet();
  isolated.put('user', policy);
  requireAlternateExchange(caller, policy, isolated);
  requireDeadLettering(caller, policy, isolated);
}

function requireAlternateExchange(caller: Caller, { definition }: Policy, isolated: PolicySet): void {
  const target = definition['alternate-exchange'];
  if (typeof target !== 'string') return;
  requirePermission(caller, 'write', 'exchange', target);
  for (const name of caller.vhost.exchanges.keys())
    if (isolated.ofExchange(name).user !== undefined) requirePermission(caller, 'read', 'exchange', name);
}

function requireDeadLettering(caller: Caller, { definition }: Policy, isolated: PolicySet): void {
  const exchange = definition['dead-letter-exchange'];
  const key = definition['dead-letter-routing-key'];
  if (exchange === undefined && key === undefined) return;
  const queues = [...caller.vhost.queues.values()].filter(
    ({ name, type }) => isolated.ofQueue(name, type).user !== undefined,
  );
  for (const { name } of queues) requirePermission(caller, 'read', 'queue', name);
  if (typeof exchange === 'string') requirePermission(caller, 'write', 'exchange', exchange);
  // Through the default exchange, the routing key names the target queue. Without a key, it can be any queue.
  if (typeof key !== 'string') {
    if (exchange === '') requireAnyQueue(caller);
  } else if (exchange === '' || queues.some(deadLettersToDefaultExchange)) {
    requirePermission(caller, 'write', 'queue', key);
  }
}

function deadLettersToDefaultExchange(queue: Queue): boolean {
  const exchange = queue.arguments.get('x-dead-letter-exchange');
  return exchange?.tag === 'S' && exchange.value.length === 0;
}
