import type { BatchLogs } from '../batch-types.ts';
import { isDeepStrictEqual } from 'node:util';
import type { Alias, Broker } from '../broker-api.ts';
import type { ChannelName } from '../channel-name.ts';
import type { Commit, CommitResult } from '../commit-types.ts';
import { BrokerError } from '../errors.ts';
import type { GroupLocks, GroupLock } from '../lock-types.ts';
import type {
  AppendResult,
  LogStats,
  LogSubscription,
  SubscribeRequest,
  PackedEvents,
} from '../log-types.ts';
import type { OutgoingMessage } from '../message.ts';
import type { QueueStats } from '../queue-stats-types.ts';
import type {
  Consumer,
  ConsumeRequest,
  DeadLetterSettings,
  Delivery,
  LeaseToken,
  ReceiveRequest,
  SendOutcome,
  SettleRequest,
  SettleResult,
  ResourceAlarm,
} from '../queue-types.ts';
import type { AdmitRequest, AdmittedFanOut, SendOptions } from '../send-types.ts';
import type { Change, RegistryView } from '../registry/types.ts';
import { AllowedWaits } from './allowed-waits.ts';
import { authorizedBatches } from './authorized-batches.ts';
import { AuthorizedLive } from './authorized-live.ts';
import type { GatedClient, PolicyGate } from './gatekeeper.ts';
import type { Access, ResourceKind } from './resource.ts';
import { ACCESSES, AccessDenied, ADMINISTRATION, RESOURCE_KINDS, SECURITY_KINDS } from './resource.ts';
import { ChannelCalls, type ChannelCall } from '../channel-calls.ts';
import { isOwnChange } from './own-authority.ts';

/**
 * The broker as one client may use it. It implements every method of `Broker`, so a new method does not compile until
 * its access check is written here. A refused call throws AccessDenied and has no effect.
 */
export class AuthorizedBroker extends ChannelCalls implements Broker {
  readonly #gate: PolicyGate;
  readonly #broker: Broker;
  readonly #client: GatedClient;
  readonly #waits: AllowedWaits;
  readonly live: AuthorizedLive;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;

