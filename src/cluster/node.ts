import type { Clock } from '../base/clock.ts';
import type { IdSource } from '../base/ids.ts';
import type { Log } from '../base/log.ts';
import { MemoryAccount } from '../base/memory/account.ts';
import { Scheduler, Timeouts } from '../base/scheduler.ts';
import { within } from '../base/within.ts';
import { openBroker, type OpenBroker } from '../core/broker.ts';
import type { CoreLimits } from '../core/core-context.ts';
import { rejoining, shuttingDown, type BrokerError } from '../core/errors.ts';
import { LiveService } from '../core/live/live-service.ts';
import type { Journal } from '../core/ports/journal.ts';
import type { MessageEvents } from '../core/ports/observer.ts';
import { CONTROLLER, type PeerPartitions } from '../core/ports/peer-partitions.ts';
import { ON_CONTROLLER } from '../core/ports/placement.ts';
import type { StorageQuotas } from '../core/storage-quotas/storage-quotas.ts';
import { Catalog, knownBy } from './catalog/catalog.ts';
import { CatalogAccess } from './catalog/catalog-access.ts';
import { completeFormat, type RecordedFormat } from './catalog/controller-format.ts';
import { HeldNames } from './catalog/held-names.ts';
import type { Bus, Coordinator, MemberAbout } from './contract.ts';
import { closedOrCutOff } from './cut-off.ts';
import { ClusterBroker, type OwnPartitions } from './facade/cluster-broker.ts';
import { ClusterPlacement } from './facade/cluster-placement.ts';
import { BRIEFLY, Routes } from './facade/route.ts';
import { requireOnAllNodes } from './features.ts';
import { BusLivePeers } from './live-peers.ts';
import { Balancer } from './partitions/balancer.ts';
import type { Extensions } from './partitions/extensions.ts';
import { OwnPartition } from './partitions/own-partition.ts';
import type { BrokerRequest, JournalRequest, Opened } from './partitions/replica.ts';
import { aboutOf, type LeaderReport } from './partitions/reports.ts';
import type { NodeProblems } from './problems.ts';
import { Links } from './remote/links.ts';
import { servePartitions } from './remote/partition-server.ts';
import { Reclaims } from './facade/reclaims.ts';
import { leaderWaitMs } from './held-calls.ts';
import { HolderChecks } from './holder-checks.ts';
import { CallChecks } from './facade/call-checks.ts';

/** How often, in one node lease, a node checks the assignment of partitions and its catalog lease. */
const POLLS_PER_LEASE = 20;
const ASKS_PER_LEASE = 8;
/** A partition with more memory than this checkpoints so rarely that replaying its journal after a crash takes too long. */
const LARGE_BYTES = 4 << 20;
/** How long a node that leaves waits for its checkpoints. */
const CHECKPOINTS_MS_MAX = 1_000;

export interface NodeParts {
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  readonly partitions: number;
  readonly format: RecordedFormat;
  readonly plansForGrowth: boolean;
  /** New channels with these prefixes go to the controller partition. */
  readonly controllerPrefixes: readonly string[];
  readonly leaseMs: number;
  /** Replaces `leaderWaitMs`. */
  readonly waitMs?: number;
  /** See `BalancerParts.mayLead`. */
  readonly mayLead?: () => boolean;
  /** For every partition except the controller. */
  readonly openJournal: (request: JournalRequest) => Promise<Journal>;
  /** How often a loss of the partition's data has been accepted. */
  readonly generationOf?: ((partition: number) => number) | undefined;
  readonly problems?: NodeProblems | undefined;
  readonly limitsOf: (partition: number) => Partial<CoreLimits>;
  /** A partition that takes more memory is always followed by its next leader. */
  readonly largeBytes?: number;
  /** Replaces `SLICE_ENTRIES`. */
  readonly catalogSliceEntries?: number;
  /** Replaces the core's `openBroker`. */
  readonly openBroker?: typeof openBroker;
  /** The clock for message timestamps and deadlines. */
  readonly clock: Clock;
  /**
   * Whether `clock` moves only when its caller advances it. No lease can then run out while a call waits, so advancing the
   * clock ends the due leases at once, as on one node.
   */
  readonly isClockManual: boolean;
  /** The clock for node leases and for calls between nodes. */
  readonly clusterClock: Clock;
  /** A monotonic clock in ms, which neither an operator nor a time server can move. */
  readonly monotonicMs: () => number;
  readonly ids: IdSource;
  readonly events?: MessageEvents | undefined;
  readonly memory?: MemoryAccount | undefined;
  readonly storageQuotas?: StorageQuotas | undefined;
  readonly log: Log;
}

