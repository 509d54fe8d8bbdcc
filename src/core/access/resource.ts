import type { ChannelName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';

/** The kinds that rules apply to. A connector maps each of its own resources to one of these kinds and a channel name. */
export const RESOURCE_KINDS = ['queue', 'log', 'events', 'commands', 'queries'] as const;
export type ResourceKind = (typeof RESOURCE_KINDS)[number];

/** `read`: receive, settle, subscribe, purge, serve. `write`: send, publish, request. `manage`: create, change, delete. */
export const ACCESSES = ['read', 'write', 'manage'] as const;
export type Access = (typeof ACCESSES)[number];

/** What a refusal says if any right would have been enough. */
export const ANY_ACCESS = 'read or write';

/** The channel that stands for the whole broker in access rules. */
export const ADMINISTRATION = 'polymq.admin' as ChannelName;

/** The registry kind of the broker's users. */
export const USER_KIND = 'polymq.user';
export const RULE_KIND = 'polymq.access-rule';
export const QUOTA_KIND = 'polymq.quota';
/** Which of the users that have had a name is the present one. */
export const GENERATION_KIND = 'polymq.user-generation';
/** What the store records about the isolation of its users. */
export const ISOLATION_KIND = 'polymq.isolation';
/** No access rule opens these kinds, and a test's reset leaves them alone. */
export const SECURITY_KINDS: readonly string[] = [
  USER_KIND,
  RULE_KIND,
  QUOTA_KIND,
  GENERATION_KIND,
  ISOLATION_KIND,
];

/** An access that an operation needs. */
export interface Requirement {
  readonly kind: ResourceKind;
  readonly access: Access;
  readonly channel: ChannelName;
  /** For a past event: the owner that the queue had then. */
  readonly owner?: string | undefined;
}

/** Where a client's requests come from, for the rules that name a host and for the audit log. */
export interface Origin {
  /** The name of the listener or its protocol. */
  readonly protocol: string;
  /** The IP address, without a port. If it is empty, every denial that names a host applies, except to `NO_HOST`. */
  readonly address: string;
}

/** For what has no connection, such as a route that runs as its owner. A denial that names a host does not apply to it. */
export const NO_HOST: Origin = { protocol: '', address: '' };

/** For a client whose connection is not known here. */
export const UNKNOWN_HOST: Origin = { protocol: '', address: '' };

/** No rule allows the access. `message` names the client and is meant for logs; each connector words its own error. */
export class AccessDenied extends BrokerError {
  readonly clientId: string;
  readonly requirement: Requirement;
  readonly action: string;

  /** `action` replaces the requirement's access in the message and the audit log. */
  constructor(clientId: string, requirement: Requirement, action: string = requirement.access) {
    const { kind, channel } = requirement;
    super('forbidden', `Access denied: ${clientId} may not ${action} ${kind} ${channel}`);
    this.name = 'AccessDenied';
    this.clientId = clientId;
    this.requirement = requirement;
    this.action = action;
  }
}