  constructor(gate: PolicyGate, client: GatedClient) {
    super();
    this.#gate = gate;
    this.#broker = gate.broker;
    this.#client = client;
    this.#waits = new AllowedWaits(gate, client);
    this.live = new AuthorizedLive(gate, client);
    this.batches = authorizedBatches(gate.broker.batches, client);
    this.groupLocks = authorizedLocks(gate.broker.groupLocks, client, this.#waits);
  }

  #require(kind: ResourceKind, access: Access, channel: ChannelName): void {
    this.#client.require(kind, access, channel);
    if (!this.#client.isIsolated || kind !== 'queue' || access !== 'read') return;
    if (this.#broker.queueStats(channel)?.settings.isInternal === true)
      this.#client.require(kind, access, ADMINISTRATION);
  }

  /** Read or write access is enough to see that a channel exists. */
  #requireVisible(kind: ResourceKind, channel: ChannelName): void {
    if (!this.#client.sees(kind, channel)) this.#require(kind, 'read', channel);
  }

  #requireTokens(tokens: readonly LeaseToken[]): void {
    let last: ChannelName | undefined;
    for (const { channel } of tokens) {
      if (channel === last) continue;
      this.#require('queue', 'read', channel);
      last = channel;
    }
  }

  // Queues ---------------------------------------------------------------------------------------------------

  async send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly SendOutcome[]> {
    if (options.positions !== undefined)
      for (const { channel } of options.positions) this.#require('log', 'read', channel);
    if (options.acks !== undefined) this.#requireTokens(options.acks);
    if (options.append !== undefined) this.#requireLogs(options.append);
    const refusals = this.#refusalsOf(messages);
    if (refusals === undefined) return this.#broker.send(messages, options);
    const [first] = refusals.values();
    if (first !== undefined && options.allOrNothing === true) throw first;
    const allowed = messages.filter((_, index) => !refusals.has(index));
    const outcomes = allowed.length === 0 ? [] : await this.#broker.send(allowed, options);
    let next = 0;
    return messages.map((_, index) => {
      const error = refusals.get(index);
      return error === undefined ? (outcomes[next++] as SendOutcome) : { ok: false, error };
    });
  }

  async admit(request: AdmitRequest): Promise<AdmittedFanOut> {
    if (request.source !== undefined) this.#require('queue', 'read', request.source);
    for (const { channel } of request.queues) this.#require('queue', 'write', channel);
    for (const { channel } of request.logs) this.#require('log', 'write', channel);
    return this.#broker.admit(request);
  }

  resourceAlarms(): readonly ResourceAlarm[] {
    return this.#broker.resourceAlarms();
  }

  resourceAlarm(): string | undefined {
    return this.#broker.resourceAlarm();
  }

  memoryRefusal(messages: readonly OutgoingMessage[]): string | undefined {
    for (const { channel } of messages) this.#requireVisible('queue', channel);
    return this.#broker.memoryRefusal(messages);
  }

  /** The refusals by index in `messages`, or undefined if all messages are allowed. */
  #refusalsOf(messages: readonly OutgoingMessage[]): ReadonlyMap<number, AccessDenied> | undefined {
    let refusals: Map<number, AccessDenied> | undefined;
    let last: ChannelName | undefined;
    for (let index = 0; index < messages.length; index++) {
      const { channel, policy } = messages[index] as OutgoingMessage;
      const overflow = policy?.maxReceiveQueue;
      if (channel === last && overflow === undefined) continue;
      try {
        this.#require('queue', 'write', channel);
        last = channel;
        // Otherwise a sender could use the message's own dead-letter policy to reach a queue that it may not write to.
        if (overflow !== undefined) this.#require('queue', 'write', overflow);
      } catch (caught) {
        if (!(caught instanceof AccessDenied)) throw caught;
        (refusals ??= new Map<number, AccessDenied>()).set(index, caught);
      }
    }
    return refusals;
  }

