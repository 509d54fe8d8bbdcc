import { silentLog, type Log } from '../../../base/log.ts';
import { requireRegex } from '../../../base/regex/bounded-regex.ts';
import { percentEncode } from '../../../base/percent.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change, RegistryEntry } from '../../../core/registry/types.ts';
import type { CredentialList } from '../../kit/access/credential-list.ts';
import type { Secret } from '../../kit/access/secrets.ts';
import { StoredPattern } from '../mapping/stored-pattern.ts';
import type { AccessPolicy, Credentials, Permission, Topic } from './access-policy.ts';
import type { Identity, KnownUser } from '../model/clients.ts';
import { fitsPassword } from './password.ts';
import { TopicPermissions } from './topic-permissions.ts';
import { resourceKey } from '../topology/records.ts';

export const USER_KIND = 'amqp.user';
const PERMISSION_KIND = 'amqp.permission';

/** A user in the registry, created through the management API or a definitions file. */
export interface UserRecord {
  readonly name: string;
  /**
   * In RabbitMQ's format (see `password.ts`). If it is empty, the user cannot log in with a
   * password.
   */
  readonly passwordHash: string;
  readonly hashing: string;
  readonly tags: readonly string[];
  /** Set by an upload of definitions (`open`) or a migration, and `secured` by these or a request if the broker had its own users then. See `ImportedUsers`. */
  readonly imported?: 'open' | 'migrated' | 'secured' | undefined;
  /** A file has declared the user, and no request has replaced it since. */
  readonly isDeclared?: true;
}

/** Regular expressions over names of queues and exchanges. */
export interface PermissionRecord {
  readonly user: string;
  readonly vhost: string;
  readonly configure: string;
  readonly write: string;
  readonly read: string;
}

/** A logged-in connection. */
interface Login {
  readonly user: string;
  readonly over: (reason: string) => void;
}

interface Rules {
  readonly record: PermissionRecord;
  readonly compiled: Readonly<Record<Permission, StoredPattern>>;
}

/**
 * The users from the configuration and the registry. While there are none, nothing is checked.
 * Users in the registry have RabbitMQ's permissions: for each virtual host, one regular expression
 * each for configure, write and read.
 */
export class LocalAccess implements Omit<
  AccessPolicy,
  | 'hasRules'
  | 'watch'
  | 'hasRightIn'
  | 'whileReadable'
  | 'isolates'
  | 'login'
  | 'managementTags'
  | 'sees'
  | 'allowsAnyQueue'
  | 'rulesAllow'
  | 'allows'
  | 'noteRefusal'
  | 'noteChange'
