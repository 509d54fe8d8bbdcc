import { percentEncode } from '../../../base/percent.js';
import type { PublishGrant } from '../../../core/access/grants.js';
import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import { STORE_FEATURE_KIND } from '../../../core/ports/store-features.js';
import type { Change } from '../../../core/registry/types.js';
import type { Identity } from '../access/access-policy.js';
import { decodeSelector } from '../amqp10/links/queue-selector.js';
import { spreadsVhost } from '../config.js';
import type { ConnectionContext } from '../connection/context.js';
import type { Api } from '../management/api.js';
import type { BatchesHost } from '../publishing/batches.js';
import { planOf, type ShovelPlan } from '../shovels/plan.js';
import type { ShovelRecord } from '../shovels/records.js';
import { bindingOfRecord, bindingRecord, type BindingRecord } from '../topology/records.js';
import type { Sharing } from '../topology/sharing.js';
import type { Binding, Queue } from '../topology/types.js';
import { Vhost } from '../topology/vhost.js';
import { ReplyError } from '../wire/reply.js';
import { Census } from './census.js';
import { Lanes } from './lanes.js';
import { CLUSTER_LIMITS } from './limits.js';
import { ClusterLocks } from './locks.js';
import { isFailover, Nodes, ROSTER, type Call, type NodesParts } from './nodes.js';
import { QueueDeletions } from './queue-deletions.js';
import { QueueUses } from './queue-uses.js';
import { RemoteReplies } from './remote-replies.js';
import { Reports } from './reports.js';
import { Roster } from './roster.js';
import { Transactions } from './transactions.js';
import { CONSUMED, consumedKey, TRANSIENT_VHOSTS, vhostChange } from './transient.js';
import { followSharedVhosts } from './vhosts.js';

type LoginResult = Identity | undefined | Promise<Identity | undefined>;

/** Joins the AMQP connectors of a cluster's nodes. Only a node with several partitions loads it. See docs/adr/0086. */
export class AmqpCluster implements Sharing {
  readonly node: string;
  readonly locks: ClusterLocks;
  readonly uses: QueueUses;
  readonly deletions: QueueDeletions;
  readonly reports: Reports;
  readonly census: Census;
  readonly transactions: Transactions;
  readonly #context: ConnectionContext;
  readonly #nodes: Nodes;
  readonly #roster: Roster;
  readonly #bound: Call<BindingRecord, unknown>;
  readonly #reviewDelays: Call<readonly [vhost: string, isDeleted: boolean], unknown>;
  readonly #plans = new WeakMap<ShovelRecord, ShovelPlan>();
  #isLeading = false;

