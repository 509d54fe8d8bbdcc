import type { Identity } from '../access/access-policy.js';
import type { PermissionRecord, UserRecord } from '../access/local-access.js';
import { DEFAULT_HASHING, hashPassword } from '../access/password.js';
import type { VhostRecord } from '../topology/records.js';
import type { Vhost } from '../topology/vhost.js';
import type { Api } from './api.js';
import type { ApiCall } from './routes/route.js';

export const SALT_BYTES = 4;

/** Who makes a change. The file that is imported at start has no password. */
export interface Caller {
  readonly identity: Identity;
  readonly password: string | undefined;
}

const EVERYTHING = { configure: '.*', write: '.*', read: '.*' };

/**
 * Users as who asks sees them. As long as there are none nobody is checked, so whoever asks is one who may do everything: what `guest`
 * is in a new RabbitMQ, and tools count on.
 */
export function usersSeenBy({ context, users }: Api, { identity }: ApiCall): readonly UserRecord[] {
  if (context.access.enforced) return users.users;
  return [{ name: identity.user, passwordHash: '', hashing: '', tags: identity.tags }];
}

/** One of `usersSeenBy`, by name. */
export function userSeenBy(api: Api, call: ApiCall, name: string): UserRecord | undefined {
  if (api.context.access.enforced) return api.users.user(name);
  return usersSeenBy(api, call).find((user) => user.name === name);
}

export function knowsUser(api: Api, call: ApiCall, name: string): boolean {
  return userSeenBy(api, call, name) !== undefined;
}

/** Permissions that were given, and those of users who need none. */
export function permissionsSeenBy(api: Api, { identity }: Caller): readonly PermissionRecord[] {
  const { context, users } = api;
  const given = users.permissions;
  const free = context.access.enforced ? users.configured : [identity.user];
  const isGiven = (user: string, vhost: string): boolean =>
    given.some((one) => one.user === user && one.vhost === vhost);
  const others = free.flatMap((user) =>
    context.topology.vhosts
      .filter(({ name }) => !isGiven(user, name))
      .map(({ name }) => ({ user, vhost: name, ...EVERYTHING })),
  );
  return [...given, ...others];
}

/**
 * Keeps a user. Passwords are checked from the first one on, so whoever makes that one is kept, too, by the name and password they came
 * with: nobody else could give the new user permissions.
 */
export async function keepUser(api: Api, call: ApiCall, user: UserRecord): Promise<void> {
  if (!api.context.access.enforced) await keepAsker(api, call);
  await api.users.putUser(user);
}

/** Who asks becomes a user who may do what they could until now: everything. */
export async function keepAsker(api: Api, call: Caller): Promise<void> {
  if (call.password === undefined) return;
  const { context, users } = api;
  const { user: name, tags } = call.identity;
  const passwordHash = hashPassword(call.password, context.ids.bytes(SALT_BYTES));
  const permissions = permissionsSeenBy(api, call).filter(({ user }) => user === name);
  await users.putUser({ name, passwordHash, hashing: DEFAULT_HASHING, tags }, permissions);
  context.log.warn(
    'The first AMQP user was created, so passwords are now checked; the caller was also saved as a user',
    {
      user: name,
    },
  );
}

/** Makes a virtual host, or notes more about it. Who makes it may do everything there, as in RabbitMQ. */
export async function keepVhost(
  { context, users }: Api,
  { identity }: Caller,
  { name, ...about }: VhostRecord,
): Promise<Vhost> {
  const known = context.topology.knownVhost(name) !== undefined;
  const vhost = await context.topology.createVhost(name, about);
  const { user } = identity;
  if (!known && users.needsPermissions(user)) await users.putPermission({ user, vhost: name, ...EVERYTHING });
  return vhost;
}
