import * as v from 'valibot';
import { fromBase64 } from '../../../../base/base64.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import type { UserRecord } from '../../access/local-access.ts';
import { DEFAULT_HASHING, hashPassword, isKnownHashing } from '../../access/password.ts';
import type { Api } from '../api.ts';
import { badRequest, notFound } from '../http-error.ts';
import { objectOrEmpty, read, tagList, textOr, text } from '../json-input.ts';
import { listed, listedPermissions } from '../views/lists.ts';
import { type ApiAnswer, type ApiCall, type Route, adminRoute, route } from './route.ts';
import {
  SALT_BYTES,
  isDormant,
  keepUser,
  knowsUser,
  permissionsSeenBy,
  requireGrantable,
  requireRevocable,
  userSeenBy,
  usersSeenBy,
} from '../known-users.ts';
import type { Json } from '../../model/clients.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import { limitValues } from './limits.ts';
import { ABOUT_BROKER } from './rights.ts';
import type { TopicPermissionRecord } from '../../access/topic-permissions.ts';

export const TOPIC_PATTERNS = { exchange: text, write: text, read: text };

/** Routes to list, get, create and delete users. */
export function userRoutes(api: Api): readonly Route[] {
  return [
    route('GET', 'whoami', ABOUT_BROKER, ({ identity }) => ({
      body: { name: identity.user, tags: [...identity.tags], is_internal_user: true },
    })),
    adminRoute('GET', 'users', (call) => ({
      body: listed(
        usersSeenBy(api, call).map((user) => userJson(api, user)),
        call.query,
      ),
    })),
    adminRoute('GET', 'users/without-permissions', (call) => {
      const permissions = permissionsSeenBy(api, call);
      const without = usersSeenBy(api, call).filter(
        ({ name }) => !permissions.some(({ user }) => user === name),
      );
      return { body: without.map((user) => userJson(api, user)) };
    }),
    adminRoute('GET', 'users/:', (call) => ({ body: userJson(api, userNamed(api, call)) })),
    adminRoute('PUT', 'users/:', (call) => putUser(api, call)),
    adminRoute('DELETE', 'users/:', (call) => removeUsers(api, call, [userNamed(api, call).name])),
    adminRoute('POST', 'users/bulk-delete', (call) => {
      const { users } = read(call.body, { users: v.array(text, 'is not a list') });
      const known = [...new Set(users)].filter((name) => knowsUser(api, call, name));
      return known.length === 0 ? {} : removeUsers(api, call, known);
    }),
  ];
}

function userJson(api: Api, { name, passwordHash, hashing, tags }: UserRecord): Json {
  return {
    name,
    password_hash: passwordHash,
    hashing_algorithm: hashing === '' ? DEFAULT_HASHING : hashing,
    tags: [...tags],
    limits: api.context.limits.of('user', name)?.values ?? {},
  };
}

function userNamed(api: Api, call: ApiCall): UserRecord {
  const user = userSeenBy(api, call, call.parameters[0] ?? '');
  if (user === undefined) throw notFound();
  return user;
}

/**
 * Builds a user from a request or a definitions file, which gives either a password or its hash.
 */
export function userOf(name: string, values: Table, salt: Uint8Array): UserRecord {
  const { tags } = read(values, { tags: tagList });
  if (name === '' || Buffer.byteLength(name) > 255)
    throw badRequest('a user name must be 1 to 255 bytes long');
  if (typeof values['password'] === 'string') {
    return { name, passwordHash: hashPassword(values['password'], salt), hashing: DEFAULT_HASHING, tags };
  }
  const { hashing_algorithm: hashing, password_hash: passwordHash } = read(values, {
    hashing_algorithm: textOr(DEFAULT_HASHING),
    password_hash: textOr(''),
  });
  if (!isKnownHashing(hashing)) throw badRequest(`unknown hashing_algorithm: ${hashing}`);
  if (fromBase64(passwordHash) === undefined || passwordHash.length % 4 !== 0) {
    throw badRequest('password_hash is not base64');
  }
  return { name, passwordHash, hashing, tags };
}

