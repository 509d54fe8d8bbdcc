import { isObject } from '../../../../base/json.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { clientFor } from '../../access/access-policy.ts';
import type { UserRecord } from '../../access/local-access.ts';
import type { Api } from '../api.ts';
import { read, tagList, text } from '../json-input.ts';
import { SALT_BYTES, isDormant, storeCaller, type Caller } from '../known-users.ts';
import { limitValues } from '../routes/limits.ts';
import { TOPIC_PATTERNS, userOf } from '../routes/users.ts';
import { PATTERNS } from '../routes/vhosts.ts';
import { entriesOf, readText, type ImportStep, type Skipped } from './entries.ts';

type Skip = (kind: Skipped['kind'], item: Table, name: string, reason: string) => void;

export const UNRESTRICTED = 'a user of CONNECTORS_AMQP_USERS may do everything';
export const GRANTEE = { user: text, vhost: text };

/** Imports the users of a definitions file and their permissions. What would have no effect is reported. */
export class UsersImport {
  readonly #api: Api;
  readonly #caller: Caller;
  readonly #file: Table;
  readonly #skip: Skip;
  readonly #names = new Set<string>();

  constructor(api: Api, caller: Caller, file: Table, skip: Skip) {
    this.#api = api;
    this.#caller = caller;
    this.#file = file;
    this.#skip = skip;
  }

  steps(): readonly ImportStep[] {
    return [
      ['users', (item) => this.#prepare(readText(item, 'name'))],
      ['permissions', (item) => this.#permission(item)],
      ['topic_permissions', (item) => this.#topicPermission(item)],
      // Last, because passwords are checked as soon as there is a user.
      ['users', (item, index) => this.#user(item, index === 0)],
    ];
  }

  /** A stored user who cannot log in to this broker must not pass its permissions on to the imported one. */
  async #prepare(name: string): Promise<void> {
    this.#names.add(name);
    if (isDormant(this.#api, name) && this.#obstacle(name) === undefined)
      await this.#api.users.removeUser(name);
  }

  async #permission(item: Table): Promise<void> {
    const record = read(item, { ...GRANTEE, ...PATTERNS });
    if (this.#accepts('permission', item, record.user)) await this.#api.users.putPermission(record);
  }

  async #topicPermission(item: Table): Promise<void> {
    const { users } = this.#api;
    const record = read(item, { ...GRANTEE, ...TOPIC_PATTERNS });
    if (!this.#accepts('topic-permission', item, record.user)) return;
    if (users.configured.includes(record.user))
      this.#skip('topic-permission', item, record.user, UNRESTRICTED);
    await users.topics.put(record);
  }

  async #user(item: Table, isFirst: boolean): Promise<void> {
    const { context, users } = this.#api;
    // The caller keeps access if nobody in the file could manage users.
    if (isFirst && !context.access.enforced && !entriesOf(this.#file, 'users').some(isAdministrator))
      await storeCaller(this.#api, this.#caller);
    const user = importedUser(this.#file, item, context.ids.bytes(SALT_BYTES));
    if (!this.#accepts('user', item, user.name)) return;
    await context.limits.put('user', user.name, userLimitsOf(item));
    await users.putUser({ ...user, imported: this.#markOf(user.name) });
    this.#audit(user);
  }

  #audit({ name, tags }: UserRecord): void {
    const { identity } = this.#caller;
    clientFor(this.#api.context.clients, identity).noteChange('import', [name, ...tags].join(' '), 'user');
  }

  #markOf(name: string): UserRecord['imported'] {
    const { via } = this.#caller;
    const { context, users } = this.#api;
    const before = users.user(name)?.imported;
    if (context.importedUsers.standing === 'secured') return 'secured';
    return via === 'migration' || before === 'migrated' ? 'migrated' : 'open';
  }

  #accepts(kind: Skipped['kind'], item: Table, name: string): boolean {
    const obstacle = this.#obstacle(name);
    if (obstacle !== undefined) this.#skip(kind, item, name, obstacle);
    else if (!this.#names.has(name) && isDormant(this.#api, name))
      this.#skip(kind, item, name, 'it has no effect until a user of this name is imported');
    return obstacle === undefined;
  }

  #obstacle(name: string): string | undefined {
    const { identity, via } = this.#caller;
    const { importedUsers } = this.#api.context;
    return importedUsers.obstacle(name, via === 'migration' ? undefined : identity);
  }
}

export function importedUser(file: Table, item: Table, salt: Uint8Array): UserRecord {
  // RabbitMQ before 3.6 hashed with MD5, and did not say so.
  const isMd5 = /^3\.[0-5]\./.test(String(file['rabbit_version']));
  const values = { ...(isMd5 && { hashing_algorithm: 'rabbit_password_hashing_md5' }), ...item };
  return userOf(readText(item, 'name'), values, salt);
}

export function userLimitsOf({ limits }: Table): Readonly<Record<string, number>> {
  return limitValues('user', isObject(limits) ? limits : {});
}

function isAdministrator(user: Table): boolean {
  return read(user, { tags: tagList }).tags.includes('administrator');
}