  constructor(parts: NodesParts, loadApi: () => Promise<Api>) {
    const nodes = new Nodes(parts);
    const { clock, limits, replies, topology } = parts.context;
    this.#context = parts.context;
    this.#nodes = nodes;
    this.node = nodes.self;
    this.locks = new ClusterLocks(nodes);
    this.uses = new QueueUses(nodes, this.locks);
    this.deletions = new QueueDeletions(nodes, this.uses);
    this.reports = new Reports(nodes);
    this.census = new Census(nodes, loadApi);
    this.transactions = new Transactions(nodes);
    this.#roster = new Roster(nodes, this.locks, this.uses, this.deletions);
    this.#bound = nodes.define('bound', (record: BindingRecord) =>
      topology.onBound?.(topology.vhosts.recorded(record.vhost), bindingOfRecord(record)),
    );
    this.#reviewDelays = nodes.define('delays', ([name, isDeleted]: readonly [string, boolean]) =>
      topology.delays?.review(topology.vhosts.known(name) ?? new Vhost(name), isDeleted),
    );
    replies.remote = new RemoteReplies(nodes);
    limits.onChanged = () => this.reports.sendSoon();
    parts.peers.registerSelectors((source) => decodeSelector(source, clock));
    topology.share(this);
  }

  get isShared(): boolean {
    return this.#nodes.roster !== undefined;
  }

  /** Whether this node knows the transient definitions too. */
  get hasTopology(): boolean {
    return this.isShared || this.#nodes.placement.owns(ON_CONTROLLER);
  }

  get servesHere(): boolean {
    return this.#roster.isListed && !this.#isBridged;
  }

  /** An exchange that is joined with MQTT routes by MQTT's subscriptions, which only the controller's leader knows. */
  get #isBridged(): boolean {
    return this.#context.topology.outlet !== undefined;
  }

  start(): void {
    const { broker, connections, shovels } = this.#context;
    const nodes = this.#nodes;
    let wasListed = this.#roster.isListed;
    const onRoster = (): void => {
      // Their exclusive queues are being deleted.
      if (wasListed && !this.#roster.isListed)
        for (const connection of connections.values())
          connection.closeConnection(
            new ReplyError(320, 'this node was cut off from its cluster'),
            undefined,
          );
      wasListed = this.#roster.isListed;
    };
    followSharedVhosts(nodes);
    shovels.start();
    nodes.onStop(
      broker.registry.watch(ROSTER.kind, onRoster),
      broker.registry.watch(STORE_FEATURE_KIND, () => queueMicrotask(() => void this.#roster.update())),
      nodes.peers.watchMembers(() => void this.#roster.update()),
      nodes.placement.watch(() => shovels.follow()),
    );
    nodes.inBackground(() => this.#keepChecking());
  }

  async #keepChecking(): Promise<void> {
    while (!this.#nodes.isStopped) {
      void this.#roster.update();
      this.#context.shovels.follow();
      this.reports.send();
      await this.#nodes.pause(CLUSTER_LIMITS.tickMs);
    }
  }

  /** Call it on the controller's new leader, before the configuration's resources are declared. */
  async takeOver(): Promise<void> {
    if (!this.#isLeading) await this.#roster.takeOver();
  }

  async lead(): Promise<void> {
    this.#context.topology.lead();
    await this.#roster.lead();
    this.#isLeading = true;
    this.#context.shovels.follow();
  }

  stop(): void {
    this.#roster.leave();
    this.#nodes.stop();
  }

  /** Usually undefined. A node that was frozen or cut off may lack confirmed definitions, and must neither route nor check rights by its own. */
  catchUp(): Promise<void> | undefined {
    const { placement } = this.#nodes;
    if (!this.isShared || placement.current() === undefined) return undefined;
    return this.#nodes.patiently(async () => placement.current());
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

  announce(vhost: Vhost, changes: () => readonly Change[]): Promise<void> {
    const broker = ownBrokerOf(this.#context);
    return this.#nodes.patiently(() =>
      this.locks.run({ exclusive: [`v ${vhost.name}`] }, async () => {
        if (broker.registry.get(TRANSIENT_VHOSTS, percentEncode(vhost.name)) === undefined)
          await broker.change([vhostChange(vhost), ...changes()]);
      }),
    );
  }

  /** Tells the other nodes whether the firehose is on. */
  async shareTracing(vhost: Vhost): Promise<void> {
    if (this.isShared) await ownBrokerOf(this.#context).change([vhostChange(vhost)]);
  }

  forget(vhost: Vhost, { name }: Queue): readonly Change[] {
    const entries = this.#context.broker.registry.scan(CONSUMED, '', consumedKey(vhost.name, name));
    return Array.from(entries, ({ kind, key }) => ({ do: 'remove', kind, key }));
  }

  lastUse(vhost: Vhost, queue: Queue): Promise<number> {
    return this.uses.lastUse(vhost, queue);
  }

  expire(vhost: Vhost, queue: Queue): Promise<void> {
    return this.deletions.expire(vhost, queue);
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

  /** Runs `Delays.review` on the controller's leader. */
  reviewDelays(vhost: Vhost, isDeleted: boolean): Promise<void> {
    return this.#nodes.patiently(() => this.#reviewDelays.controller([vhost.name, isDeleted]));
  }

  openLanes(host: BatchesHost, grant: PublishGrant): Lanes {
    return new Lanes(this.#nodes, host, grant);
  }

  repeatAfterFailover(first: Promise<void>, again: () => Promise<void>): Promise<void> {
    return first.catch((caught: unknown) => (isFailover(caught) ? this.#nodes.patiently(again) : first));
  }

  /** A shovel runs where its source is led. One that counts its messages stays with the controller, because a move would restart the count. */
  runsShovel(record: ShovelRecord): boolean {
    if (!this.servesHere) return this.#isLeading;
    const plan = this.#plans.get(record) ?? planOf(record.value);
    this.#plans.set(record, plan);
    const [uri] = plan.source.uris;
    const isLocal = uri.remote === undefined && plan.deleteAfter === 'never';
    const queue = isLocal
      ? this.#context.topology.vhosts
          .known(uri.vhost)
          ?.queues.get(record.copyQueue ?? plan.source.queue ?? '')
      : undefined;
    // A stream's reader would lose its position in a move.
    return queue === undefined || queue.type === 'stream'
      ? this.#isLeading
      : this.#nodes.placement.owns({ queue: queue.channel });
  }
}
