// The users of RabbitMQ's definitions, and their permissions. Only an administrator of the whole broker declares them.
import { isIdentified, type Authority } from '../../../core/access/authority.ts';
import { invalidArgument } from '../../../core/errors.ts';
import { administrator, isAdministrator } from '../../kit/access/administrator.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import type { DeclaredKind, Present } from '../../kit/declared/declared-kinds.ts';
import { fingerprint, isSameState } from '../../kit/declared/states.ts';
import type { Actor, Definition } from '../../kit/resources/resources.ts';
import type { PermissionRecord, UserRecord } from '../access/local-access.ts';
import { fitsPassword, hashPassword } from '../access/password.ts';
import type { TopicPermissionRecord } from '../access/topic-permissions.ts';
import type { Api } from '../management/api.ts';
import { warnOfSkipped } from '../management/definitions/supported-entries.ts';
import { isDormant, SALT_BYTES } from '../management/known-users.ts';
import { administered, idOfParts, inVhost, partsOfId } from './present.ts';

const DORMANT =
  'with authentication, a user in the configured definitions cannot log in. Upload them to the management API, or use `polymq users add`';

type UserDefinition = Readonly<
  Pick<UserRecord, 'name' | 'hashing' | 'tags'> & {
    password?: string;
    passwordHash?: string;
    limits: Record<string, number>;
  }
>;

/** Whether a request has let the user log in to a broker with authentication. Files leave such a user and its permissions alone. */
export function isUploaded({ context, users }: Api, name: string): boolean {
  return context.importedUsers.isAdmitted(name) && users.storedUser(name)?.isDeclared !== true;
}

function requireControl(client: Authority): void {
  requireNeeds(client, administrator, undefined);
}

function presentOf(name: string, settings: object): Present {
  return { ...administered(name, settings), isVisibleTo: isAdministrator, requireControl };
}

export function userKind(api: Api): DeclaredKind<UserDefinition> {
  const { context, users } = api;
  return {
    kind: 'amqp-user',
    type: 'AMQP user',
    idOf: ({ name }) => name,
    present(name) {
      const user = users.storedUser(name);
      if (user === undefined || isUploaded(api, name)) return undefined;
      return presentOf(name, {
        tags: user.tags.toSorted(),
        password: fingerprint(`${user.hashing} ${user.passwordHash}`),
        limits: context.limits.of('user', name)?.values ?? {},
      });
    },
    create: (actor, definition) => putUser(api, actor, definition),
    conform: (actor, _id, definition) => putUser(api, actor, definition),
    async remove({ client }, name) {
      requireControl(client);
      const user = users.storedUser(name);
      const isLast =
        users.userCount === 1 && users.configured.length === 0 && context.importedUsers.standing === 'open';
      if (user !== undefined && isLast) {
        // Its record keeps passwords checked. `polymq apply` stops at its trial, so only a configuration gets this far.
        if (user.passwordHash !== '' || user.tags.length > 0)
          await users.putUser({ ...user, passwordHash: '', tags: [] });
        throw invalidArgument(
          'it is the last user, and without any, passwords would no longer be checked. Declare another user',
        );
      }
      await users.removeUser(name);
      await context.limits.put('user', name, {});
    },
  };
}

async function putUser(
  api: Api,
  { client }: Actor,
  { name, hashing, tags, limits, ...secret }: UserDefinition,
): Promise<void> {
  const { context, users } = api;
  const { importedUsers } = context;
  requireControl(client);
  const before = users.storedUser(name);
  const isSecured = importedUsers.standing === 'secured';
  // The configuration is applied also after an upgrade, so it neither gives a new kind of login nor takes one away.
  let imported = before?.imported === 'secured' && before.isDeclared !== true ? 'open' : before?.imported;
  if (isSecured && isIdentified(client)) {
    const obstacle = importedUsers.obstacle(name, undefined);
    if (obstacle !== undefined) throw invalidArgument(obstacle);
    // A stored user who cannot log in must not pass its permissions on to this one.
    if (isDormant(api, name) && before?.isDeclared !== true) await users.removeUser(name);
    imported = 'secured';
  }
  if (isSecured && imported !== 'secured')
    warnOfSkipped(context.log, [{ kind: 'user', vhost: '/', name, reason: DORMANT }]);
  const { password, passwordHash = '' } = secret;
  const hashOf = (text: string): string =>
    before !== undefined && fitsPassword(text, before.passwordHash, hashing)
      ? before.passwordHash
      : hashPassword(text, context.ids.bytes(SALT_BYTES));
  const user: UserRecord = {
    name,
    passwordHash: password === undefined ? passwordHash : hashOf(password),
    hashing,
    tags,
    imported,
    isDeclared: true,
  };
  if (!isSameState(context.limits.of('user', name)?.values ?? {}, limits))
    await context.limits.put('user', name, limits);
  if (!isSameState(users.storedUser(name) ?? {}, user)) await users.putUser(user);
}

export function permissionKind(api: Api): DeclaredKind<Definition & PermissionRecord> {
  const { users } = api;
  const put = async ({ client }: Actor, record: PermissionRecord): Promise<void> => {
    requireControl(client);
    if (!isSameState(users.permission(record.user, record.vhost) ?? {}, record))
      await users.putPermission(record);
  };
  return {
    kind: 'amqp-permission',
    type: 'AMQP permission',
    idOf: ({ user, vhost }) => idOfParts(user, vhost),
    present(id) {
      const [user = '', vhost = ''] = partsOfId(id);
      const record = isUploaded(api, user) ? undefined : users.permission(user, vhost);
      return record && presentOf(inVhost(user, vhost), record);
    },
    create: put,
    conform: (actor, _id, record) => put(actor, record),
    async remove({ client }, id) {
      const [user = '', vhost = ''] = partsOfId(id);
      requireControl(client);
      await users.removePermission(user, vhost);
    },
  };
}

export function topicPermissionKind(api: Api): DeclaredKind<Definition & TopicPermissionRecord> {
  const { topics } = api.users;
  const stored = (id: string): TopicPermissionRecord | undefined => {
    const [user = '', vhost = '', exchange = ''] = partsOfId(id);
    return isUploaded(api, user) ? undefined : topics.get({ user, vhost, exchange });
  };
  const put = async ({ client }: Actor, record: TopicPermissionRecord): Promise<void> => {
    requireControl(client);
    if (!isSameState(topics.get(record) ?? {}, record)) await topics.put(record);
  };
  return {
    kind: 'amqp-topic-permission',
    type: 'AMQP topic permission',
    idOf: ({ user, vhost, exchange }) => idOfParts(user, vhost, exchange),
    present(id) {
      const record = stored(id);
      return record && presentOf(inVhost(`${record.user} on ${record.exchange}`, record.vhost), record);
    },
    create: put,
    conform: (actor, _id, record) => put(actor, record),
    async remove({ client }, id) {
      requireControl(client);
      const record = stored(id);
      await topics.removeAll((one) => one === record);
    },
  };
}
