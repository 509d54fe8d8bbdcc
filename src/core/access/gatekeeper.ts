import type { Broker } from '../broker-api.ts';
import { nameOf } from './principal.ts';
import type { ChannelName } from '../channel-name.ts';
import { AuthorizedBroker } from './authorized-broker.ts';
import { GroupClaims, recordsOwnGroups } from './group-claims.ts';
import { isolatedGroup, type GroupRequest, type GroupRules } from './groups.ts';
import { AccessPolicy, ALL_GRANTS, grantBit, type Policy } from './policy.ts';
import {
  ACCESSES,
  AccessDenied,
  ANY_ACCESS,
  NO_HOST,
  RESOURCE_KINDS,
  type Access,
  type Origin,
  type Requirement,
  type ResourceKind,
  ADMINISTRATION,
} from './resource.ts';

/** A resource that is not named by its channel gives both, so that a search for the channel finds the changes of all clients. */
export type AuditedResource = string | { readonly id: string; readonly channel: ChannelName };

/** A client's permissions, and a broker that enforces them. */
export interface Client {
  readonly clientId: string;
  /** The name with the groups of this login. Store or forward this for a later `clientOf`, and show `clientId`. */
  readonly principal: string;
  /** Pass it on with `principal` for as long as a request of this client is being served. */
  readonly origin: Origin;
  /** False on a broker without rules, where every check passes and nothing is audited. */
  readonly isChecked: boolean;
  /** `AUTHORIZATION_ISOLATE_USERS`: what is otherwise open to every user, or to the first comer, needs a right. */
  readonly isIsolated: boolean;
  /** Every operation is checked. */
  readonly broker: Broker;
  may(requirement: Requirement): boolean;
  /**
   * Throws AccessDenied. Use it for actions that make no broker call, such as publishing to a topic that has no
   * channel.
   */
  require(kind: ResourceKind, access: Access, channel: ChannelName): void;
  /** Whether the client may know that the channel exists, which needs any access. */
  sees(kind: ResourceKind, channel: ChannelName): boolean;
  /** Throws AccessDenied unless the client `sees` the channel. The refusal names both accesses, and is counted as one of `read`. */
  requireSight(kind: ResourceKind, channel: ChannelName): void;
  /**
   * Calls `end` once if the access is revoked. Use it for long-running work that a connector does for the client
   * through the unchecked broker. Work started through `broker` ends by itself. Returns a function that stops watching.
   */
  whileAllowed(requirement: Requirement, end: (refusal: AccessDenied) => void): () => void;
  /** The group that the client joins under this name. Call it only for a client who may read the channel. See `isolatedGroup`. */
  joinGroup(request: GroupRequest): string;
  /** False if the client certainly has no right to any channel with this prefix. */
  reaches(prefix: string): boolean;
  /** Whether the broker has users, this is none of them, and no rule gives it a right. */
  isRemoved(): boolean;
  /** 0 for the first user of this name, and more for each user who has got the name after a removal. */
  generation(): number;
  /** Tells the audit log that the client has changed a resource or a user. `broker` reports its own changes. Never pass a secret. */
  noteChange(action: string, resource: AuditedResource, type?: 'user'): void;
  /** Tells the audit log that the client has read messages or secrets other than as their consumer. */
  noteRead(action: string, resource: string): void;
  /** Counts and audits a refusal that a connector has decided without `require`. */
  noteRefusal(requirement: Requirement, action?: string): void;
  /** The same client without `noteChange`, for the steps of a change that the caller reports as a whole. */
  withoutChangeNotes(): Client;
}

/** Hears what clients were refused, and what they have changed. */
export interface AccessObserver {
  refused(refusal: AccessDenied, origin: Origin): void;
  changed(
    client: Pick<GatedClient, 'clientId' | 'origin'>,
    action: string,
    resource: AuditedResource,
    type?: 'user',
  ): void;
  read?(client: Pick<GatedClient, 'clientId' | 'origin'>, action: string, resource: string): void;
}

/**
 * Returns the access that a client needs to write a connector's registry entry, or to remove it if `value` is
 * undefined.
 */
export type RegistryRule = (key: string, value: unknown, current: unknown) => readonly Requirement[];

