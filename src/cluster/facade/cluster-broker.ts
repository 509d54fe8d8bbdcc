import type { Clock } from '../../base/clock.ts';
import type { BatchLogs } from '../../core/batch-types.ts';
import type { Alias } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Commit, CommitResult, ParkedRequest } from '../../core/commit-types.ts';
import { BrokerError } from '../../core/errors.ts';
import type { LiveTraffic } from '../../core/live/types.ts';
import type * as logs from '../../core/log-types.ts';
import type { OutgoingMessage, Translator } from '../../core/message.ts';
import type { DeletionHolds } from '../../core/ports/deletion-holds.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { DeadLetterRouter } from '../../core/dead-letter-types.ts';
import type { QueueStats, RefreshOptions } from '../../core/queue-stats-types.ts';
import {
  admittedFanOut,
  type AdmitRequest,
  type AdmittedFanOut,
  type SendOptions,
} from '../../core/send-types.ts';
import type * as queues from '../../core/queue-types.ts';
import type { Change, RegistryView } from '../../core/registry/types.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { ChannelKind } from '../catalog/records.ts';
import type { Extensions } from '../partitions/extensions.ts';
import { LateSubscription } from '../partitions/late-readers.ts';
import type { OwnPartition } from '../partitions/own-partition.ts';
import { ownChannelsOf, routedLocks } from '../partitions/routed-locks.ts';
import {
  admit,
  append,
  LOGS,
  LOGS_OR_CREATE,
  QUEUES_OR_CREATE,
  QUEUES,
  repeatable,
  send,
  settle,
} from './batches.ts';
import { clusterBatches } from './cluster-batches.ts';
import { commitInPartition } from './cluster-commits.ts';
import { Counts } from './counts.ts';
import { Dispatcher, type Scope } from './dispatcher.ts';
import { deleteInPhases, dependsOnMessages } from './phased-deletion.ts';
import { BRIEFLY, type Call, type Routes } from './route.ts';
import { ChannelCalls, type ChannelCall, type ChannelCallName } from '../../core/channel-calls.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import { TrackedLocks } from '../partitions/tracked-locks.ts';
import { Holdings } from './holdings.ts';
import { RepeatedRelease } from './repeated-release.ts';
import { ClusterConsumers } from './cluster-consumers.ts';
import type { Coordinator } from '../contract.ts';
import type { AcquiredLock, AcquireRequest, GroupLocks } from '../../core/lock-types.ts';
import { whileStopping } from '../../core/lease-ends.ts';
import type { Log } from '../../base/log.ts';
import { ArrivedCalls } from './arrived-calls.ts';

/** How these calls are routed. Every other call is routed as a repeatable call on a queue. */
const SCOPES: Partial<Record<ChannelCallName, Scope>> = {
  inspect: { ...repeatable(QUEUES), ...BRIEFLY },
  purge: QUEUES,
  readLog: repeatable(LOGS),
  take: QUEUES,
};

/** The partitions that this node serves. */
export interface OwnPartitions {
  get(partition: number): OwnPartition | undefined;
  all(): readonly OwnPartition[];
}

export interface ClusterBrokerParts {
  readonly access: CatalogAccess;
  readonly routes: Routes;
  readonly own: OwnPartitions;
  readonly extensions: Extensions;
  readonly live: LiveTraffic;
  readonly coordinator: Coordinator;
  readonly waitMs: number;
  readonly log: Log;
  readonly clock: Clock;
  /** The clock for the deadlines of messages and locks. */
  readonly messageClock: Clock;
  /** The error for the calls that this node refuses because it is closing. */
  readonly stopError: () => BrokerError;
  /** Returns the placement. This is a function because the placement is constructed after the broker, which it needs. */
  readonly placement: () => { readonly holds: DeletionHolds };
}

/**
 * The broker that every node's connectors use in a cluster with several partitions. It routes each call to the leader
 * of the channel's partition.
 */
