import type { BatchLogs } from './batch-types.ts';
import type { Alias } from './broker-api.ts';
import type { BrokerLife } from './broker-life.ts';
import type { BrokerStats, OpenBroker } from './broker-types.ts';
import type { BrowsePage, BrowseRequest, TakeOutcome, TakeRequest } from './browse-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { Commit, CommitResult, ParkedRequest } from './commit-types.ts';
import type { CoreContext } from './core-context.ts';
import { BrokerError } from './errors.ts';
import type { QueueGroups } from './group-types.ts';
import type { LiveTraffic } from './live/types.ts';
import type { GroupLocks } from './lock-types.ts';
import type { LogService } from './log/log-service.ts';
import {
  type AppendOptions,
  type AppendResult,
  type CopiesLeft,
  type FanOutTarget,
  type LogEvent,
  type LogReadRequest,
  type LogStats,
  type LogSubscription,
  type RewindRequest,
  type RewindResult,
  type SubscribeRequest,
  type SubscriberLag,
  type PackedEvents,
} from './log-types.ts';
import type { OutgoingMessage, Translator } from './message.ts';
import type { OutboxRouter } from './outbox/outbox-router.ts';
import { notLeader, UNCONTESTED } from './ports/leadership.ts';
import { admitFanOut } from './queue/enqueue/fan-out-admission.ts';
import { formOfSend } from './queue/enqueue/forms.ts';
import type { QueueService } from './queue/queue-service.ts';
import type { DeadLetterRouter } from './dead-letter-types.ts';
import type { QueueStats, RefreshOptions } from './queue-stats-types.ts';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  LeaseToken,
  PeekedMessage,
  PeekOptions,
  PurgeResult,
  PurgeScope,
  ReceiveRequest,
  SendOutcome,
  SettleRequest,
  SettleResult,
  ResourceAlarm,
} from './queue-types.ts';
import { admittedFanOut, type AdmitRequest, type AdmittedFanOut, type SendOptions } from './send-types.ts';
import { OwnedRegistry } from './registry/owned-registry.ts';
import type { Change, RegistryEntry, RegistryView } from './registry/types.ts';
import type { Faults } from './faults/faults.ts';
import type { Snapshot } from './recovery/snapshot.ts';
import type { Inspection, InspectRequest } from './waiting-types.ts';
import { inspectGroups } from './queue/inspect/groups.ts';
import { inspect } from './queue/inspect/inspector.ts';
import { LiveQueueGroups } from './queue/inspect/queue-groups.ts';
import { LiveQueueSample } from './queue/inspect/sample.ts';
import { checkInvariants } from './queue/invariants.ts';
import type { QueueSample, SubscriberSample } from './progress-types.ts';
import type { NodeLeases } from './reclaim-types.ts';
import { whileStopping } from './lease-ends.ts';

/**
 * The broker of one partition that this process leads. Every method that changes something, or whose answer a client acts on, first
 * checks the leadership. A leader that was paused beyond its node lease must not confirm what its successor does not know.
 */
export class LocalBroker implements OpenBroker {
  readonly registry: RegistryView;
  readonly live: LiveTraffic;
  readonly batches: BatchLogs;
  readonly groupLocks: GroupLocks;
  readonly nodeLeases: NodeLeases;
  readonly calls: OpenBroker['calls'];
  readonly #life: BrokerLife;
  // These fields repeat parts of `#life`, to save a lookup on the path of every message.
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #logs: LogService;
  readonly #outboxPort: OutboxRouter | undefined;

  /** `life` has recovered, unless the broker serves only as a `ReplayedState`. */
  constructor(life: BrokerLife) {
    this.registry = new OwnedRegistry(life.registry, life.core.leadership);
    this.live = life.live;
    this.batches = life.logs.batches;
    this.nodeLeases = life.queues.heldLeases;
    this.calls = life.core.calls;
    this.#life = life;
    this.#core = life.core;
    this.#queues = life.queues;
    this.#logs = life.logs;
    this.#outboxPort = life.outboxPort;
    const { locks, commits } = life.queues;
    this.groupLocks = {
      acquire: (request) => this.#asLeader(() => locks.acquire(request)),
      renew: (lock, lockMs) => this.#asLeader(() => locks.renew(lock, lockMs)),
      release: (lock) => this.#asLeader(() => locks.release(lock)),
      stateOf: (lock) => this.#asLeader(() => commits.stateOf(lock)),
      list: (request) => this.#asLeader(() => locks.list(request)),
    };
  }

  async #asLeader<T>(call: () => T | Promise<T>): Promise<T> {
    if (!this.#core.leadership.held) throw notLeader();
    return call();
  }