  async receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    this.#require('queue', 'read', request.channel);
    return request.waitMs > 0 ? this.#waits.receive(request) : this.#broker.receive(request);
  }

  consume(request: ConsumeRequest): Consumer {
    this.#require('queue', 'read', request.channel);
    return this.#waits.consume(request);
  }

  async settle(request: SettleRequest): Promise<SettleResult> {
    this.#requireTokens(request.tokens);
    const { settlement } = request;
    if (settlement.kind === 'move') this.#require('queue', 'write', settlement.channel);
    return this.#broker.settle(request);
  }

  async commit(commit: Commit): Promise<CommitResult> {
    const { settlements = [], sends = [], cancellations = [], states = [] } = commit;
    this.#requireTokens(settlements.map(({ token }) => token));
    // A cancellation takes back a send.
    for (const { channel } of cancellations) this.#require('queue', 'write', channel);
    for (const { lock } of states) requireLockAccess(this.#client, lock);
    const [refusal] = this.#refusalsOf(sends)?.values() ?? [];
    if (refusal !== undefined) throw refusal;
    return this.#broker.commit(commit);
  }

  protected async route({ name, kind, channel, targets, runOn }: ChannelCall): Promise<unknown> {
    this.#require(kind, 'read', channel);
    for (const target of targets) this.#require('queue', 'write', target);
    const result = await runOn(this.#broker);
    if (name === 'purge' || name === 'take') this.#client.noteChange(name, channel);
    return result;
  }

  remembers(channel: ChannelName, dedupId: string): boolean {
    this.#requireVisible('queue', channel);
    return this.#broker.remembers(channel, dedupId);
  }

  holds(token: LeaseToken): boolean {
    this.#require('queue', 'read', token.channel);
    return this.#broker.holds(token);
  }

  pendingDeadLetters(channel: ChannelName): Promise<void> | undefined {
    this.#requireVisible('queue', channel);
    return this.#broker.pendingDeadLetters(channel);
  }

  refresh(...request: Parameters<Broker['refresh']>): Promise<void> | undefined {
    return this.#broker.refresh(...request);
  }

  queueStats(channel: ChannelName, withActivity?: boolean): QueueStats | undefined {
    this.#requireVisible('queue', channel);
    return this.#broker.queueStats(channel, withActivity);
  }

  queues(prefix: string): readonly ChannelName[] {
    return this.#broker.queues(prefix).filter((channel) => this.#client.sees('queue', channel));
  }

  // Logs -----------------------------------------------------------------------------------------------------

  async append(
    events: readonly OutgoingMessage[],
    options?: { readonly createMissing?: boolean },
  ): Promise<readonly AppendResult[]> {
    this.#requireLogs(events);
    return this.#broker.append(events, options);
  }

  async appendPacked(events: PackedEvents): Promise<unknown> {
    this.#require('log', 'write', events.channel);
    return this.#broker.appendPacked(events);
  }

  #requireLogs(events: readonly OutgoingMessage[]): void {
    let last: ChannelName | undefined;
    for (const { channel } of events) {
      if (channel === last) continue;
      this.#require('log', 'write', channel);
      last = channel;
    }
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    this.#require('log', 'read', request.channel);
    return this.#waits.subscribe(request);
  }

  sequenceAt(channel: ChannelName, time: number): number | Promise<number> {
    this.#require('log', 'read', channel);
    return this.#broker.sequenceAt(channel, time);
  }

  logStats(channel: ChannelName): LogStats | undefined {
    this.#requireVisible('log', channel);
    return this.#broker.logStats(channel);
  }

  logs(prefix: string): readonly ChannelName[] {
    return this.#broker.logs(prefix).filter((channel) => this.#client.sees('log', channel));
  }

  // Registry and names ---------------------------------------------------------------------------------------

  /** Unfiltered: each connector decides which of its resources a client may see. */
  get registry(): RegistryView {
    return this.#broker.registry;
  }

  async change(changes: readonly Change[]): Promise<readonly number[]> {
    const asked = changes.filter((change) => !isOwnChange(change));
    for (const change of asked) this.#requireChange(change);
    const effective = asked.filter((change) => !this.#existsAlready(change));
    const versions = await this.#broker.change(changes);
    noteChanges(this.#client, effective);
    return versions;
  }

  #existsAlready(change: Change): boolean {
    if (change.do === 'create-log') return this.#broker.logStats(change.channel) !== undefined;
    return change.do === 'create-queue' && this.#broker.queueStats(change.channel) !== undefined;
  }

  #requireChange(change: Change): void {
    switch (change.do) {
      case 'put':
      case 'remove': {
        if (SECURITY_KINDS.includes(change.kind))
          throw new BrokerError(
            'forbidden',
            'Users, their rules and their quotas can be changed only through the user store',
          );
        const value = change.do === 'put' ? change.value : undefined;
        for (const { kind, access, channel } of this.#gate.requirementsOf(change.kind, change.key, value))
          this.#require(kind, access, channel);
        return;
      }
      case 'create-queue':
        this.#requireCreation('queue', change.channel, change.settings);
        this.#requireDeadLetters(change.channel, change.settings?.deadLetter);
        return;
      case 'update-queue':
        this.#require('queue', 'manage', change.channel);
        this.#requireDeadLetters(change.channel, change.settings.deadLetter);
        return;
      case 'delete-queue':
        this.#require('queue', 'manage', change.channel);
        return;
      case 'create-log':
        this.#requireCreation('log', change.settings?.partOf ?? change.channel, change.settings);
        return;
      case 'update-log':
      case 'delete-log':
        this.#require('log', 'manage', change.channel);
        return;
      case 'set-alias':
        this.#requireEveryAccess(change.alias);
        this.#requireEveryAccess(change.channel);
        this.#requireNoDiversion(change.alias, change.channel);
        return;
      case 'remove-alias':
        this.#requireEveryAccess(change.alias);
        return;
    }
  }

  /** A send creates a missing channel with the default settings, so Write is enough for that. */
  #requireCreation(kind: ResourceKind, channel: ChannelName, settings: object = {}): void {
    const hasDefaults = Object.keys(settings).every((name) => name === 'standsInFor');
    if (!this.#client.may({ kind, access: 'manage', channel }))
      this.#require(kind, hasDefaults ? 'write' : 'manage', channel);
  }

  /** Dead-lettering redirects a queue's messages, so setting or changing it needs Read on the queue. */
  #requireDeadLetters(queue: ChannelName, wanted: DeadLetterSettings | undefined): void {
    if (wanted === undefined) return;
    const current = this.#broker.queueStats(queue)?.settings.deadLetter;
    if (current !== undefined && isSameRedirection(current, wanted)) return;
    this.#require('queue', 'read', queue);
    if ('channel' in wanted.target) this.#require('queue', 'write', wanted.target.channel);
  }

  /** An alias applies to every kind of channel, so it must not bring the client messages of a kind it may not read. */
  #requireNoDiversion(alias: ChannelName, channel: ChannelName): void {
    for (const kind of RESOURCE_KINDS)
      if (this.#client.may({ kind, access: 'read', channel })) this.#require(kind, 'read', alias);
  }

  /** Setting or removing an alias needs every access. */
  #requireEveryAccess(channel: ChannelName): void {
    const kind = this.#broker.logStats(channel) === undefined ? 'queue' : 'log';
    for (const access of ACCESSES) this.#require(kind, access, channel);
  }

  resolve(name: ChannelName): ChannelName {
    return this.#broker.resolve(name);
  }

  baseOf(name: ChannelName): ChannelName {
    return this.#broker.baseOf(name);
  }

  *channelNames(kind: 'queue' | 'log'): Iterable<ChannelName> {
    for (const name of this.#broker.channelNames(kind)) if (this.#client.sees(kind, name)) yield name;
  }

  aliasVersion(): number {
    return this.#broker.aliasVersion();
  }

  aliases(name?: ChannelName): readonly Alias[] {
    const sees = (channel: ChannelName): boolean =>
      this.#client.sees('queue', channel) || this.#client.sees('log', channel);
    return this.#broker.aliases(name).filter(({ channel }) => sees(channel));
  }
}