export class ClusterBroker extends ChannelCalls implements OwnBroker {
  readonly live: LiveTraffic;
  readonly registry: RegistryView;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;
  readonly arrived: ArrivedCalls;
  readonly holdings: Holdings;
  readonly consumers: ClusterConsumers;
  readonly #parts: ClusterBrokerParts;
  readonly #access: CatalogAccess;
  readonly #catalog: Catalog;
  readonly #dispatcher: Dispatcher;
  readonly #counts: Counts;
  isStopping = false;
  #isDraining = false;

  constructor(parts: ClusterBrokerParts) {
    super();
    this.#parts = parts;
    this.live = parts.live;
    this.#access = parts.access;
    this.#catalog = parts.access.catalog;
    this.#dispatcher = new Dispatcher({
      ...parts,
      withoutLost: (tokens, how) => this.holdings.withoutLost(tokens, how),
    });
    this.arrived = new ArrivedCalls(parts);
    this.batches = clusterBatches(parts.access, this.#dispatcher, this.arrived);
    const locks = routedLocks((queue, call) =>
      this.#at(repeatable(QUEUES), queue, ({ groupLocks }) => call(groupLocks)),
    );
    const tracked = new TrackedLocks(
      { ...locks, acquire: (request) => this.#acquire(request) },
      parts.messageClock,
      // A call may wait for the catalog, and then as long for a leader.
      2 * parts.waitMs,
    );
    this.groupLocks = this.#withArrivals(tracked);
    const shared = { ...parts, catalog: this.#catalog };
    this.holdings = new Holdings({
      ...shared,
      locks: tracked,
      arrived: this.arrived,
      cancelConsumers: (...lost) => this.consumers.cancelIn(...lost),
    });
    this.consumers = new ClusterConsumers({
      ...shared,
      holdings: this.holdings,
      at: (queue, call) => this.#at(QUEUES, queue, call),
      isStopping: () => this.isStopping,
    });
    this.#counts = new Counts({
      ...parts,
      ledPartitionOf: (kind, channel) => this.ledPartitionOf(kind, channel),
    });
    // Requests check that the catalog is current when they arrive. The registry itself does not check, because timers
    // and shutdown code read it at any time and must not fail.
    this.registry = this.#catalog.registry;
    this.#catalog.watchChannels(({ kind, name, was, is }) => {
      if (kind === 'log' && was !== undefined && is?.incarnation !== was.incarnation)
        parts.extensions.fanOuts.delete(name);
    });
  }

  /** Returns a plain object, because the layers above copy its methods. */
  #withArrivals(locks: GroupLocks): GroupLocks {
    const { arrived } = this;
    return {
      acquire: (request) => locks.acquire(request),
      renew: (lock, lockMs) => arrived.run(lock.queue, () => locks.renew(lock, lockMs)),
      release: (lock) => arrived.run(lock.queue, () => locks.release(lock)),
      stateOf: (lock) => arrived.run(lock.queue, () => locks.stateOf(lock)),
      list: (request) => locks.list(request),
    };
  }

  /**
   * From now on, refuses changes of definitions. Messages that this node's clients release are requeued without counting the
   * delivery.
   */
  beginStop(): void {
    this.isStopping = true;
  }

  /** Like `beginStop`, and also refuses new messages. */
  drain(): void {
    this.beginStop();
    this.#isDraining = true;
  }

  /**
   * Returns the channel's partition if this node leads it and has already created the channel that the catalog
   * describes.
   */
  ledPartitionOf(kind: ChannelKind, channel: ChannelName): OwnPartition | undefined {
    const record = this.#catalog.find(kind, channel);
    const own = record === undefined ? undefined : this.#parts.own.get(record.partition);
    if (own === undefined || own.number === CONTROLLER) return own;
    return own.has(kind, kind === 'queue' ? this.baseOf(channel) : this.resolve(channel)) ? own : undefined;
  }

  // Queues ---------------------------------------------------------------------------------------------------

  send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly queues.SendOutcome[]> {
    if (this.#isDraining) return Promise.reject(this.#parts.stopError());
    const { acks, allOrNothing } = options;
    if (acks === undefined) return this.#access.pass(() => send(this.#dispatcher, messages, options));
    const sent = this.arrived.runIn({ kind: 'queue', of: acks }, () =>
      this.#access.pass(() => send(this.#dispatcher, messages, options)),
    );
    return this.holdings.ending(sent, (all) =>
      allOrNothing !== true || all.every(({ ok }) => ok) ? acks : [],
    );
  }

  async admit(request: AdmitRequest): Promise<AdmittedFanOut> {
    if (this.#isDraining) throw this.#parts.stopError();
    await this.#access.pass(() => admit(this.#dispatcher, request));
    return admittedFanOut(request);
  }

  /** Returns the alarms of the controller partition, because the callers keep their channels there. */
  resourceAlarms(): readonly queues.ResourceAlarm[] {
    return this.#parts.own.get(CONTROLLER)?.broker.resourceAlarms() ?? [];
  }

  resourceAlarm(): string | undefined {
    return this.#parts.own.get(CONTROLLER)?.broker.resourceAlarm();
  }

  memoryRefusal(messages: readonly OutgoingMessage[]): string | undefined {
    return this.#parts.own.get(CONTROLLER)?.broker.memoryRefusal(messages);
  }

  async receive({ createMissing, ...request }: queues.ReceiveRequest): Promise<readonly queues.Delivery[]> {
    const { channel, signal, lock } = request;
    const scope = { ...repeatable(createMissing === true ? QUEUES_OR_CREATE : QUEUES), signal };
    const leftMs = this.#countDown(request.waitMs);
    const call: Call<readonly queues.Delivery[] | undefined> = async (partition, leader) => {
      const deliveries = await partition.receive({ ...request, waitMs: leftMs() });
      if (request.isIntermediary === true && lock === undefined) this.holdings.noteReissued(deliveries);
      else this.holdings.received(deliveries, leader !== undefined, lock);
      return deliveries;
    };
    return (await this.#at(scope, channel, call)) ?? [];
  }

  /**
   * Acquires a group lock. A leader that hands over its partition ends the wait for a free group early, so the rest of the
   * wait continues at the next leader.
   */
  async #acquire(request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const { channel, group, signal } = request;
    const leftMs = this.#countDown(group === undefined ? request.waitMs : 0);
    for (;;) {
      const lock = await this.#at({ ...repeatable(QUEUES), signal }, channel, ({ groupLocks }) =>
        groupLocks.acquire({ ...request, waitMs: leftMs() }),
      );
      if (lock !== undefined || leftMs() === 0 || signal?.aborted === true || this.isStopping) return lock;
    }
  }

  #countDown(waitMs: number): () => number {
    const { messageClock } = this.#parts;
    const endsAt = messageClock.now() + waitMs;
    return () => Math.min(waitMs, Math.max(0, endsAt - messageClock.now()));
  }

  consume(request: queues.ConsumeRequest): queues.Consumer {
    const { channel } = request;
    const record = this.#catalog.find('queue', channel);
    if (record === undefined) throw new BrokerError('not-found', `Queue '${channel}' does not exist`);
    const controller = record.partition === CONTROLLER ? this.#parts.own.get(CONTROLLER) : undefined;
    if (controller?.isTakingOver === false && request.selectorSource === undefined) {
      // Run the calls that wait for the catalog before adding the consumer. They may requeue messages, which the new
      // consumer must get first.
      this.#access.releaseIfCurrent();
      const onDeliveries: typeof request.onDeliveries = (deliveries, entry) => {
        this.holdings.noteReissued(deliveries);
        request.onDeliveries(deliveries, entry);
      };
      const whenReturned = (): Promise<void> => this.consumers.whenReturned(channel);
      return controller.broker.consume({ ...request, onDeliveries, whenReturned });
    }
    return this.consumers.consume(request, record);
  }

  settle(asked: queues.SettleRequest): Promise<queues.SettleResult> {
    const { settlement } = asked;
    const request =
      this.isStopping && settlement.kind === 'nack'
        ? { ...asked, settlement: whileStopping(settlement, 'cluster') }
        : asked;
    // Wait for the catalog without a time limit, except for an extension. The caller may be gone and cannot retry, and a
    // lease without a deadline would then never end.
    const waitMs = request.settlement.kind === 'extend' ? undefined : Infinity;
    const release = RepeatedRelease.of(request);
    const answer = this.arrived.runIn({ kind: 'queue', of: request.tokens }, () =>
      this.#access.pass(() => settle(this.#dispatcher, request, release?.onSend), { waitMs }),
    );
    const result = this.holdings.settling(request, answer);
    return release === undefined ? result : result.then(release.correct);
  }

  async commit(commit: Commit): Promise<CommitResult> {
    if (this.#isDraining && (commit.sends?.length ?? 0) > 0) throw this.#parts.stopError();
    const answer = this.arrived.runIn({ kind: 'queue', of: ownChannelsOf(commit) }, () =>
      this.#access.pass(() => commitInPartition(this.#dispatcher, this.#catalog, commit)),
    );
    return this.holdings.ending(answer, () => commit.settlements?.map(({ token }) => token) ?? []);
  }

  protected route({ name, args, channel, runOn }: ChannelCall): Promise<unknown> {
    return this.#at(SCOPES[name] ?? repeatable(QUEUES), channel, async (partition, leader) => {
      const result = await runOn(partition);
      if (name === 'receiveParked')
        this.holdings.received(
          result as queues.Delivery[],
          leader !== undefined,
          (args[0] as ParkedRequest).lock,
        );
      return result;
    });
  }

  remembers(channel: ChannelName, dedupId: string): boolean {
    return this.#localBrokerOf('queue', channel).remembers(channel, dedupId);
  }

  holds(token: queues.LeaseToken): boolean {
    return this.#localBrokerOf('queue', token.channel).holds(token);
  }

  pendingDeadLetters(channel: ChannelName): Promise<void> | undefined {
    const own = this.ledPartitionOf('queue', channel) ?? this.ledPartitionOf('log', channel);
    return own === undefined
      ? this.refresh([channel])?.catch(() => undefined)
      : own.broker.pendingDeadLetters(channel);
  }

  refresh(channels: readonly ChannelName[], options?: RefreshOptions): Promise<void> | undefined {
    return this.#counts.refresh(channels, options);
  }

  queueStats(channel: ChannelName, withActivity?: boolean): QueueStats | undefined {
    return this.#counts.queueStats(channel, withActivity);
  }

  queues(prefix: string): readonly ChannelName[] {
    return this.#catalog.names('queue', prefix);
  }

  // Logs -----------------------------------------------------------------------------------------------------

  append(
    events: readonly OutgoingMessage[],
    options?: { readonly createMissing?: boolean },
  ): Promise<readonly logs.AppendResult[]> {
    if (this.#isDraining) return Promise.reject(this.#parts.stopError());
    return this.#access.pass(() => append(this.#dispatcher, events, options?.createMissing === true));
  }

  appendPacked(events: logs.PackedEvents): Promise<unknown> {
    return this.append(events.unpack());
  }

  subscribe({ createMissing = false, ...request }: logs.SubscribeRequest): logs.LogSubscription {
    const { channel } = request;
    const own = this.ledPartitionOf('log', channel);
    if (own !== undefined) return own.subscribe(request);
    if (!createMissing && this.#catalog.find('log', channel) === undefined)
      throw new BrokerError('not-found', `Log '${channel}' does not exist`);
    return new LateSubscription((begin) =>
      this.#at(createMissing ? LOGS_OR_CREATE : LOGS, channel, async (partition) =>
        begin(() => partition.subscribe(request)),
      ),
    );
  }

  sequenceAt(channel: ChannelName, time: number): number | Promise<number> {
    return this.#localBrokerOf('log', channel).sequenceAt(channel, time);
  }

  logStats(channel: ChannelName): logs.LogStats | undefined {
    return this.#counts.logStats(channel);
  }

  logs(prefix: string): readonly ChannelName[] {
    return this.#catalog.names('log', prefix);
  }

  setFanOut(channel: ChannelName, targets: readonly logs.FanOutTarget[]): void {
    const real = this.resolve(channel);
    const record = this.#catalog.channels.log.get(real);
    if (record === undefined) throw new BrokerError('not-found', `Log '${channel}' does not exist`);
    this.#parts.extensions.fanOuts.set(real, targets);
    this.#parts.own.get(record.partition)?.setFanOut(real);
  }

  copiesLeft(queue: ChannelName, log: ChannelName): logs.CopiesLeft | Promise<logs.CopiesLeft> {
    return this.#localBrokerOf('queue', queue).copiesLeft(queue, log);
  }

  trimConsumed(log: ChannelName, time: number): void {
    this.#localBrokerOf('log', log).trimConsumed(log, time);
  }

  async rewind(request: logs.RewindRequest): Promise<logs.RewindResult> {
    return this.#localBrokerOf('queue', request.queue).rewind(request);
  }

  // Registry and names ---------------------------------------------------------------------------------------

  change(changes: readonly Change[]): Promise<readonly number[]> {
    if (this.isStopping) return Promise.reject(this.#parts.stopError());
    const { holds } = this.#parts.placement();
    if (!changes.some(dependsOnMessages)) return this.#access.change(changes);
    return deleteInPhases({ access: this.#access, broker: this, holds }, changes);
  }

  resolve(name: ChannelName): ChannelName {
    return this.#catalog.resolve(name);
  }

  baseOf(name: ChannelName): ChannelName {
    const real = this.#catalog.resolve(name);
    return this.#catalog.baseOf(real) ?? real;
  }

  channelNames(kind: 'queue' | 'log'): Iterable<ChannelName> {
    return this.#catalog.channels[kind].keys();
  }

  aliasVersion(): number {
    return this.#catalog.aliases.version;
  }

  aliases(name?: ChannelName): readonly Alias[] {
    return this.#catalog.aliases.list(name);
  }

  // Registrations by connectors -------------------------------------------------------------------------------

  registerTranslator(protocol: string, translator: Translator): void {
    this.#parts.extensions.translators.set(protocol, translator);
    for (const { broker } of this.#parts.own.all()) broker.registerTranslator(protocol, translator);
  }

  registerRouter(scheme: string, router: DeadLetterRouter): void {
    this.#parts.extensions.routers.set(scheme, router);
    for (const { broker } of this.#parts.own.all()) broker.registerRouter(scheme, router);
  }

  registerSelectors(compile: (source: string) => queues.MessageSelector): void {
    this.#parts.extensions.compileSelector = compile;
  }

  #at<T>(scope: Scope, channel: ChannelName, call: Call<T>): Promise<T> {
    return this.#access.pass(() => this.#dispatcher.one(scope, channel, call), scope);
  }

  /**
   * Returns the local broker for a call that only the channel's leader can answer. For a channel that does not exist,
   * any local partition gives the same answer.
   */
  #localBrokerOf(kind: ChannelKind, channel: ChannelName): OwnBroker {
    const exists = this.#catalog.find(kind, channel) !== undefined;
    const own = exists ? this.ledPartitionOf(kind, channel) : this.#parts.own.all()[0];
    if (own === undefined)
      throw new BrokerError('unavailable', `This node does not lead the partition of channel '${channel}'`);
    return own.broker;
  }
}
