import type { Clients } from '../../kit/access/clients.ts';
import { ACCESSES, ANY_ACCESS, type Origin } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { type Identity as TokenIdentity, passwordToken, watchShown } from '../../kit/access/identity.ts';
import { type QueueChannelMapping, channelOf } from '../mapping/queue-channel.ts';
import type { Asked, AccessPolicy, Credentials, Topic } from './access-policy.ts';
import { DEFAULT_EXCHANGE, permissionOf, clientFor } from './access-policy.ts';
import type { Identity } from '../model/clients.ts';
import type { LocalAccess } from './local-access.ts';
import { checkLogin, listedSecretOf } from './login.ts';
import { isImported, type ImportedUsers } from './imported-users.ts';

const ACCESS_OF = { configure: 'manage', write: 'write', read: 'read' } as const;

export interface ConnectorAccessOptions {
  readonly local: LocalAccess;
  readonly importedUsers?: ImportedUsers;
  /** The broker-wide token authentication. */
  readonly identity: TokenIdentity;
  readonly clients: Clients;
  readonly mapping: QueueChannelMapping;
  /** Runs the check of a login against the current users and limits of all nodes. */
  readonly cluster?: { login(check: () => LoginResult): LoginResult } | undefined;
}

export type LoginResult = Identity | undefined | Promise<Identity | undefined>;

/**
 * Authenticates by token when the broker requires one (the token is the PLAIN password), and
 * otherwise against the connector's own users. The broker's access rules apply too: to a queue
 * through its channel, and to an exchange through the channel that a queue of the same name would
 * have.
 */
export class ConnectorAccess implements AccessPolicy {
  readonly #options: ConnectorAccessOptions;

  constructor(options: ConnectorAccessOptions) {
    this.#options = options;
  }

  get enforced(): boolean {
    return this.#options.identity.required || this.#options.local.enforced;
  }

  get version(): number {
    return this.#options.local.version + this.#options.clients.rightsVersion();
  }

  get hasRules(): boolean {
    return this.#options.clients.hasRules;
  }