/** Returns a client's grants on a channel, given those that the policy has for it. It must apply the stored rules itself. */
export type Decision = (channel: ChannelName, granted: number) => number;

/** The grants that stored rules take away from a user who is no administrator. */
export type Denials = (user: string, origin: Origin, channel: ChannelName) => number;

/** Where connectors get the broker for one of their clients. */
export interface Gatekeeper {
  /** False if authorization is off, so that every client may do everything. */
  readonly enabled: boolean;
  /** Increases with each change of the policy or of an alias. While it stays, a client keeps its rights to a channel that exists. */
  readonly version: number;
  /** Clients are cached, so recent calls with the same id may return the same object. */
  clientOf(principal: string, origin: Origin): Client;
  /** For a protocol whose operations are finer than the three accesses. This client is checked and audited even if authorization is off. */
  decidedClient(principal: string, origin: Origin, decide: Decision): Client;
  /**
   * Registers the access rule for changing entries of a registry kind, or of all kinds with a prefix such as `gcp.`.
   * Without a rule, a change needs the right to manage the queue `{kind}.{key}`.
   */
  describe(registryKind: string, rule: RegistryRule): void;
  /** Calls `seen` after each change of the policy, and returns the function that stops that. Absent: it never changes. */
  watch?(seen: () => void): () => void;
}

/** How often an access was refused. */
export interface Refusals {
  readonly kind: ResourceKind;
  readonly access: Access;
  count: number;
}

/** A long-running operation that must end if its access is revoked. */
export interface Tracked {
  readonly requirement: Requirement;
  readonly end: (reason: AccessDenied) => void;
}

/**
 * Whether users are isolated. With `by-default`, the configuration does not say so, and the same configuration has let users share
 * groups in earlier releases.
 */
export type Isolation = 'off' | 'by-default' | 'chosen';

/** The size of the client cache. The oldest entry is evicted first. */
const CLIENTS_MAX = 10_000;

/** Allows every client everything. */
export class OpenGate implements Gatekeeper {
  readonly enabled = false;
  readonly version = 0;
  readonly #broker: Broker;
  readonly #checking: PolicyGate;

  constructor(broker: Broker, observer?: AccessObserver) {
    this.#broker = broker;
    this.#checking = new PolicyGate(broker, new AccessPolicy([]), observer, 'off');
  }

  decidedClient(principal: string, origin: Origin, decide: Decision): Client {
    return this.#checking.decidedClient(principal, origin, decide);
  }

  clientOf(clientId: string, origin: Origin): Client {
    return {
      clientId,
      origin,
      principal: clientId,
      isChecked: false,
      isIsolated: false,
      broker: this.#broker,
      may: () => true,
      require: () => undefined,
      sees: () => true,
      requireSight: () => undefined,
      whileAllowed: () => () => undefined,
      joinGroup: ({ group }) => group,
      reaches: () => true,
      isRemoved: () => false,
      generation: () => 0,
      noteRefusal: () => undefined,
      noteChange: () => undefined,
      noteRead: () => undefined,
      withoutChangeNotes: () => this.clientOf(clientId, origin),
    };
  }

  describe(registryKind: string, rule: RegistryRule): void {
    this.#checking.describe(registryKind, rule);
  }
}

