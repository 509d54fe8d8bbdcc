import { ON_CONTROLLER, spreadsByDefault, type RoutingTarget } from '../../../core/ports/placement.ts';
import type { PartitionedNode } from '../../kit/cluster-nodes.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ServedBy } from '../../../core/ports/services.ts';
import type { LoginResult } from '../access/connector-access.ts';
import { decodeSelector } from '../amqp10/links/queue-selector.ts';
import type { OpenSender } from '../channel/cluster-ports.ts';
import { spreadsVhost } from '../config.ts';
import type { ConnectionContext } from '../connection/context.ts';
import type { DelayQueues } from '../delays/delay-queues.ts';
import type { Api } from '../management/api.ts';
import type { ShovelRecord } from '../model/shovels.ts';
import { planOf, type ShovelPlan } from '../shovels/plan.ts';
import type { AdminContext, ClusterShovels } from '../shovels/running.ts';
import { bindingOfRecord, bindingRecord } from '../topology/records.ts';
import { MEMBERSHIP } from '../topology/sharing.ts';
import { Topology, type TopologyParts } from '../topology/topology.ts';
import { changeInParts, dropTransient, vhostChange } from '../topology/transient.ts';
import { Vhost } from '../topology/vhost.ts';
import { ReplyError } from '../wire/reply.ts';
import { CONTROLLER_CALLS, NODE_CALLS, type ControllerCall, type Handlers } from './calls.ts';
import { CLUSTER_LIMITS } from './limits.ts';
import { ClusterLocks } from './locks.ts';
import { Membership } from './membership.ts';
import { NodeList } from './node-list.ts';
import { QueueDeletions } from './queue-deletions.ts';
import { QueueUses } from './queue-uses.ts';
import { RemoteReplies } from './remote-replies.ts';
import { Reports, type ReportsParts } from './reports.ts';
import { Retries } from './retries.ts';
import { SendQueues } from './send-queues.ts';
import { ClusterStats } from './stats.ts';
import { followSharedVhosts, forgetIfUnrecorded } from './vhosts.ts';
import { noteInterrupted } from '../../../transport/net/close-cause.ts';

export type ClusterParts = TopologyParts &
  ReportsParts &
  Pick<ConnectionContext, 'config' | 'events' | 'log' | 'placement'>;

const cutOff = (): ReplyError => new ReplyError(320, 'this node was cut off from its cluster');

/** Builds, starts and stops the parts that join this node's AMQP connector to the others. See README.md. */
export class AmqpCluster {
  readonly topology: Topology;
  readonly uses: QueueUses;
  readonly deletions: QueueDeletions;
  readonly replies: RemoteReplies;
  readonly reports: Reports;
  readonly stats: ClusterStats;
  readonly openSender: OpenSender;
  readonly shovels: ClusterShovels = {
    placeOf: (record) => this.#placeOfShovel(record),
    statusOf: (key) => this.reports.shovelStatus(key),
    askOthers: (action, key) => this.reports.afterShovel(action, key),
  };
  readonly #parts: ClusterParts;
  readonly #nodes: NodeList;
  readonly #retries: Retries;
  readonly #membership: Membership;
  readonly #plans = new WeakMap<ShovelRecord, ShovelPlan>();
  readonly #stops: (() => void)[];
  #controller: ServedBy<typeof CONTROLLER_CALLS> | undefined;
  #swept = Promise.resolve();
  #wasUnlisted = false;

