import type { Exchange } from '../model/types.ts';
import type { AccessPolicy, Asked, Permission } from './access-policy.ts';
import { DEFAULT_EXCHANGE, permissionOf } from './access-policy.ts';
import type { Identity } from '../model/clients.ts';
import { isReplyName } from '../topology/direct-replies.ts';
import { isImported } from './imported-users.ts';
import { ReplyError } from '../wire/reply.ts';
import { ITEM_BY_ITEM } from '../../kit/access/declarations.ts';

/** Whose permissions are checked, and where. */
export interface Caller {
  readonly access: AccessPolicy;
  readonly identity: Identity;
  readonly vhost: { readonly name: string };
}

/** Declaring what exists changes nothing, so any right to it is enough. */
export const REDECLARE: Asked = { permission: 'configure', rule: 'sight' };

/** Applications create their own reply and subscriber queues, so those need no right to manage. */
export const CONFIGURE_TEMPORARY: Asked = { permission: 'configure', rule: 'write' };

/** A permission for redirecting messages. The access rules ask for it only when the redirection is set up. */
export function toRedirect(permission: Permission, exists: boolean): Asked {
  return exists ? { permission, rule: 'nothing' } : permission;
}

/** Throws 403 if the user lacks the permission on the queue or exchange. */
export function requirePermission(
  caller: Caller,
  asked: Asked,
  kind: 'queue' | 'exchange',
  name: string,
): void {
  const { access, identity, vhost } = caller;
  const resource = kind === 'exchange' && name === '' ? DEFAULT_EXCHANGE : name;
  if (access.allows(identity, vhost.name, asked, resource)) return;
  const permission = permissionOf(asked);
  access.noteRefusal(identity, vhost.name, asked, resource);
  throw refusedPermission(`${kind} '${resource}'`, vhost.name, identity, permission);
}

/**
 * Throws 403 if the user may not see the resource. RabbitMQ needs no permission for a passive
 * declaration, so only the broker's access rules apply.
 */
export function requireVisible(caller: Caller, kind: 'queue' | 'exchange', name: string): void {
  const { access, identity, vhost } = caller;
  if (access.sees(identity, vhost.name, name)) return;
  access.noteRefusal(identity, vhost.name, { permission: 'read', rule: 'sight' }, name);
  throw refusedPermission(`${kind} '${name}'`, vhost.name, identity);
}

/**
 * Throws 403 unless the user may write to any queue. In the access rules, that is write access to
 * `amq.default`.
 */
export function requireAnyQueue({ access, identity, vhost }: Caller): void {
  if (!access.allowsAnyQueue(identity, vhost.name)) {
    access.noteRefusal(identity, vhost.name, 'write', DEFAULT_EXCHANGE);
    throw refusedPermission(`exchange '${DEFAULT_EXCHANGE}'`, vhost.name, identity, 'write');
  }
}

/**
 * Throws 403 if the user may not publish to the exchange (`''` is the default exchange) with these
 * routing keys.
 */
export function requirePublish(caller: Caller, exchange: string, routingKeys: readonly string[]): void {
  requirePermission(caller, 'write', 'exchange', exchange);
  if (exchange !== '' || !caller.access.hasRules) return;
  // For the default exchange, the access rules apply to the target queues, whether or not they
  // exist, so that only a user who may write to a queue learns whether it does. Direct replies are
  // exempt, because they go to the requester.
  for (const key of routingKeys) {
    if (!isReplyName(key)) requireTargetQueue(caller, key);
  }
}

/** For a queue behind the default exchange, on which RabbitMQ asks for no permission. Throws 403. */
export function requireTargetQueue(caller: Caller, queue: string): void {
  const { access, identity, vhost } = caller;
  if (isImported(identity) && access.rulesAllow(identity, vhost.name, 'write', queue)) return;
  requirePermission(caller, 'write', 'queue', queue);
}

/**
 * Throws 403 if the user may not publish to or bind to this routing key of a topic exchange. Other
 * exchange types are not checked.
 */
export function requireTopic(
  caller: Caller,
  permission: 'write' | 'read',
  exchange: Exchange | undefined,
  routingKey: string,
): void {
  if (exchange?.type !== 'topic') return;
  const { access, identity, vhost } = caller;
  if (access.allowsTopic(identity, vhost.name, permission, { exchange: exchange.name, routingKey })) return;
  access.noteRefusal(identity, vhost.name, permission, exchange.name);
  throw new ReplyError(
    403,
    `${permission} access to topic '${routingKey}' in exchange '${exchange.name}' in vhost '${vhost.name}' refused for user '${identity.user}'`,
  );
}

/** RabbitMQ's error for a missing permission. `what` is, for example, `queue 'q'`. */
export function refusedPermission(
  what: string,
  vhost: string,
  { user }: Identity,
  permission: Permission = 'read',
): ReplyError {
  return new ReplyError(
    403,
    `${permission} access to ${what} in vhost '${vhost}' refused for user '${user}'`,
  );
}

/** What `basic.publish` needs. The router checks it for each new route. */
export const PUBLISH_RIGHTS = {
  needs: ITEM_BY_ITEM,
  each: { target: requirePublish, topic: requireTopic },
  audit: 'none',
} as const;