async function putUser(api: Api, call: ApiCall): Promise<ApiAnswer> {
  const [name = ''] = call.parameters;
  const known = knowsUser(api, call, name) && !isDormant(api, name);
  const limits = limitValues('user', read(call.body, { limits: objectOrEmpty }).limits);
  if (call.body['password'] && call.body['password_hash'])
    api.context.strict.hit(
      AMQP_POINTS['rabbitmq-password-and-hash'],
      name,
      `User '${name}' is given both a password and a password hash.`,
      (_, label) => badRequest(`both_password_and_password_hash_are_provided${label}`),
    );
  await keepUser(api, call, userOf(name, call.body, api.context.ids.bytes(SALT_BYTES)));
  if (Object.keys(limits).length > 0)
    await api.context.limits.update('user', name, (values) => ({ ...values, ...limits }));
  return { status: known ? 204 : 201 };
}

/** Deletes none if one of them is refused. */
async function removeUsers(api: Api, call: ApiCall, names: readonly string[]): Promise<ApiAnswer> {
  const { importedUsers, limits } = api.context;
  for (const name of names) if (importedUsers.isAdmitted(name)) requireRevocable(api, call, name);
  requireOtherUser(api, names.length);
  for (const name of names) {
    // Another request may have deleted users meanwhile.
    requireOtherUser(api, 1);
    await api.users.removeUser(name);
    await limits.put('user', name, {});
  }
  return {};
}

/** The last user cannot be deleted, because passwords would no longer be checked. */
function requireOtherUser({ context: { access, importedUsers }, users }: Api, removed: number): void {
  if (!access.enforced || (users.userCount <= removed && importedUsers.standing === 'open'))
    throw badRequest(
      'the last user cannot be removed: without any user, passwords would no longer be checked',
    );
}

/** Routes to list, get, set and delete topic permissions. */
export function topicPermissionRoutes(api: Api): readonly Route[] {
  const { topics } = api.users;
  const list = (call: ApiCall, isMeant: (of: TopicPermissionRecord) => boolean): ApiAnswer => ({
    body: listedPermissions(
      topics.all.filter(isMeant).map((record) => ({ ...record })),
      call.query,
    ),
  });
  const isNamed =
    ([vhost, user]: readonly string[]) =>
    (of: TopicPermissionRecord): boolean =>
      of.vhost === vhost && of.user === user;
  return [
    adminRoute('GET', 'topic-permissions', (call) => list(call, () => true)),
    adminRoute('GET', 'users/:/topic-permissions', (call) =>
      list(call, ({ user }) => user === call.parameters[0]),
    ),
    adminRoute('GET', 'vhosts/:/topic-permissions', (call) =>
      list(call, ({ vhost }) => vhost === call.parameters[0]),
    ),
    adminRoute('GET', 'topic-permissions/:/:', (call) => {
      if (!topics.all.some(isNamed(call.parameters))) throw notFound();
      return list(call, isNamed(call.parameters));
    }),
    adminRoute('PUT', 'topic-permissions/:/:', async (call) => {
      const [vhost = '', user = ''] = call.parameters;
      api.vhost(vhost, call.identity);
      requireGrantable(api, call, user);
      await topics.put({ user, vhost, ...read(call.body, TOPIC_PATTERNS) });
      return { status: 201 };
    }),
    adminRoute('DELETE', 'topic-permissions/:/:', async (call) => {
      requireRevocable(api, call, call.parameters[1]);
      await topics.removeAll(isNamed(call.parameters));
      return {};
    }),
    adminRoute('DELETE', 'topic-permissions/:/:/:', async (call) => {
      requireRevocable(api, call, call.parameters[1]);
      const isMeant = isNamed(call.parameters);
      await topics.removeAll((of) => isMeant(of) && of.exchange === call.parameters[2]);
      return {};
    }),
  ];
}
