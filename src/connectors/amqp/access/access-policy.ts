import type { Origin } from '../../../core/access/resource.ts';
import type { Identity } from '../model/clients.ts';
import type { Clients, ProtocolClient } from '../../kit/access/clients.ts';

/** The client whose rights the broker's access rules check. */
export function clientFor(
  clients: Pick<Clients, 'clientOf'>,
  { principal, origin }: Identity,
): ProtocolClient {
  return clients.clientOf(principal, origin);
}

/** The credentials that a client sent to log in. */
export type Credentials =
  | {
      readonly mechanism: 'PLAIN' | 'AMQPLAIN';
      readonly user: string;
      readonly password: string;
      /** The client has sent none, and these are the default user's. */
      readonly isDefault?: boolean;
    }
  /** The name in a client certificate that TLS has verified. */
  | { readonly mechanism: 'EXTERNAL'; readonly user: string };

export type Permission = 'configure' | 'write' | 'read';

/** A RabbitMQ permission, for which the access rules may ask less than usual. With `sight`, any right is enough. */
export type Asked =
  | Permission
  | { readonly permission: Permission; readonly rule: 'write' | 'sight' | 'nothing' };

export function permissionOf(asked: Asked): Permission {
  return typeof asked === 'string' ? asked : asked.permission;
}

/** A routing key of a topic exchange. */
export interface Topic {
  readonly exchange: string;
  readonly routingKey: string;
}

/** The name of the default exchange in permissions and error texts. */
export const DEFAULT_EXCHANGE = 'amq.default';

/** Authenticates clients and authorizes their operations. */
export interface AccessPolicy {
  /** When false, every login is accepted and every operation is allowed. */
  readonly enforced: boolean;
  /** Increases whenever a permission or a right may have been granted or revoked. */
  readonly version: number;
  /** Whether the broker's access rules apply, which also cover what RabbitMQ does not check. */
  readonly hasRules: boolean;
  /** Returns the user's identity, or undefined when the login is refused. */
  login(credentials: Credentials, origin: Origin): Identity | undefined | Promise<Identity | undefined>;
  /** Whether the user's connection may continue with a new secret (connection.update-secret). */
  refresh(identity: Identity, secret: string): boolean | Promise<boolean>;
  /**
   * Calls `over` when the login is no longer valid. `secret` is undefined if the client sent none.
   * Returns a function that stops watching.
   */
  watch(identity: Identity, secret: string | undefined, over: (reason: string) => void): () => void;
  mayOpen(identity: Identity, vhost: string): boolean;
  /** False if the broker's access rules give the user no right to anything in the virtual host. */
  hasRightIn(identity: Identity, vhost: string): boolean;
  /** Whether `AUTHORIZATION_ISOLATE_USERS` applies to the user. */
  isolates(identity: Identity): boolean;
  /** `resource`: name of a queue or exchange; the default exchange is `amq.default`. */
  allows(identity: Identity, vhost: string, permission: Asked, resource: string): boolean;
  /**
   * The user's tags in the management API: those stored with the user, or those derived from the
   * broker's access rules. With `vhost`, the tags that hold in that virtual host.
   */
  managementTags(identity: Identity, vhost?: string): readonly string[];
  /** Whether the broker's rules allow it, whatever the user's RabbitMQ permissions say. */
  rulesAllow(identity: Identity, vhost: string, permission: Asked, resource: string): boolean;
  /**
   * Whether the broker's access rules let the user write to any queue, for when the target is not
   * known yet.
   */
  allowsAnyQueue(identity: Identity, vhost: string): boolean;
  /**
   * Whether the broker's access rules let the user see that the queue or exchange exists.
   * RabbitMQ's permissions hide nothing.
   */
  sees(identity: Identity, vhost: string, resource: string): boolean;
  /**
   * Calls `over` once when the user may no longer read the queue, so that the consumer can be
   * cancelled. Returns a function that stops watching.
   */
  whileReadable(identity: Identity, vhost: string, queue: string, over: () => void): () => void;
  /**
   * Whether the user may publish to (`write`) or bind to (`read`) a routing key of a topic
   * exchange.
   */
  allowsTopic(identity: Identity, vhost: string, permission: 'write' | 'read', topic: Topic): boolean;
  /** Tells the audit log of a refusal. */
  noteRefusal(identity: Identity, vhost: string, asked: Asked, resource: string): void;
  /** Tells the audit log that the user has changed a queue or an exchange. */
  noteChange(identity: Identity, vhost: string, action: string, resource: string): void;
}

/** Allows everything. It is used for work that has already been authorized as a whole. */
export const FREE_ACCESS: AccessPolicy = {
  enforced: false,
  version: 0,
  hasRules: false,
  login: ({ user }, origin) => ({ user, principal: user, tags: [], origin }),
  refresh: () => true,
  watch: () => () => undefined,
  mayOpen: () => true,
  hasRightIn: () => true,
  isolates: () => false,
  allows: () => true,
  rulesAllow: () => true,
  managementTags: ({ tags }) => tags,
  sees: () => true,
  allowsAnyQueue: () => true,
  whileReadable: () => () => undefined,
  allowsTopic: () => true,
  noteRefusal: () => undefined,
  noteChange: () => undefined,
};

/** Applies the broker's access rules, and none of RabbitMQ's permissions. */
export function rulesOnly(all: AccessPolicy): AccessPolicy {
  return {
    ...FREE_ACCESS,
    hasRules: all.hasRules,
    get version() {
      return all.version;
    },
    isolates: (identity) => all.isolates(identity),
    allows: (...request) => all.rulesAllow(...request),
    rulesAllow: (...request) => all.rulesAllow(...request),
    allowsAnyQueue: (...request) => all.allowsAnyQueue(...request),
    whileReadable: (...request) => all.whileReadable(...request),
    noteRefusal: (...request) => all.noteRefusal(...request),
  };
}
