import { ReplyError } from '../wire/reply.js';
import type { Identity, Permission } from './access-policy.js';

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
