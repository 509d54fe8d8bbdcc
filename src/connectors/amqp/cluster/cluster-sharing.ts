import { percentEncode } from '../../../base/percent.js';
import type { PublishGrant } from '../../../core/access/grants.js';
import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { ON_CONTROLLER, type RoutingTarget } from '../../../core/ports/placement.js';
import { STORE_FEATURE_KIND } from '../../../core/ports/store-features.js';
import type { Change } from '../../../core/registry/types.js';
import { decodeSelector } from '../amqp10/links/queue-selector.js';
import { spreadsVhost } from '../config.js';
import type { Api } from '../management/api.js';
import {
  type SendingClient,
  type Sharing,
  MEMBERSHIP,
  type LoginResult,
  type RegistryChange,
  type DeletionConditions,
  type PartitionedSender,
} from '../topology/sharing.js';
import { planOf, type ShovelPlan } from '../shovels/plan.js';
import type { ShovelRecord } from '../model/shovels.js';
import { bindingOfRecord, bindingRecord, type BindingRecord, queueChange } from '../topology/records.js';
import type { Binding, Queue, QueueDefinition } from '../model/types.js';
import { Vhost } from '../topology/vhost.js';
import { ReplyError } from '../wire/reply.js';
import { ClusterStats } from './stats.js';
import { SendQueues } from './send-queues.js';
import { CLUSTER_LIMITS } from './limits.js';
import { ClusterLocks } from './locks.js';
import { isFailover, Nodes, type Call, type NodesParts } from './nodes.js';
import { QueueDeletions } from './queue-deletions.js';
import { QueueUses } from './queue-uses.js';
import { RemoteReplies } from './remote-replies.js';
import { Reports } from './reports.js';
import { Membership } from './membership.js';
import { Transactions } from './transactions.js';
import { CONSUMED, consumedKey, TRANSIENT_VHOSTS, vhostChange } from '../topology/transient.js';
import { followSharedVhosts } from './vhosts.js';
import { recount } from '../channel/remote-queue.js';
import { queueLock } from '../topology/lock-names.js';
import type { LeaseToken, MessageSelector } from '../../../core/queue-types.js';
import type { Wants, Suffice, ListedClient } from '../model/clients.js';

/**
 * Joins the AMQP connectors of a cluster's nodes. Only a node with several partitions loads it. Until the cluster is finalized, only the
 * controller's leader serves clients, and most methods do what they do on a single node. See docs/adr/0086.
 */
export class ClusterSharing implements Sharing {
  readonly node: string;
  readonly locks: ClusterLocks;
  readonly replies: RemoteReplies;
  readonly reports: Reports;
  readonly commits: Transactions;
  readonly #local: Sharing;
  readonly #uses: QueueUses;
  readonly #deletions: QueueDeletions;
  readonly #stats: ClusterStats;
  readonly #context: NodesParts['context'];
  readonly #nodes: Nodes;
  readonly #membership: Membership;
  readonly #bound: Call<BindingRecord, unknown>;
  readonly #reviewDelays: Call<readonly [vhost: string, isDeleted: boolean], unknown>;
  readonly #plans = new WeakMap<ShovelRecord, ShovelPlan>();
  #isLeading = false;