  login(credentials: Credentials, origin: Origin): LoginResult {
    const { cluster } = this.#options;
    const check = (): LoginResult => checkLogin(this.#options, credentials, origin);
    return cluster === undefined ? check() : cluster.login(check);
  }

  async refresh(current: Identity, secret: string): Promise<boolean> {
    if (this.#hasPermissions(current)) return this.#options.local.refresh(current);
    const renewed = await this.login(
      { mechanism: 'PLAIN', user: current.user, password: secret },
      current.origin,
    );
    // A token with other groups must not prolong the rights of the first one.
    return renewed !== undefined && renewed.principal === current.principal;
  }

  watch(current: Identity, secret: string | undefined, over: (reason: string) => void): () => void {
    const { identity, local } = this.#options;
    const listed = listedSecretOf(this.#options, current, secret);
    if (listed !== undefined) return listed.watch(() => over(`user '${current.user}' is deleted or changed`));
    if (this.#hasPermissions(current)) return local.watch(current, over);
    if (secret === undefined) return () => undefined;
    const authorization = passwordToken(identity, current.user, secret);
    return watchShown(identity, { authorization }, () => over('credential expired'));
  }

  /** Whether RabbitMQ's permissions and tags apply to the user. */
  #hasPermissions(identity: Identity): boolean {
    return !this.#options.identity.required || isImported(identity);
  }

  isolates(identity: Identity): boolean {
    return !isImported(identity) && clientFor(this.#options.clients, identity).isIsolated;
  }

  mayOpen(identity: Identity, vhost: string): boolean {
    if (vhost !== '/' && this.isolates(identity) && !this.hasRightIn(identity, vhost)) return false;
    return !this.#hasPermissions(identity) || this.#options.local.mayOpen(identity, vhost);
  }

  hasRightIn(identity: Identity, vhost: string): boolean {
    const { clients, mapping } = this.#options;
    return isImported(identity) || clientFor(clients, identity).reaches(mapping.ruleChannel(vhost, ''));
  }

  allows(identity: Identity, vhost: string, asked: Asked, resource: string): boolean {
    const { local } = this.#options;
    if (this.#hasPermissions(identity) && !local.allows(identity, vhost, permissionOf(asked), resource))
      return false;
    return this.rulesAllow(identity, vhost, asked, resource);
  }

  rulesAllow(identity: Identity, vhost: string, asked: Asked, resource: string): boolean {
    const { clients, mapping } = this.#options;
    if (!clients.hasRules) return true;
    // With the default exchange, the routing keys name the targets, and the caller checks each of
    // those queues.
    if (resource === DEFAULT_EXCHANGE) return true;
    const channel = channelOf(mapping, vhost, resource);
    if (isImported(identity)) return this.#options.importedUsers?.reaches(identity, channel) === true;
    const client = clientFor(clients, identity);
    if (client.may({ kind: 'queue', access: ACCESS_OF[permissionOf(asked)], channel })) return true;
    if (typeof asked === 'string') return false;
    if (asked.rule === 'write') return client.may({ kind: 'queue', access: 'write', channel });
    return asked.rule === 'nothing' || client.sees('queue', channel);
  }

  noteRefusal(identity: Identity, vhost: string, asked: Asked, resource: string): void {
    const rule = typeof asked === 'string' ? undefined : asked.rule;
    const access = rule === 'write' ? rule : ACCESS_OF[permissionOf(asked)];
    const { clients, mapping } = this.#options;
    const channel = channelOf(mapping, vhost, resource);
    clientFor(clients, identity).noteRefusal(
      { kind: 'queue', access, channel },
      rule === 'sight' ? ANY_ACCESS : access,
    );
  }

  noteChange(identity: Identity, vhost: string, action: string, resource: string): void {
    const { clients, mapping } = this.#options;
    clientFor(clients, identity).noteChange(action, channelOf(mapping, vhost, resource));
  }

  /**
   * A stored user has the tags that an administrator gave them. Without users, or with tokens, the
   * access rules decide who is an administrator, and who sets the policies of a virtual host.
   */
  managementTags(identity: Identity, vhost?: string): readonly string[] {
    const { clients, local, mapping } = this.#options;
    if (local.enforced && this.#hasPermissions(identity)) return identity.tags;
    const client = clientFor(clients, identity);
    const hasAll = (channel: ChannelName): boolean =>
      ACCESSES.every((access) => client.may({ kind: 'queue', access, channel }));
    if (hasAll('amqp' as ChannelName)) return ['administrator'];
    return [vhost !== undefined && hasAll(mapping.wholeVhost(vhost)) ? 'policymaker' : 'management'];
  }

  allowsAnyQueue(identity: Identity, vhost: string): boolean {
    const { clients, mapping } = this.#options;
    const channel = channelOf(mapping, vhost, DEFAULT_EXCHANGE);
    if (isImported(identity)) return this.#options.importedUsers?.reaches(identity, channel) === true;
    return clientFor(clients, identity).may({ kind: 'queue', access: 'write', channel });
  }

  sees(identity: Identity, vhost: string, resource: string): boolean {
    const { clients, mapping } = this.#options;
    if (!clients.hasRules || resource === DEFAULT_EXCHANGE) return true;
    if (isImported(identity)) return this.rulesAllow(identity, vhost, 'read', resource);
    return clientFor(clients, identity).sees('queue', channelOf(mapping, vhost, resource));
  }

  /**
   * As in RabbitMQ, the permissions of the connector's own users are checked only when a consumer
   * starts.
   */
  whileReadable(identity: Identity, vhost: string, queue: string, over: () => void): () => void {
    if (isImported(identity)) return () => undefined;
    const { clients, mapping } = this.#options;
    const channel = channelOf(mapping, vhost, queue);
    return clientFor(clients, identity).whileAllowed({ kind: 'queue', access: 'read', channel }, over);
  }

  allowsTopic(identity: Identity, vhost: string, permission: 'write' | 'read', topic: Topic): boolean {
    const { local } = this.#options;
    return !this.#hasPermissions(identity) || local.allowsTopic(identity, vhost, permission, topic);
  }
}