  constructor(parts: ClusterParts, peers: PartitionedNode) {
    const { broker, clock, config, events, limits, log, placement } = parts;
    const nodes = new NodeList(peers, broker.registry);
    const retries = new Retries(peers, log);
    const locks = new ClusterLocks(placement);
    const topology = new Topology(parts, {
      isShared: true,
      node: peers.self,
      locks,
      spreads: (vhost) =>
        parts.bridgeQueue === undefined && spreadsVhost(config, vhost, spreadsByDefault(broker.registry)),
      confirmed: (key) => placement.confirmed(key) && retries.repeat(async () => placement.confirmed(key)),
      repeat: (attempt) => retries.repeat(attempt),
      holdEnded(name) {
        const ended = retries.isStopped ? undefined : peers.holds.ended(name);
        // A hold lasts while the controller has no leader, which must not keep a closed channel or a stopping node waiting.
        return ended && Promise.race([ended, retries.pause(CLUSTER_LIMITS.tickMs)]);
      },
    });
    this.#parts = parts;
    this.#nodes = nodes;
    this.#retries = retries;
    this.#stops = [locks.close];
    this.#membership = new Membership({ nodes, broker, placement, log });
    this.topology = topology;
    this.uses = new QueueUses({ nodes, retries, broker, topology });
    this.deletions = new QueueDeletions({ nodes, retries, broker, topology }, this.uses);
    this.replies = new RemoteReplies(nodes, { clock, events, topology });
    this.reports = new Reports(nodes, parts);
    this.stats = new ClusterStats(nodes, { broker, topology });
    this.openSender = (client, grant) => new SendQueues(placement, retries, client, grant);
    limits.onChanged = () => this.reports.sendSoon();
    peers.registerSelectors((source) => decodeSelector(source, clock));
    topology.watch({
      onBound: (vhost, binding, isRepeated) =>
        isRepeated ? undefined : this.tellController(['bound', bindingRecord(vhost.name, binding)]),
    });
  }

  /** Otherwise connections are forwarded to the controller's leader. With the MQTT bridge, routing needs the subscriptions that only it knows. */
  get servesHere(): boolean {
    return this.#nodes.isListed && this.#parts.bridgeQueue === undefined;
  }