  constructor(parts: NodesParts, loadApi: () => Promise<Api>) {
    const nodes = new Nodes(parts);
    const { clock, limits, topology } = parts.context;
    this.#context = parts.context;
    this.#nodes = nodes;
    this.#local = topology.sharing;
    this.node = nodes.self;
    this.locks = new ClusterLocks(nodes);
    this.#uses = new QueueUses(nodes, this.locks);
    this.#deletions = new QueueDeletions(nodes, this.#uses);
    this.reports = new Reports(nodes);
    this.#stats = new ClusterStats(nodes, loadApi);
    this.commits = new Transactions(nodes);
    this.#membership = new Membership(nodes, this.locks, this.#uses, this.#deletions);
    this.#bound = nodes.define('bound', (record: BindingRecord) =>
      topology.onBound?.(topology.vhosts.recorded(record.vhost), bindingOfRecord(record)),
    );
    this.#reviewDelays = nodes.define('delays', ([name, isDeleted]: readonly [string, boolean]) =>
      topology.delays?.review(topology.vhosts.known(name) ?? new Vhost(name), isDeleted),
    );
    this.replies = new RemoteReplies(nodes);
    limits.onChanged = () => this.reports.sendSoon();
    parts.peers.registerSelectors((source) => decodeSelector(source, clock));
  }

  get isShared(): boolean {
    return this.#nodes.isShared;
  }

  get hasTopology(): boolean {
    return this.isShared || this.#nodes.placement.owns(ON_CONTROLLER);
  }

  get servesHere(): boolean {
    return this.#membership.isListed && !this.#isBridged;
  }

  /** With the MQTT bridge, routing depends on MQTT's subscriptions, which only the controller's leader knows. */
  get #isBridged(): boolean {
    return this.#context.topology.bridgeQueue !== undefined;
  }

  restore(): undefined {
    // Stored queues are updated by the controller's leader, in `prepareToLead`.
  }

  start(): undefined {
    const { broker, connections, shovels } = this.#context;
    const nodes = this.#nodes;
    let wasListed = this.#membership.isListed;
    const onMembership = (): void => {
      // A node that is no longer listed loses its exclusive queues, so its clients must reconnect.
      if (wasListed && !this.#membership.isListed)
        for (const connection of connections.values())
          connection.closeConnection(
            new ReplyError(320, 'this node was cut off from its cluster'),
            undefined,
          );
      wasListed = this.#membership.isListed;
    };
    followSharedVhosts(nodes);
    shovels.start();
    nodes.onStop(
      broker.registry.watch(MEMBERSHIP.kind, onMembership),
      broker.registry.watch(STORE_FEATURE_KIND, () => queueMicrotask(() => void this.#membership.update())),
      nodes.peers.watchMembers(() => void this.#membership.update()),
    );
    nodes.inBackground(() => this.#keepChecking());
  }

  async #keepChecking(): Promise<void> {
    while (!this.#nodes.isStopped) {
      void this.#membership.update();
      this.#context.shovels.reviewAll();
      this.reports.send();
      await this.#nodes.pause(CLUSTER_LIMITS.tickMs);
    }
  }

  async takeOver(): Promise<void> {
    if (!this.#isLeading) await this.#membership.takeOver();
  }

  prepareToLead(): Promise<unknown> {
    const { topology } = this.#context;
    return Promise.all([topology.completeStrategies(), topology.completeStreams()]);
  }

  async lead(): Promise<void> {
    this.#context.topology.lead();
    await this.#membership.lead();
    this.#isLeading = true;
    this.#context.shovels.reviewAll();
  }

  stop(): void {
    this.#membership.leave();
    this.#nodes.stop();
  }

  catchUp(): Promise<void> | undefined {
    const { placement } = this.#nodes;
    if (!this.isShared || placement.current() === undefined) return undefined;
    return this.#nodes.retryOnFailover(async () => placement.current());
  }

  /** Checks a login by the current users, and then counts the other nodes' connections if a limit needs them. */
  login(check: () => LoginResult): LoginResult {
    const { limits } = this.#context;
    const checked = this.catchUp()?.then(check) ?? check();
    if (!this.isShared || limits.isEmpty) return checked;
    return Promise.resolve(checked).then(async (identity) => {
      const isConnection = identity !== undefined && identity.origin?.protocol !== 'amqp-management';
      if (isConnection && limits.limitsConnections(identity.user)) await this.reports.refresh();
      return identity;
    });
  }

  spreads(vhost: string): boolean {
    return this.isShared && !this.#isBridged && spreadsVhost(this.#context.config, vhost);
  }

  stores(durable: boolean): boolean {
    return durable || this.isShared;
  }

  /** The cluster's locks end with the controller's leader, and two connections must never both own an exclusive queue. */
  queueChange(vhost: Vhost, queue: QueueDefinition): RegistryChange {
    return { ...queueChange(vhost.name, queue, this.node), expected: 0 };
  }

  announce(vhost: Vhost, changes: () => readonly Change[]): Promise<unknown> | undefined {
    if (!this.isShared) return this.#local.announce(vhost, changes);
    const broker = ownBrokerOf(this.#context);
    return this.#nodes.retryOnFailover(() =>
      this.locks.run({ exclusive: [`v ${vhost.name}`] }, async () => {
        if (broker.registry.get(TRANSIENT_VHOSTS, percentEncode(vhost.name)) === undefined)
          await broker.change([vhostChange(vhost), ...changes()]);
      }),
    );
  }

  async shareTracing(vhost: Vhost): Promise<void> {
    if (this.isShared) await ownBrokerOf(this.#context).change([vhostChange(vhost)]);
  }

  forget(vhost: Vhost, { name }: Queue): readonly Change[] {
    const entries = this.#context.broker.registry.scan(CONSUMED, '', consumedKey(vhost.name, name));
    return Array.from(entries, ({ kind, key }) => ({ do: 'remove', kind, key }));
  }

  untilRoutesSubscribe(vhost: Vhost, exchange: string): Promise<void> | undefined {
    const { clock, topology } = this.#context;
    return this.isShared
      ? topology.internalSubscriptions?.untilSubscribed(vhost, exchange, clock)
      : undefined;
  }

  lastUse(queue: Queue): number | Promise<number> {
    const vhost = this.isShared ? this.#context.topology.vhosts.of(queue) : undefined;
    return vhost === undefined ? this.#local.lastUse(queue) : this.#uses.lastUse(vhost, queue);
  }

  noteConsumer(vhost: Vhost, queue: Queue): void {
    this.#uses.noteConsumer(vhost, queue);
  }

  select(selectorSource: string, compile: () => MessageSelector): ReturnType<Sharing['select']> {
    return this.isShared ? { selectorSource } : this.#local.select(selectorSource, compile);
  }

  beforeDeclare(vhost: Vhost, queue: Queue): Promise<void> | undefined {
    return this.isShared ? this.#uses.beforeDeclare(vhost, queue) : undefined;
  }

  afterCancel(queues: readonly Queue[]): Promise<void> | undefined {
    return this.isShared && queues.length > 0 ? this.#recount(queues) : undefined;
  }

  #recount(queues: readonly Queue[]): Promise<void> | undefined {
    const channels = queues.map(({ channel }) => channel);
    return recount(this.#context.broker, channels);
  }

  beforeCancelNotice(vhost: Vhost, { name }: Queue): Promise<void> | undefined {
    return this.#context.topology.settles(queueLock(vhost, name));
  }

  deleteQueue(vhost: Vhost, queue: Queue, conditions: DeletionConditions): Promise<void> {
    return this.isShared && (conditions.ifUnused || conditions.ifEmpty)
      ? this.#deletions.deleteIf(vhost, queue, conditions)
      : this.#local.deleteQueue(vhost, queue, conditions);
  }

  deleteUnused(vhost: Vhost, names: readonly string[], where: (queue: Queue) => boolean): Promise<void> {
    return this.#deletions.deleteUnused(vhost, names, where);
  }

  expire(vhost: Vhost, queue: Queue): Promise<void> {
    if (!this.isShared) return this.#local.expire(vhost, queue);
    return this.#deletions.expire(vhost, queue).finally(() => this.#context.topology.watchIdleTime(queue));
  }

  holdEnded(lock: string): Promise<void> | undefined {
    const nodes = this.#nodes;
    const ended = nodes.isStopped ? undefined : nodes.peers.holds.ended(lock);
    // A hold lasts while the controller has no leader, which must not keep a closed channel or a stopping node waiting.
    return ended && Promise.race([ended, nodes.pause(CLUSTER_LIMITS.tickMs)]);
  }

  bound(vhost: Vhost, binding: Binding): Promise<void> {
    return this.#bound.controller(bindingRecord(vhost.name, binding));
  }

  reviewDelays(vhost: Vhost, isDeleted: boolean): Promise<void> | undefined {
    if (!this.isShared) return undefined;
    return this.#nodes.retryOnFailover(() => this.#reviewDelays.controller([vhost.name, isDeleted]));
  }

  mayBeOvertaken<T>(work: Promise<T> | undefined): Promise<T> | undefined {
    return this.isShared ? work : undefined;
  }

  repeatAfterFailover(first: Promise<void>, again: () => Promise<void>): Promise<void> {
    if (!this.isShared) return first;
    return first.catch((caught: unknown) =>
      isFailover(caught) ? this.#nodes.retryOnFailover(again) : first,
    );
  }

  mayFailOver(tokens: readonly LeaseToken[]): boolean {
    return this.isShared || tokens.some(({ channel }) => !this.#nodes.placement.isHere({ queue: channel }));
  }

  openSender(client: SendingClient, grant: PublishGrant): PartitionedSender | undefined {
    return this.isShared ? new SendQueues(this.#nodes, client, grant) : undefined;
  }

  clients(query: URLSearchParams, wants: Wants, suffice?: Suffice): Promise<readonly ListedClient[]> {
    return this.#stats.clients(query, wants, suffice);
  }

  refreshStats(): Promise<unknown> | undefined {
    if (!this.isShared) return undefined;
    const queues = this.#context.topology.vhosts.all.flatMap((vhost) => [...vhost.queues.values()]);
    return Promise.all([this.clients(new URLSearchParams(), {}), this.#recount(queues)]);
  }

  /** A shovel runs where its source is led. One that counts its messages stays with the controller, because changing nodes would restart the count. */
  placeOfShovel(record: ShovelRecord): RoutingTarget | undefined {
    const controller = this.#isLeading ? ON_CONTROLLER : undefined;
    if (!this.servesHere) return controller;
    const plan = this.#plans.get(record) ?? planOf(record.value);
    this.#plans.set(record, plan);
    const [uri] = plan.source.uris;
    const isLocal = uri.remote === undefined && plan.deleteAfter === 'never';
    const queue = isLocal
      ? this.#context.topology.vhosts
          .known(uri.vhost)
          ?.queues.get(record.copyQueue ?? plan.source.queue ?? '')
      : undefined;
    // A stream's reader would lose its position if it changed nodes.
    return queue === undefined || queue.type === 'stream' ? controller : { queue: queue.channel };
  }
}
