import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import { ACCESSES, RESOURCE_KINDS, type Origin } from '../../../core/access/resource.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { isLoopbackHost } from '../../../transport/net/loopback.ts';
import type { Clients } from '../../kit/access/clients.ts';
import type { Identity as LoginService } from '../../kit/access/identity.ts';
import { GUEST } from '../config.ts';
import { clientFor, type Credentials } from './access-policy.ts';
import type { Identity, KnownUser } from '../model/clients.ts';
import type { LocalAccess } from './local-access.ts';
import { isPlainName, nameOf } from '../../../core/access/principal.ts';

/** Ends the principal of an imported user. No token gives it, because a token's groups do not repeat. */
const MARK = '\0\0';
export const WHOLE_BROKER = 'polymq.admin' as ChannelName;

interface Parts {
  readonly local: LocalAccess;
  readonly identity: LoginService;
  readonly clients: Clients;
  readonly broker: BrokerView;
  readonly guestLoopbackOnly: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** Whether an imported user has logged in to a broker with users of its own. RabbitMQ's permissions then replace the access rules. */
export function isImported({ principal }: Pick<Identity, 'principal'>): boolean {
  return principal.endsWith(MARK);
}

/** The users that came from RabbitMQ's definitions or through its management API. See ADR-0080. */
export class ImportedUsers {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Whether the broker has authentication of its own. */
  get standing(): 'open' | 'secured' {
    return this.#parts.identity.required ? 'secured' : 'open';
  }

  /** Whether the user can log in beside the broker's users. One of those hides an imported user of the same name. */
  isAdmitted(name: string): boolean {
    const { identity, local } = this.#parts;
    return (
      isPlainName(name) &&
      identity.users?.has(name) === false &&
      local.needsPermissions(name) &&
      local.user(name)?.imported === 'secured'
    );
  }

  isAdministrator(principal: string): boolean {
    const name = nameOf(principal);
    return (
      isImported({ principal }) &&
      this.isAdmitted(name) &&
      this.#parts.local.user(name)?.tags.includes('administrator') === true
    );
  }

  /** A certificate stands for an imported user only if that user has no password. */
  login(credentials: Credentials): KnownUser | undefined {
    const { local } = this.#parts;
    const { user, mechanism } = credentials;
    if (!this.isAdmitted(user) || (mechanism === 'EXTERNAL' && local.user(user)?.passwordHash !== ''))
      return undefined;
    const found = local.login(credentials);
    return found && { ...found, principal: user + MARK };
  }

  /** RabbitMQ's `loopback_users` is not in its definitions, so its default applies, wherever the connector's `guest` has come from. */
  refusesGuest({ user }: KnownUser, origin: Origin): boolean {
    const { local, guestLoopbackOnly } = this.#parts;
    const guest = user === GUEST ? local.user(user) : undefined;
    if (guest === undefined || isLoopbackHost(origin.address)) return false;
    // The setting is for a container in a test, and not for the users of a production broker.
    if (!guestLoopbackOnly && guest.imported !== 'migrated' && guest.imported !== 'secured') return false;
    logRefusal(
      this.#parts,
      'CONNECTORS_AMQP_GUEST_LOOPBACK_ONLY',
      `the user 'guest' may log in only from this machine, and not from ${origin.address}. Create another user for that client`,
    );
    return true;
  }

  /** RabbitMQ's permissions do not reach through an alias, which may lead to any channel. */
  reaches({ user }: Identity, channel: ChannelName): boolean {
    return this.isAdmitted(user) && this.#parts.broker.resolve(channel) === channel;
  }

  /** Why `caller` cannot import or change a user of this name or its permissions, if it cannot. A migration is no caller, because its route has checked it. */
  obstacle(name: string, caller: Identity | undefined): string | undefined {
    const { identity, local } = this.#parts;
    if (!identity.required) return undefined;
    if (identity.users === undefined) return 'this broker accepts only tokens';
    if (!isPlainName(name)) return 'its name has a NUL character';
    if (identity.users.has(name) || local.configured.includes(name))
      return 'the broker has its own user of this name, which keeps its password and rights';
    return caller === undefined || this.#administers(caller)
      ? undefined
      : 'only an administrator of the whole broker can create or change it';
  }

  #administers(caller: Identity): boolean {
    if (isImported(caller)) return this.isAdministrator(caller.principal);
    const client = clientFor(this.#parts.clients, caller);
    return RESOURCE_KINDS.every((kind) =>
      ACCESSES.every((access) => client.may({ kind, access, channel: WHOLE_BROKER })),
    );
  }
}