> {
  readonly #broker: Broker;
  /** These users have all permissions in every virtual host. */
  readonly #configured: CredentialList;
  readonly #users = new Map<string, UserRecord>();
  /** User names by registry key. */
  readonly #names = new Map<string, string>();
  /** By registry key. */
  readonly #rules = new Map<string, Rules>();
  readonly #unwatch: (() => void)[] = [];
  readonly #logins = new Set<Login>();
  readonly topics: TopicPermissions;
  version = 0;

  constructor(broker: Broker, configured: CredentialList) {
    this.#broker = broker;
    this.topics = new TopicPermissions(broker, () => {
      this.version++;
    });
    this.#configured = configured;
  }

  start(log: Log = silentLog): void {
    this.topics.start(log);
    const { registry } = this.#broker;
    this.#unwatch.push(
      this.#configured.watch(() => this.version++),
      registry.watch(USER_KIND, (key, entry) =>
        this.#onUser(key, entry as RegistryEntry<UserRecord> | undefined),
      ),
      registry.watch(PERMISSION_KIND, (key, entry) =>
        this.#onPermission(key, entry as RegistryEntry<PermissionRecord> | undefined, log),
      ),
    );
    for (const entry of registry.list<UserRecord>(USER_KIND)) this.#onUser(entry.key, entry);
    for (const entry of registry.list<PermissionRecord>(PERMISSION_KIND)) {
      this.#onPermission(entry.key, entry, log);
    }
  }

  stop(): void {
    this.topics.stop();
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }

  get enforced(): boolean {
    return this.#configured.isInUse || this.#users.size > 0;
  }

  login(credentials: Credentials): KnownUser | undefined {
    const { user } = credentials;
    const identity = this.#identityOf(user);
    if (credentials.mechanism === 'EXTERNAL' || !this.enforced) return identity;
    const configured = this.#configured.secretOf(user);
    if (configured !== undefined) return configured.isPassword(credentials.password) ? identity : undefined;
    const record = this.#users.get(user);
    if (record === undefined) return undefined;
    return fitsPassword(credentials.password, record.passwordHash, record.hashing) ? identity : undefined;
  }

  #identityOf(user: string): KnownUser | undefined {
    if (!this.enforced || this.#isConfigured(user)) return { user, principal: user, tags: ['administrator'] };
    const record = this.#users.get(user);
    return record === undefined ? undefined : { user, principal: user, tags: record.tags };
  }

  /**
   * A new password does not affect a logged-in user (measured on RabbitMQ), as long as the user
   * still exists.
   */
  refresh(identity: Identity): boolean {
    return this.#identityOf(identity.user) !== undefined;
  }

  /** Deleting a user ends their logins. */
  watch({ user }: Identity, over: (reason: string) => void): () => void {
    const login = { user, over };
    this.#logins.add(login);
    return () => void this.#logins.delete(login);
  }

  mayOpen(identity: Identity, vhost: string): boolean {
    return this.#isFree(identity) || this.#rules.has(resourceKey(identity.user, vhost));
  }

  allows(identity: Identity, vhost: string, permission: Permission, resource: string): boolean {
    if (this.#isFree(identity)) return true;
    return this.#rules.get(resourceKey(identity.user, vhost))?.compiled[permission].test(resource) === true;
  }

  allowsTopic(identity: Identity, vhost: string, permission: 'write' | 'read', topic: Topic): boolean {
    if (this.#isFree(identity)) return true;
    return this.topics.allows(
      { user: identity.user, vhost, exchange: topic.exchange },
      permission,
      topic.routingKey,
    );
  }

  get list(): CredentialList {
    return this.#configured;
  }

  /** The secret of a user from the configuration. */
  secretOf(name: string): Secret | undefined {
    return this.#configured.secretOf(name);
  }

  #isConfigured(name: string): boolean {
    return this.secretOf(name) !== undefined;
  }

  #isFree({ user }: Identity): boolean {
    return !this.enforced || this.#isConfigured(user);
  }

  // Management

  get users(): readonly UserRecord[] {
    const configured = this.configured.filter((name) => !this.#users.has(name)).map(configuredUser);
    return [...configured, ...this.#users.values()];
  }

  /** The length of `users`. */
  get userCount(): number {
    return this.#users.size + this.configured.filter((name) => !this.#users.has(name)).length;
  }

  user(name: string): UserRecord | undefined {
    return this.#users.get(name) ?? (this.#isConfigured(name) ? configuredUser(name) : undefined);
  }

  /** Leaves out the users of the configuration. */
  storedUser(name: string): UserRecord | undefined {
    return this.#users.get(name);
  }

  get permissions(): readonly PermissionRecord[] {
    return [...this.#rules.values()].map(({ record }) => record);
  }

  permission(user: string, vhost: string): PermissionRecord | undefined {
    return this.#rules.get(resourceKey(user, vhost))?.record;
  }

  /** Users of the configuration. */
  get configured(): readonly string[] {
    return [...new Set(this.#configured.logins.map(({ entry }) => entry.name))];
  }

  /** False for users from the configuration, and for unknown names. */
  needsPermissions(name: string): boolean {
    return this.#users.has(name) && !this.#isConfigured(name);
  }

  /** Stores a user and their permissions in one change. */
  async putUser(record: UserRecord, permissions: readonly PermissionRecord[] = []): Promise<void> {
    await this.#broker.change([
      ...permissions.map((one): Change => permissionChange(one)),
      { do: 'put', kind: USER_KIND, key: percentEncode(record.name), value: record },
    ]);
  }

  async removeUser(name: string): Promise<void> {
    if (!this.#users.has(name)) return;
    const changes: Change[] = [{ do: 'remove', kind: USER_KIND, key: percentEncode(name) }];
    for (const { key } of this.#broker.registry.scan(PERMISSION_KIND, '', resourceKey(name, '')))
      changes.push({ do: 'remove', kind: PERMISSION_KIND, key });
    await this.#broker.change(changes);
    await this.topics.removeAll(({ user }) => user === name);
  }

  /** Throws SyntaxError if a pattern is not a valid regular expression. */
  async putPermission(record: PermissionRecord): Promise<void> {
    for (const pattern of [record.configure, record.write, record.read]) requireRegex(pattern);
    await this.#broker.change([permissionChange(record)]);
  }

  async removePermission(user: string, vhost: string): Promise<void> {
    const key = resourceKey(user, vhost);
    if (this.#rules.has(key)) await this.#broker.change([{ do: 'remove', kind: PERMISSION_KIND, key }]);
  }

  #onUser(key: string, entry: RegistryEntry<UserRecord> | undefined): void {
    this.version++;
    if (entry !== undefined) {
      this.#users.set(entry.value.name, entry.value);
      this.#names.set(key, entry.value.name);
      return;
    }
    const name = this.#names.get(key);
    if (name === undefined) return;
    this.#names.delete(key);
    this.#users.delete(name);
    if (!this.#isConfigured(name)) this.#sendAway(name);
  }

  #sendAway(name: string): void {
    for (const login of [...this.#logins]) {
      if (login.user !== name) continue;
      this.#logins.delete(login);
      login.over(`user '${name}' is deleted`);
    }
  }

  #onPermission(key: string, entry: RegistryEntry<PermissionRecord> | undefined, log: Log): void {
    this.version++;
    if (entry === undefined) this.#rules.delete(key);
    else this.#rules.set(key, rulesOf(entry.value, log));
  }
}

function configuredUser(name: string): UserRecord {
  return { name, passwordHash: '', hashing: '', tags: ['administrator'] };
}

function permissionChange(record: PermissionRecord): Change {
  return { do: 'put', kind: PERMISSION_KIND, key: resourceKey(record.user, record.vhost), value: record };
}

function rulesOf(record: PermissionRecord, log: Log): Rules {
  const { user, vhost } = record;
  // An empty pattern allows only the empty name, as in RabbitMQ.
  const compile = (permission: Permission): StoredPattern =>
    new StoredPattern(record[permission] || '^$', log, { user, vhost, permission });
  return {
    record,
    compiled: { configure: compile('configure'), write: compile('write'), read: compile('read') },
  };
}