  /** Refuses a connection that was still in its handshake when this node closed the others. Its exclusive queues would be deleted too. */
  readonly requireListed = (): void => {
    if (this.#wasUnlisted && !this.#nodes.isListed) throw cutOff();
  };

  start(context: AdminContext, delays: DelayQueues, loadApi: () => Promise<Api>): void {
    const { topology } = this;
    this.#controller = CONTROLLER_CALLS.serve(
      context.placement,
      async ([name, given]): Promise<undefined> => {
        if (name === 'bound')
          await topology.reportBinding(topology.vhosts.recorded(given.vhost), bindingOfRecord(given));
        else await delays.review(topology.vhosts.known(given[0]) ?? new Vhost(given[0]), given[1]);
      },
    );
    this.#stops.push(
      this.#controller.stop,
      this.#serve(this.#handlers(context, loadApi)),
      this.#nodes.peers.watchMembers(() => void this.#membership.update()),
      this.#watchDepartures(),
      followSharedVhosts(context),
    );
    context.shovels.start();
    void this.#retries.inBackground(async () => {
      while (!this.#retries.isStopped) {
        void this.#membership.update();
        context.shovels.reviewAll();
        this.reports.send();
        await this.#retries.pause(CLUSTER_LIMITS.tickMs);
      }
    });
  }

  #serve(handlers: Handlers): () => void {
    return NODE_CALLS.serve(this.#nodes.peers, ([name, question], from) => {
      if (Object.hasOwn(handlers, name)) return handlers[name](question as never, from);
      throw new BrokerError(
        'precondition',
        `Node ${this.#nodes.self} does not know the call '${name}'. Upgrade that node`,
      );
    });
  }

  #handlers({ connections, shovels }: AdminContext, loadApi: () => Promise<Api>): Handlers {
    const { reports } = this;
    return {
      ping: () => this.#nodes.isListed,
      leave: (_, from) => this.#membership.onLeave(from),
      uses: (question) => this.uses.answer(question),
      replies: (replies) => this.replies.answer(replies),
      report: (report, from) => reports.take(from, report),
      'send-report': (_, from) => reports.sendTo(from, reports.own()),
      shovel: ([action, key], from) => shovels[action](key).then(() => reports.answerTo(from)),
      figures: async ({ query, wants }) => ({
        clients: (await loadApi()).ownClients(new URLSearchParams(query), wants),
        counters: this.stats.ownCounters(),
      }),
      close: ([id, reason]) => connections.get(id)?.closeConnection(new ReplyError(320, reason), undefined),
    };
  }

  #watchDepartures(): () => void {
    const { broker, connections, log } = this.#parts;
    const nodes = this.#nodes;
    let before = nodes.listed;
    return broker.registry.watch(MEMBERSHIP.kind, () => {
      const gone = before.filter((node) => !nodes.listed.includes(node));
      before = nodes.listed;
      if (gone.length > 0 && this.#membership.isLeading) this.#cleanUp();
      if (!gone.includes(nodes.self)) return;
      this.#wasUnlisted = true;
      if (connections.size === 0) return;
      // This node loses its exclusive queues, so its clients must reconnect.
      log.warn('Closing the AMQP and STOMP connections, because this node was cut off from its cluster', {
        connections: connections.size,
      });
      for (const connection of connections.values()) {
        noteInterrupted(connection.memory);
        connection.closeConnection(cutOff(), undefined);
      }
    });
  }

  #cleanUp(): void {
    // A departed node's last-use times are lost, so the idle times start again.
    for (const { queues } of this.topology.vhosts.all)
      for (const queue of queues.values()) this.topology.touch(queue);
    this.#swept = this.#swept.then(() => this.#retries.inBackground(() => this.deletions.sweep()));
  }

  /** Drops the transient definitions if no node is left that has served them, which is a restart of the whole broker. */
  async takeOver(context: ConnectionContext): Promise<void> {
    const { broker } = this.#parts;
    const { vhosts } = this.topology;
    if (this.#membership.isLeading) return;
    if (await this.#retries.repeat(() => this.#membership.hasSurvivor()).catch(() => true)) return;
    await dropTransient(broker);
    for (const vhost of vhosts.all) forgetIfUnrecorded(context, vhost);
    await changeInParts(broker, vhosts.all.map(vhostChange));
  }

  async lead(): Promise<void> {
    this.#membership.isLeading = true;
    const updated = this.#membership.update();
    if (!this.#nodes.isListed) await updated;
    this.#cleanUp();
  }

  stop(): void {
    // The others then need not wait until this node has been silent for long enough.
    if (this.#nodes.isListed)
      void NODE_CALLS.askAll(this.#nodes.peers, ['leave', null], this.#nodes.audience());
    this.#membership.isLeading = false;
    this.#retries.stop();
    for (const stop of this.#stops.splice(0)) stop();
  }

  /** Does nothing on the controller's leader itself, whose own watchers have seen the change. */
  async tellController(call: ControllerCall): Promise<void> {
    if (!this.#parts.placement.owns(ON_CONTROLLER))
      await this.#retries.repeat(async () => this.#controller?.ask(ON_CONTROLLER, call));
  }

  /** Checks a login by the current users, and then counts the other nodes' connections if a limit needs them. */
  login(check: () => LoginResult): LoginResult {
    const { limits, placement } = this.#parts;
    const checked = placement.current()?.then(check) ?? check();
    if (limits.isEmpty) return checked;
    return Promise.resolve(checked).then(async (identity) => {
      const isConnection = identity !== undefined && identity.origin.protocol !== 'amqp-management';
      if (isConnection && limits.limitsConnections(identity.user)) await this.reports.refresh();
      return identity;
    });
  }

  /** A shovel runs where its source is led. One that counts its messages stays with the controller, because changing nodes would restart the count. */
  #placeOfShovel(record: ShovelRecord): RoutingTarget | undefined {
    const controller = this.#membership.isLeading ? ON_CONTROLLER : undefined;
    if (!this.servesHere) return controller;
    const plan = this.#plans.getOrInsertComputed(record, () => planOf(record.value));
    const [uri] = plan.source.uris;
    const isLocal = uri.remote === undefined && plan.deleteAfter === 'never';
    const queue = isLocal
      ? this.topology.vhosts.known(uri.vhost)?.queues.get(record.copyQueue ?? plan.source.queue ?? '')
      : undefined;
    // A stream's reader would lose its position if it changed nodes.
    return queue === undefined || queue.type === 'stream' ? controller : { queue: queue.channel };
  }
}
