import type { Identity } from '../model/clients.ts';
import type { PermissionRecord, UserRecord } from '../access/local-access.ts';
import { DEFAULT_HASHING, hashPassword } from '../access/password.ts';
import type { VhostRecord } from '../topology/records.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { Api } from './api.ts';
import type { ApiCall } from './routes/route.ts';
import { badRequest, notAuthorised, notFound } from './http-error.ts';
import { clientFor } from '../access/access-policy.ts';
import { isImported, WHOLE_BROKER } from '../access/imported-users.ts';

export const SALT_BYTES = 4;

/** The stored metadata of a virtual host. Only this API reads the protection. */
export interface VhostMetadata extends Omit<VhostRecord, 'name'> {
  readonly isProtectedFromDeletion?: boolean;
}

/** The user who makes a change. `password` is undefined for a migration. */
export interface Caller {
  readonly identity: Identity;
  readonly password: string | undefined;
  readonly via?: 'migration';
}

const EVERYTHING = { configure: '.*', write: '.*', read: '.*' };

/**
 * The users that the caller sees. While there are none, nothing is checked, so the caller is listed
 * as a user with all permissions. Tools rely on that, because a new RabbitMQ has `guest`.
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

/** The stored permissions, plus full permissions for the users who need none. */
export function permissionsSeenBy(api: Api, { identity }: Caller): readonly PermissionRecord[] {
  const { context, users } = api;
  const given = users.permissions;
  const free = context.access.enforced ? users.configured : [identity.user];
  const isGiven = (user: string, vhost: string): boolean =>
    given.some((one) => one.user === user && one.vhost === vhost);
  const others = free.flatMap((user) =>
    context.topology.vhosts.all
      .filter(({ name }) => !isGiven(user, name))
      .map(({ name }) => ({ user, vhost: name, ...EVERYTHING })),
  );
  return [...given, ...others];
}

/**
 * Stores a user. Passwords are checked as soon as one user exists, so the first call also stores
 * the caller, with the name and password of the request. Otherwise nobody could give the new user
 * permissions.
 */
export async function keepUser(api: Api, call: ApiCall, user: UserRecord): Promise<void> {
  if (!api.context.access.enforced) await storeCaller(api, call);
  requireChangeable(api, call, user.name);
  const { context, users } = api;
  // A stored user who cannot log in must not pass its permissions on to this one.
  if (isDormant(api, user.name)) await users.removeUser(user.name);
  const isSecured = context.importedUsers.standing === 'secured';
  await users.putUser({ ...user, imported: isSecured ? 'secured' : users.user(user.name)?.imported });
}

/** Whether the broker has authentication of its own, and no user of RabbitMQ's can log in with this name. */
export function isDormant({ context: { importedUsers } }: Api, name: string): boolean {
  return importedUsers.standing === 'secured' && !importedUsers.isAdmitted(name);
}

/**
 * The access rules do not limit RabbitMQ's users, so whoever they limit must not change one. Throws 401 then, and 400 if such a user could
 * not log in. RabbitMQ's tools show the reason of a 400, but not that of a 401.
 */
function requireChangeable({ context }: Api, { identity }: ApiCall, name: string): void {
  const { clients, importedUsers } = context;
  const obstacle = importedUsers.obstacle(name, identity);
  if (obstacle === undefined) return;
  const reason = `Cannot create or change user '${name}': ${obstacle}`;
  if (importedUsers.obstacle(name, undefined) !== undefined) throw badRequest(reason);
  clientFor(clients, identity).noteRefusal({ kind: 'queue', access: 'manage', channel: WHOLE_BROKER });
  throw notAuthorised(reason);
}

/** For deleting a user or its permissions. Any administrator may clear away what was never in force. */
export function requireRevocable(api: Api, call: ApiCall, name = ''): void {
  if (api.users.user(name)?.imported === 'secured') requireChangeable(api, call, name);
}

/** Throws unless the caller can give this user a permission that takes effect. */
export function requireGrantable(api: Api, call: ApiCall, name: string): void {
  requireChangeable(api, call, name);
  if (!knowsUser(api, call, name)) throw notFound();
  if (isDormant(api, name))
    throw badRequest(`User '${name}' cannot log in to this secured broker. Create it again first`);
}

/** Stores the caller as a user who keeps all permissions. */
export async function storeCaller(api: Api, call: Caller): Promise<void> {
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

/**
 * Creates a virtual host or updates its metadata. As in RabbitMQ, its creator gets all permissions
 * in it.
 */
export async function keepVhost(
  { context, users }: Api,
  { identity }: Caller,
  { name, ...about }: VhostMetadata & { readonly name: string },
): Promise<Vhost> {
  const known = context.topology.vhosts.known(name) !== undefined;
  const vhost = await context.topology.vhosts.create(name, about);
  const { user } = identity;
  const isStoredUser = context.importedUsers.standing === 'open' || isImported(identity);
  if (!known && isStoredUser && users.needsPermissions(user))
    await users.putPermission({ user, vhost: name, ...EVERYTHING });
  return vhost;
}