interface Live {
  readonly service: LiveService;
  readonly peers: BusLivePeers;
  readonly scheduler: Scheduler;
}

/** One node of a cluster with several partitions: its copy of the catalog, the partitions that it leads, and its routes to the others. */
export class ClusterNode {
  readonly broker: ClusterBroker;
  readonly placement: ClusterPlacement;
  readonly own: OwnPartitions = {
    get: (partition) => (partition === CONTROLLER ? this.#controller : this.#balancer.serving(partition)),
    all: () =>
      [this.#controller, ...this.#balancer.replicas.map(({ service }) => service)].filter(
        (one) => one !== undefined,
      ),
  };
  readonly access: CatalogAccess;
  /** The cluster's clocks, for connectors that call other nodes. */
  readonly time: Pick<NodeParts, 'clock' | 'monotonicMs'>;
  /** Set before a stop after which the process joins the cluster again. It changes only what clients are told. */
  isRejoining = false;
  readonly #memory: MemoryAccount;
  readonly #parts: NodeParts;
  readonly #waitMs: number;
  readonly #links: Links;
  readonly #heldNames: HeldNames;
  readonly #routes: Routes;
  readonly #reclaims: Reclaims;
  readonly #callChecks: CallChecks;
  /** Resolves for each open broker when this node begins to serve it. */
  readonly #served = new WeakMap<OpenBroker, PromiseWithResolvers<OwnPartition>>();
  readonly #balancer: Balancer;
  readonly #live: Live;
  readonly #extensions: Extensions = { translators: new Map(), routers: new Map(), fanOuts: new Map() };
  readonly #unserve: () => void;
  readonly #unwatch: () => void;
  readonly #large = new WeakSet<OpenBroker>();
  #hasExtensions = false;
  #controller: OwnPartition | undefined;
  #closing: Promise<void> | undefined;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    this.time = { clock: parts.clusterClock, monotonicMs: parts.monotonicMs };
    this.#memory = parts.memory ?? new MemoryAccount(parts.clock);
    const { coordinator, leaseMs, log } = parts;
    this.#waitMs = parts.waitMs ?? leaderWaitMs(leaseMs);
    const isStopping = (): boolean => this.broker.isStopping;
    const stopError = (): BrokerError => (this.isRejoining ? rejoining() : shuttingDown());
    const timing = { clock: parts.clusterClock, waitMs: this.#waitMs };
    const shared = { ...parts, ...timing, isStopping, stopError, holders: new HolderChecks(parts.bus) };
    const links = new Links(shared);
    this.#links = links;
    const { own } = this;
    const access = new CatalogAccess({
      ...shared,
      catalog: new Catalog(log, parts.catalogSliceEntries),
      links,
      askMs: leaseMs / ASKS_PER_LEASE,
      becameCurrent: () => {
        for (const partition of own.all()) partition.admitWaiting();
        this.placement.changed();
      },
    });
    this.access = access;
    const heldNames = new HeldNames({ ...shared, access, onEnded: () => this.#onHoldEnded() });
    this.#heldNames = heldNames;
    access.catalog.aliasesChanged = () => this.placement.changed();
    this.#balancer = this.#createBalancer();
    const extensions = this.#extensions;
    const partitionOf = (partition: number): OwnPartition | undefined => own.get(partition);
    const routes = new Routes({ ...shared, links, own: partitionOf, translators: extensions.translators });
    this.#routes = routes;
    // Serve no other node until the connectors have registered their extensions. The controller may be open earlier, and a
    // message that reached it then would miss its fan-out.
    const served = (partition: number): OwnPartition | undefined =>
      this.#hasExtensions ? own.get(partition) : undefined;
    this.#unserve = servePartitions({
      ...shared,
      links,
      partitionOf: served,
      isMember: (node) => coordinator.members().some(({ id }) => id === node),
    });
    this.#live = this.#openLive();
    this.broker = new ClusterBroker({
      ...shared,
      access,
      routes,
      own,
      extensions,
      live: this.#live.service,
      messageClock: parts.clock,
      placement: () => this.placement,
    });
    const { holdings, consumers, arrived } = this.broker;
    this.#callChecks = new CallChecks({ ...shared, links, arrived });
    this.#reclaims = new Reclaims({ ...shared, links, routes, holdings, consumers });
    this.placement = new ClusterPlacement({
      ...shared,
      access,
      routes,
      own,
      links,
      heldNames,
      broker: this.broker,
    });
    // This also fires when this node's lease is valid again, and its partitions can be served again.
    this.#unwatch = coordinator.watchLeaderships(() => {
      access.releaseIfCurrent();
      this.placement.changed();
    });
  }

  #createBalancer(): Balancer {
    const { clusterClock, leaseMs, log } = this.#parts;
    return new Balancer({
      ...this.#parts,
      clock: clusterClock,
      pollMs: leaseMs / POLLS_PER_LEASE,
      openBroker: (request) => this.open(request),
      reachesController: () => this.access.reachesLeader,
      serve: (opened) => {
        log.info('This node is now the leader of a partition', {
          partition: opened.number,
          epoch: opened.leadership.epoch,
        });
        return this.#serve(opened);
      },
      changed: () => this.#changed(),
    });
  }

  #openLive(): Live {
    const parts = this.#parts;
    const [scheduler, timeouts] = [new Scheduler(parts.clock), new Timeouts()];
    scheduler.add(timeouts);
    const peers = new BusLivePeers(parts);
    const service = new LiveService({
      memory: this.#memory,
      ...parts,
      scheduler,
      timeouts,
      peers,
      resolve: (name) => this.access.catalog.resolve(name),
    });
    return { service, peers, scheduler };
  }

  get partitionCount(): number {
    return this.#parts.partitions;
  }

  /** See `ReplicaParts.openBroker`. */
  async open(request: BrokerRequest): Promise<OpenBroker> {
    const { clock, ids, events, log, limitsOf, openBroker: open = openBroker } = this.#parts;
    const { partition, ...options } = request;
    const peerPartitions = this.#peerPartitionsOf(partition);
    const own = log.child({ partition });
    const served = Promise.withResolvers<OwnPartition>();
    const broker = await open({
      ...options,
      clock,
      ids,
      events,
      memory: this.#memory,
      storageQuotas: this.#parts.storageQuotas,
      log: own,
      limits: limitsOf(partition),
      peerPartitions,
      inheritsLeases: true,
      arrivedCallsAnswered: this.#parts.isClockManual
        ? undefined
        : () => served.promise.then(({ expiryRounds }) => expiryRounds.next()),
      afterReplay: partition === CONTROLLER ? (state) => this.access.prepareToLead(state) : undefined,
      requireOnAllNodes: (features) => requireOnAllNodes(this.#parts.coordinator, features),
    });
    this.#served.set(broker, served);
    for (const [protocol, translator] of this.#extensions.translators)
      broker.registerTranslator(protocol, translator);
    for (const [scheme, router] of this.#extensions.routers) broker.registerRouter(scheme, router);
    if (partition === CONTROLLER) await completeFormat(this.#parts, this.access, broker);
    return broker;
  }

  /** This node leads the controller partition from now on. `close` closes its broker. */
  leadController(opened: Opened): void {
    this.access.lead(opened.broker, opened.leadership);
    this.#controller = this.#serve(opened);
    this.#changed();
  }

  /** The connectors are ready for the work that only the controller's leader does. */
  lead(): void {
    this.placement.leads = true;
    this.placement.changed();
  }

  /** From now on this node leads its share of the partitions and answers other nodes. The connectors must have registered their routers and fan-outs. */
  takePartitions(): void {
    this.#hasExtensions = true;
    this.#balancer.start();
  }

  /** Resolves when each partition answers; rejects when one does not within a few seconds. */
  async reachAll(): Promise<void> {
    const all = Array.from({ length: this.#parts.partitions }, (_, partition) => partition);
    await Promise.all(all.map((partition) => this.#routes.run(partition, () => Promise.resolve(), BRIEFLY)));
  }

  /** This node's report on its partitions, for the other members. */
  about(): MemberAbout {
    const { replicas, takes } = this.#balancer;
    const owns = this.own.all().map((partition) => this.#reportOf(partition));
    const follows = replicas
      .filter(({ leadership }) => leadership === undefined)
      .map(({ partition, lag, isCaughtUp }) => ({ partition, lag, keepsUp: isCaughtUp }));
    return { ...aboutOf({ takes, owns, follows }), ...this.access.about() };
  }

  /** See `Balancer.leave`. */
  async leave(graceMs: number): Promise<void> {
    const { coordinator, clusterClock: clock, monotonicMs } = this.#parts;
    const endsAt = monotonicMs() + graceMs;
    // A fresh checkpoint saves the successors from fetching every commit since the last one. Large partitions have followers already.
    if (graceMs > 0 && coordinator.members().length > 1) {
      const small = this.own
        .all()
        .filter(({ number, broker }) => number !== CONTROLLER && !this.#large.has(broker));
      const written = Promise.allSettled(small.map(({ broker }) => broker.checkpoint()));
      await within(clock, Math.min(graceMs / 4, CHECKPOINTS_MS_MAX), written);
    }
    await this.#balancer.leave(endsAt - monotonicMs());
  }

  /** Prepares for closing this node's connections. Its partitions go on serving the other nodes. */
  beginStop(): void {
    this.broker.beginStop();
    this.#live.service.close();
    for (const { broker } of this.own.all()) broker.endWaits();
  }

  /** Rejects new messages and ends waits. Operations in progress continue. */
  drain(): void {
    this.broker.drain();
    this.#live.service.close();
    for (const partition of this.own.all()) partition.drain();
  }

  /** Drains, and rejects the calls that wait for the catalog or for a leader. */
  refuseCalls(): void {
    this.drain();
    this.access.stopHolding();
    this.broker.holdings.close();
    this.#routes.close();
  }

  /** Closes all partitions, and releases the leadership of all except the controller. Idempotent. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.drain();
    const controller = this.#controller;
    this.#controller = undefined;
    controller?.end();
    try {
      const { coordinator, clusterClock: clock } = this.#parts;
      const closing = Promise.all([this.#balancer.close(), controller?.broker.close()]);
      await closedOrCutOff({ coordinator, clock }, closing);
    } finally {
      this.#routes.close();
      this.broker.holdings.close();
      this.broker.arrived.close();
      this.placement.close();
      this.#heldNames.close();
      this.#unserve();
      this.#unwatch();
      this.#live.peers.close();
      this.#live.scheduler.stop();
      await Promise.all([this.access.close(), this.#links.close()]);
    }
  }

  #serve(opened: Opened): OwnPartition {
    const { clusterClock: clock, log } = this.#parts;
    const changed = (): void => this.placement.changed();
    const partition = new OwnPartition(opened, {
      access: this.access,
      heldNames: this.#heldNames,
      extensions: this.#extensions,
      problems: this.#parts.problems,
      generation: this.#parts.generationOf?.(opened.number),
      changed,
      askNodes: (signal) => this.#reclaims.askNodes(opened.number, opened.leadership.epoch, signal),
      awaitNodes: (signal) => this.#callChecks.awaitNodes(opened.number, opened.leadership, signal),
      waitMs: this.#waitMs,
      clock,
      log,
    });
    this.#served.get(opened.broker)?.resolve(partition);
    return partition;
  }

  #onHoldEnded(): void {
    for (const partition of this.own.all()) partition.onHoldEnded();
  }

  #changed(): void {
    this.#parts.coordinator.announce();
    this.placement.changed();
  }

  #reportOf({ number, leadership, broker }: OwnPartition): LeaderReport {
    const { largeBytes = LARGE_BYTES } = this.#parts;
    // Two thresholds, so that a size near the limit does not make followers start and stop repeatedly.
    if (broker.memoryBytes > largeBytes) this.#large.add(broker);
    else if (broker.memoryBytes < largeBytes / 2) this.#large.delete(broker);
    return {
      partition: number,
      epoch: leadership.epoch,
      leaseAgeMs: Math.round(leadership.leaseAgeMs),
      letters: broker.outboxMessages,
      isLarge: this.#large.has(broker),
    };
  }

  #peerPartitionsOf(partition: number): PeerPartitions {
    const { access } = this;
    return {
      partition,
      hasLostData: (this.#parts.generationOf?.(partition) ?? 0) > 0,
      ...knownBy(access.catalog),
      isBeingDeleted: (name) => this.#heldNames.ended(name) !== undefined,
      isStale: () => !access.isCurrent,
      hasNode: (id) =>
        id === this.#parts.coordinator.self.id ||
        this.#parts.coordinator.members().some((one) => one.id === id),
      deliver: (target, batch) => this.#routes.run(target, (one) => one.acceptOutboxMessages(batch), BRIEFLY),
      createOnController: async (queues) => {
        await access.change(
          queues.map((channel) => ({ do: 'create-queue', channel, ifMissing: true, at: ON_CONTROLLER })),
        );
      },
    };
  }
}