/** Enforces a policy that may be replaced at any time. */
export class PolicyGate implements Gatekeeper {
  readonly enabled = true;
  readonly broker: Broker;
  readonly #rules = new Map<string, RegistryRule>();
  readonly #clients = new Map<string, GatedClient>();
  /**
   * The last client of each origin. A connection asks with the same origin for each message, and this cache saves building
   * the key of `#clients` each time.
   */
  readonly #latestClients = new WeakMap<Origin, GatedClient>();
  /** The long-running operations that are checked again when the policy changes. */
  readonly #tracked = new Map<Tracked, GatedClient>();
  readonly #watchers = new Set<() => void>();
  #policy: Policy;
  #replacements = 0;
  readonly #refusals: Refusals[] = RESOURCE_KINDS.flatMap((kind) =>
    ACCESSES.map((access) => ({ kind, access, count: 0 })),
  );

  readonly observer: AccessObserver | undefined;
  readonly isolatesUsers: boolean;
  readonly groupRules: GroupRules;
  /** Call `replace` when its answers change. */
  denials: Denials | undefined;

  constructor(broker: Broker, policy: Policy, observer: AccessObserver | undefined, isolation: Isolation) {
    this.isolatesUsers = isolation !== 'off';
    this.groupRules = {
      claims: new GroupClaims(broker),
      hasOwnGroups: () => isolation === 'chosen' || recordsOwnGroups(broker.registry),
      memberOf: (principal) => this.clientOf(principal, NO_HOST),
    };
    this.observer = observer;
    this.broker = broker;
    this.#policy = policy;
  }

  get policy(): Policy {
    return this.#policy;
  }

  get version(): number {
    return this.#replacements + this.broker.aliasVersion();
  }

  /** How often each access was refused since the start. */
  get refusals(): readonly Readonly<Refusals>[] {
    return this.#refusals;
  }

  /** Counts and reports a refusal, and returns the error to throw. */
  refused({ clientId, origin }: GatedClient, requirement: Requirement, action?: string): AccessDenied {
    const { kind, access } = requirement;
    const counted = this.#refusals.find((one) => one.kind === kind && one.access === access);
    if (counted !== undefined) counted.count++;
    const refusal = new AccessDenied(clientId, requirement, action);
    this.observer?.refused(refusal, origin);
    return refusal;
  }

  clientOf(principal: string, origin: Origin): Client {
    const latest = this.#latestClients.get(origin);
    if (latest?.principal === principal) return latest;
    const client = this.#sharedClientOf(principal, origin);
    this.#latestClients.set(origin, client);
    return client;
  }

  #sharedClientOf(principal: string, origin: Origin): GatedClient {
    const key = `${origin.protocol}\n${origin === NO_HOST ? '-' : origin.address}\n${principal}`;
    const known = this.#clients.get(key);
    if (known !== undefined) return known;
    if (this.#clients.size >= CLIENTS_MAX) {
      const [oldest] = this.#clients.keys();
      if (oldest !== undefined) this.#clients.delete(oldest);
    }
    const client = new GatedClient(this, principal, origin);
    this.#clients.set(key, client);
    return client;
  }

  decidedClient(principal: string, origin: Origin, decide: Decision): Client {
    return new GatedClient(this, principal, origin, decide);
  }

  describe(registryKind: string, rule: RegistryRule): void {
    this.#rules.set(registryKind, rule);
  }

  /** Replaces the policy and ends the operations that it no longer allows. */
  replace(policy: Policy): void {
    this.#policy = policy;
    this.#replacements++;
    for (const [tracked, client] of [...this.#tracked]) {
      if (client.may(tracked.requirement)) continue;
      this.#tracked.delete(tracked);
      tracked.end(this.refused(client, tracked.requirement));
    }
    for (const seen of this.#watchers) seen();
  }

  watch(seen: () => void): () => void {
    this.#watchers.add(seen);
    return () => void this.#watchers.delete(seen);
  }

  /** Ends `tracked` if the client's access is revoked. Returns a function that stops tracking it. */
  track(client: GatedClient, tracked: Tracked): () => void {
    this.#tracked.set(tracked, client);
    return () => void this.#tracked.delete(tracked);
  }

  /** The access that is needed to change a registry entry. */
  requirementsOf(kind: string, key: string, value: unknown): readonly Requirement[] {
    const rule = this.#rules.get(kind) ?? this.#rules.get(kind.slice(0, kind.indexOf('.') + 1));
    if (rule === undefined)
      return [{ kind: 'queue', access: 'manage', channel: `${kind}.${key}` as ChannelName }];
    return rule(key, value, this.broker.registry.get(kind, key)?.value);
  }
}

/** A client whose access is checked against the gate's current policy. */
export class GatedClient implements Client {
  readonly isChecked = true;
  readonly isIsolated: boolean;
  readonly clientId: string;
  readonly principal: string;
  readonly broker: Broker;
  readonly origin: Origin;
  readonly #gate: PolicyGate;
  readonly #decide: Decision | undefined;
  #policy: Policy;
  #grants: ReturnType<Policy['grantsOf']>;
  #notesChanges = true;

  constructor(gate: PolicyGate, principal: string, origin: Origin, decide?: Decision) {
    this.#decide = decide;
    this.isIsolated = gate.isolatesUsers;
    this.origin = origin;
    this.#gate = gate;
    this.clientId = nameOf(principal);
    this.principal = principal;
    this.#policy = gate.policy;
    this.#grants = gate.policy.grantsOf(principal);
    this.broker = new AuthorizedBroker(gate, this);
  }

  may({ kind, access, channel, owner }: Requirement): boolean {
    return this.#may(kind, access, channel, owner);
  }

  require(kind: ResourceKind, access: Access, channel: ChannelName): void {
    if (this.#may(kind, access, channel)) return;
    throw this.#gate.refused(this, { kind, access, channel });
  }

  sees(kind: ResourceKind, channel: ChannelName): boolean {
    return (
      (this.#grantsOn(kind, channel) &
        (grantBit(kind, 'read') | grantBit(kind, 'write') | grantBit(kind, 'manage'))) !==
      0
    );
  }

  requireSight(kind: ResourceKind, channel: ChannelName): void {
    if (this.sees(kind, channel)) return;
    throw this.#gate.refused(this, { kind, access: 'read', channel }, ANY_ACCESS);
  }

  whileAllowed(requirement: Requirement, end: (refusal: AccessDenied) => void): () => void {
    return this.#gate.track(this, { requirement, end });
  }

  joinGroup(request: GroupRequest): string {
    return this.isIsolated ? isolatedGroup(this, request, this.#gate.groupRules) : request.group;
  }

  reaches(prefix: string): boolean {
    return this.#gate.policy.grantsOf(this.principal).reaches(prefix);
  }

  isRemoved(): boolean {
    return this.#gate.policy.knows?.(this.principal) !== true && !this.reaches('');
  }

  generation(): number {
    return this.#gate.policy.generationOf?.(this.clientId) ?? 0;
  }

  noteRefusal(requirement: Requirement, action?: string): void {
    this.#gate.refused(this, requirement, action);
  }

  noteChange(action: string, resource: AuditedResource, type?: 'user'): void {
    if (this.#notesChanges) this.#gate.observer?.changed(this, action, resource, type);
  }

  noteRead(action: string, resource: string): void {
    this.#gate.observer?.read?.(this, action, resource);
  }

  withoutChangeNotes(): Client {
    const client = new GatedClient(this.#gate, this.principal, this.origin, this.#decide);
    client.#notesChanges = false;
    return client;
  }

  #may(kind: ResourceKind, access: Access, channel: ChannelName, formerOwner?: string): boolean {
    const bit = grantBit(kind, access);
    if ((this.#grantsOn(kind, channel) & bit) === 0) return false;
    if (kind !== 'queue' || access === 'write') return true;
    const { broker } = this.#gate;
    const owner = formerOwner ?? broker.queueStats(channel)?.settings.owner;
    if (owner === undefined || owner === this.clientId) return true;
    // A private queue stays open to those who have this right to the whole broker, or to the queue's whole protocol.
    const [protocol = ''] = broker.baseOf(channel).split('.', 1);
    return ((this.#grants.of(ADMINISTRATION) | this.#grants.of(protocol)) & bit) !== 0;
  }

  /** Rules apply to real channels: an alias grants no rights, a message group has the rights of its queue, and a part of a log those of the whole. */
  #grantsOn(kind: ResourceKind, channel: ChannelName): number {
    const gate = this.#gate;
    if (this.#policy !== gate.policy) {
      this.#policy = gate.policy;
      this.#grants = gate.policy.grantsOf(this.principal);
    }
    const whole = kind === 'log' ? gate.broker.logStats(channel)?.settings.partOf : undefined;
    const real = whole ?? gate.broker.baseOf(channel);
    const granted = this.#grants.of(real);
    if (this.#decide !== undefined) return this.#decide(real, granted);
    const denied = gate.denials?.(this.clientId, this.origin, real) ?? 0;
    return denied === 0 || this.#grants.of(ADMINISTRATION) === ALL_GRANTS ? granted : granted & ~denied;
  }
}