/** A registry entry that changes together with a channel describes that channel, so it is not named too. */
function noteChanges(client: GatedClient, changes: readonly Change[]): void {
  const hasChannel = changes.some((change) => 'channel' in change);
  for (const change of changes) {
    if ('alias' in change) client.noteChange(change.do, change.alias);
    else if ('channel' in change) client.noteChange(change.do, change.channel);
    else if (!hasChannel) client.noteChange(change.do, `${change.kind} ${change.key}`);
  }
}

function isSameRedirection(a: DeadLetterSettings, b: DeadLetterSettings): boolean {
  return isDeepStrictEqual(
    [a.target, a.maxReceiveCount, a.reasons],
    [b.target, b.maxReceiveCount, b.reasons],
  );
}

/** Locking a group, and reading or setting its state, are part of receiving, so they need read access. */
function requireLockAccess(client: GatedClient, { queue, group }: GroupLock): void {
  client.require('queue', 'read', queue);
  client.require('queue', 'read', group);
}

/** `GroupLocks` as one client may use them. */
function authorizedLocks(locks: GroupLocks, client: GatedClient, waits: AllowedWaits): GroupLocks {
  return {
    async acquire(request) {
      client.require('queue', 'read', request.channel);
      return request.waitMs > 0 ? waits.acquire(request) : locks.acquire(request);
    },
    async renew(lock, lockMs) {
      requireLockAccess(client, lock);
      return locks.renew(lock, lockMs);
    },
    async release(lock) {
      requireLockAccess(client, lock);
      return locks.release(lock);
    },
    async stateOf(lock) {
      requireLockAccess(client, lock);
      return locks.stateOf(lock);
    },
    async list(request) {
      client.require('queue', 'read', request.channel);
      return locks.list(request);
    },
  };
}