  send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly SendOutcome[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return (this.#outboxPort ?? this.#queues).send(messages, options, formOfSend(options));
  }

  async admit(request: AdmitRequest): Promise<AdmittedFanOut> {
    if (!this.#core.leadership.held) throw notLeader();
    const { admission, channels } = this.#queues;
    admitFanOut(
      { admission, channels, subscribersOf: (log) => this.#logs.find(log)?.targets ?? [] },
      request,
    );
    return admittedFanOut(request);
  }

  resourceAlarms(): readonly ResourceAlarm[] {
    return this.#queues.admission.resourceAlarms();
  }

  resourceAlarm(): string | undefined {
    return this.#queues.admission.resourceAlarm();
  }

  memoryRefusal(messages: readonly OutgoingMessage[]): string | undefined {
    return this.#queues.admission.durableRefusal(messages);
  }

  remembers(channel: ChannelName, dedupId: string): boolean {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#queues.remembers(channel, dedupId);
  }

  receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#queues.receive(request);
  }

  consume(request: ConsumeRequest): Consumer {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#queues.consume(request);
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    if (!this.#core.leadership.held) return this.#queues.refuseToSettle(request);
    if (this.#outboxPort !== undefined) return this.#outboxPort.settle(request);
    const { settlement } = request;
    if (settlement.kind !== 'nack' || !this.#queues.admission.stopping) return this.#queues.settle(request);
    const broker = this.#core.leadership === UNCONTESTED ? 'single node' : 'cluster';
    return this.#queues.settle({ ...request, settlement: whileStopping(settlement, broker) });
  }

  commit(commit: Commit): Promise<CommitResult> {
    return this.#asLeader(() => (this.#outboxPort ?? this.#queues.commits).commit(commit));
  }

  receiveParked(request: ParkedRequest): Promise<readonly Delivery[]> {
    return this.#asLeader(() => this.#queues.chosen.receiveParked(request));
  }

  holds(token: LeaseToken): boolean {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#queues.holds(token);
  }

  peek(channel: ChannelName, max: number, options?: PeekOptions): Promise<readonly PeekedMessage[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#queues.peek(channel, max, options);
  }

  browse(request: BrowseRequest): Promise<BrowsePage> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#queues.browser.browse(request);
  }

  async inspect(request: InspectRequest): Promise<Inspection> {
    if (!this.#core.leadership.held) throw notLeader();
    const { groupedQueue } = this.#queues.channels.forConsumer(request.channel, false);
    this.#queues.dispatcher.sorterOf(groupedQueue)?.sort();
    const found = inspect(this.#core, groupedQueue, request);
    if (request.withGroups !== true) return found;
    return { ...found, groups: await inspectGroups(this.#core, groupedQueue) };
  }

  take(request: TakeRequest): Promise<readonly TakeOutcome[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return (this.#outboxPort ?? this.#queues.browser).take(request);
  }

  purge(channel: ChannelName, scope: PurgeScope): Promise<PurgeResult> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#queues.purge(channel, scope);
  }

  pendingDeadLetters(channel: ChannelName): Promise<void> | undefined {
    return this.#queues.deadLettersInto(channel);
  }

  refresh(channels: readonly ChannelName[], options?: RefreshOptions): Promise<void> | undefined {
    return options?.skipsWrites === true ? undefined : this.#queues.pendingCounts(channels);
  }

  queueStats(channel: ChannelName, withActivity?: boolean): QueueStats | undefined {
    return this.#queues.stats(channel, withActivity);
  }

  queues(prefix: string): readonly ChannelName[] {
    return this.#queues.names(prefix);
  }

  append(events: readonly OutgoingMessage[], options: AppendOptions = {}): Promise<readonly AppendResult[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return (this.#outboxPort ?? this.#logs).append(events, options);
  }

  appendPacked(events: PackedEvents): Promise<unknown> {
    const isDirect = this.#core.leadership.held && this.#outboxPort === undefined;
    return isDirect ? this.#logs.appendPacked(events) : this.append(events.unpack());
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#logs.subscribe(request);
  }

  readLog(request: LogReadRequest): Promise<readonly LogEvent[]> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#logs.readLog(request);
  }

  sequenceAt(channel: ChannelName, time: number): number | Promise<number> {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#logs.sequenceAt(channel, time);
  }

  logStats(channel: ChannelName): LogStats | undefined {
    return this.#logs.stats(channel);
  }

  logs(prefix: string): readonly ChannelName[] {
    return this.#logs.names(prefix);
  }

  setFanOut(channel: ChannelName, targets: readonly FanOutTarget[]): void {
    this.#logs.setFanOut(channel, targets);
  }

  copiesLeft(queue: ChannelName, log: ChannelName): CopiesLeft | Promise<CopiesLeft> {
    if (!this.#core.leadership.held) throw notLeader();
    return this.#logs.rewinds.copiesLeft(queue, log);
  }

  trimConsumed(log: ChannelName, time: number): void {
    if (!this.#core.leadership.held) throw notLeader();
    this.#logs.trimConsumed(log, time);
  }

  rewind(request: RewindRequest): Promise<RewindResult> {
    if (!this.#core.leadership.held) return Promise.reject(notLeader());
    return this.#logs.rewinds.rewind(request);
  }

  async change(changes: readonly Change[]): Promise<readonly number[]> {
    if (!this.#core.leadership.held) throw notLeader();
    const done = await this.#life.change(changes);
    this.#queues.dispatcher.serveDirty();
    return done;
  }

  resolve(name: ChannelName): ChannelName {
    return this.#queues.channels.resolve(name);
  }

  baseOf(name: ChannelName): ChannelName {
    const real = this.#queues.channels.resolve(name);
    return this.#core.queues.directory.groupedQueueOf(real)?.base.name ?? real;
  }

  channelNames(kind: 'queue' | 'log'): Iterable<ChannelName> {
    return (kind === 'queue' ? this.#queues : this.#logs).unsortedNames();
  }

  aliasVersion(): number {
    return this.#queues.channels.aliases.version;
  }

  aliases(name?: ChannelName): readonly Alias[] {
    return this.#queues.channels.aliases.list(name);
  }

  registerTranslator(protocol: string, translator: Translator): void {
    this.#core.translators.set(protocol, translator);
  }

  registerRouter(scheme: string, router: DeadLetterRouter): void {
    this.#core.routers.set(scheme, router);
  }

  records(): Iterable<RegistryEntry> {
    return this.#life.registry.all();
  }

  idOf(kind: 'queue' | 'log', name: ChannelName): number | undefined {
    return (kind === 'queue' ? this.#core.queues : this.#logs).byName.get(name)?.id;
  }

  stats(): BrokerStats {
    return this.#life.stats();
  }

  get memoryBytes(): number {
    return this.#queues.admission.memoryBytes;
  }

  get outboxMessages(): number {
    return this.#outboxPort?.outboxMessages ?? 0;
  }

  acceptOutboxMessages(outboxMessages: Uint8Array): Promise<void> {
    return (
      this.#outboxPort?.accept(outboxMessages) ??
      Promise.reject(
        new BrokerError('precondition', 'Cannot accept outbox messages: this broker has no peer partitions'),
      )
    );
  }

  outboxesDelivered(): Promise<void> | undefined {
    return this.#outboxPort?.delivered();
  }

  hasOutboxMessageFor(channel: ChannelName): Promise<boolean> {
    return this.#outboxPort?.hasMessageFor(channel) ?? Promise.resolve(false);
  }

  checkInvariants(): void {
    for (const queue of this.#core.queues.byId.values())
      if (!queue.isGroup) checkInvariants(queue.groupedQueue, this.#core);
  }

  sampleQueue(name: ChannelName): QueueSample | undefined {
    const queue = this.#core.leadership.held ? this.#core.queues.byName.get(name) : undefined;
    return queue && new LiveQueueSample(this.#core, queue.groupedQueue);
  }

  sampleSubscribers(log: ChannelName): readonly SubscriberSample[] {
    const found = this.#core.leadership.held ? this.#logs.byName.get(log) : undefined;
    return [...(found?.subscriptions ?? [])].flatMap(({ sample }) => sample ?? []);
  }

  groupsOf(name: ChannelName): QueueGroups | undefined {
    const queue = this.#core.leadership.held ? this.#core.queues.byName.get(name)?.groupedQueue : undefined;
    return (
      queue &&
      new LiveQueueGroups(this.#core, queue, () => void this.#queues.dispatcher.sorterOf(queue)?.sort())
    );
  }

  subscriberLags(log: ChannelName): readonly SubscriberLag[] {
    return [...(this.#logs.find(log)?.subscriptions ?? [])].flatMap(({ lag }) => lag ?? []);
  }

  empty(): Promise<void> {
    return this.#life.empty();
  }

  flush(): Promise<void> {
    return this.#life.flush();
  }

  endWaits(): void {
    this.#life.endWaits();
  }

  beginStop(): void {
    this.#life.beginStop();
  }

  drain(): void {
    this.#life.drain();
  }

  async loadFaults(): Promise<Faults> {
    const loaded = await import('./faults/faults.ts');
    return new loaded.Faults(this.#core, this.#queues, (query) => this.#life.live.findSubscribers(query));
  }

  checkpoint(): Promise<void> {
    return this.#life.checkpoint();
  }

  snapshot(): Snapshot {
    return this.#life.snapshot();
  }

  rest(): Promise<void> {
    return this.#life.rest();
  }

  close(): Promise<void> {
    return this.#life.close();
  }
}
