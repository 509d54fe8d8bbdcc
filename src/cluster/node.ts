import type { Clock } from '../base/clock.js';
import type { IdSource } from '../base/ids.js';
import type { Log } from '../base/log.js';
import { Scheduler, Timeouts } from '../base/scheduler.js';
import { within } from '../base/within.js';
import { openBroker, type BrokerOptions, type OpenBroker } from '../core/broker.js';
import type { CoreLimits } from '../core/core-context.js';
import { LiveService } from '../core/live/live-service.js';
import { HOME, type Neighbours } from '../core/ports/neighbours.js';
import { Catalog, knownBy } from './catalog/catalog.js';
import { CatalogAccess } from './catalog/catalog-access.js';
import type { Bus, Coordinator, MemberAbout } from './contract.js';
import { ClusterBroker, type OwnPartitions } from './facade/cluster-broker.js';
import { ClusterPlacement } from './facade/cluster-placement.js';
import { Routes } from './facade/route.js';
import { BusLivePeers } from './live-peers.js';
import { Balancer } from './partitions/balancer.js';
import type { CandidacyParts } from './partitions/candidacy.js';
import type { Extensions } from './partitions/extensions.js';
import { OwnPartition, type Opened } from './partitions/own-partition.js';
import { aboutOf, type Owned } from './partitions/reports.js';
import { Links } from './remote/links.js';
import { servePartitions } from './remote/partition-server.js';

/** How often in a lease a node looks who should own what, and asks home for a grant. */
const LOOKS_PER_LEASE = 20;
const ASKS_PER_LEASE = 8;
/** Above it checkpoints are far apart, and what stands behind one takes too long to read. */
const LARGE_BYTES = 4 << 20;
/** How long a node that leaves waits for its checkpoints. */
const CHECKPOINTS_MS_MAX = 1_000;

export interface NodeParts {
  readonly coordinator: Coordinator;
  readonly bus: Bus;
  readonly partitions: number;
  /** New channels whose names begin so are at home, whoever makes them. */
  readonly keptAtHome: readonly string[];
  readonly leaseMs: number;
  /** Of the partitions but home. */
  readonly openJournal: CandidacyParts['openJournal'];
  readonly limitsOf: (partition: number) => Partial<CoreLimits>;
  /** A partition that takes more memory is followed by its next owner. */
  readonly largeBytes?: number;
  /** Instead of the core's own. */
  readonly openBroker?: typeof openBroker;
  /** Time of messages. */
  readonly clock: Clock;
  /** Time of leases and of calls between nodes. */
  readonly clusterClock: Clock;
  /** A clock that no operator and no time server moves, in ms. */
  readonly monotonicMs: () => number;
  readonly ids: IdSource;
  readonly log: Log;
}

/** One node of a cluster with several partitions: its view of the catalog, the partitions it owns, and its ways to all others. */
export class ClusterNode {
  readonly broker: ClusterBroker;
  readonly placement: ClusterPlacement;
  readonly own: OwnPartitions;
  readonly access: CatalogAccess;
  readonly #p: NodeParts;
  readonly #links: Links;
  readonly #routes: Routes;
  readonly #balancer: Balancer;
  readonly #live: {
    readonly service: LiveService;
    readonly peers: BusLivePeers;
    readonly scheduler: Scheduler;
  };
  readonly #extensions: Extensions = { translators: new Map(), routers: new Map(), fanOuts: new Map() };
  readonly #unserve: () => void;
  readonly #unwatch: () => void;
  readonly #large = new WeakSet<OpenBroker>();
  #hasExtensions = false;
  #home: OwnPartition | undefined;

  constructor(parts: NodeParts) {
    this.#p = parts;
    const { coordinator, bus, leaseMs, log } = parts;
    const shared = { ...parts, clock: parts.clusterClock };
    const links = new Links(shared);
    this.#links = links;
    const own: OwnPartitions = {
      get: (partition) => (partition === HOME ? this.#home : this.#balancer.serving(partition)),
      all: () =>
        [this.#home, ...this.#balancer.candidacies.map(({ serving }) => serving)].filter(
          (one) => one !== undefined,
        ),
    };
    this.own = own;
    const access = new CatalogAccess({
      ...shared,
      catalog: new Catalog(log),
      links,
      askMs: leaseMs / ASKS_PER_LEASE,
      becameCurrent: () => {
        for (const partition of own.all()) partition.look();
        this.placement.changed();
      },
    });
    this.access = access;
    access.catalog.aliasesChanged = () => this.placement.changed();
    this.#balancer = new Balancer({
      ...shared,
      lookMs: leaseMs / LOOKS_PER_LEASE,
      openBroker: (request) => this.open(request),
      hasCatalog: () => access.isCurrent,
      caughtUp: () => access.caughtUp(),
      serve: (opened) => this.#serve(opened),
      changed: () => this.#changed(),
    });
    const extensions = this.#extensions;
    const partitionOf = (partition: number): OwnPartition | undefined => own.get(partition);
    const routes = new Routes({ ...shared, links, own: partitionOf, translators: extensions.translators });
    this.#routes = routes;
    // Home may be open before: what came to it then would miss its fan-out.
    const served = (partition: number): OwnPartition | undefined =>
      this.#hasExtensions ? own.get(partition) : undefined;
    this.#unserve = servePartitions({ links, partitionOf: served, log });
    const [scheduler, timeouts] = [new Scheduler(parts.clock), new Timeouts()];
    scheduler.add(timeouts);
    const peers = new BusLivePeers({ ...shared, coordinator, bus });
    const service = new LiveService({
      ...parts,
      scheduler,
      timeouts,
      peers,
      resolve: (name) => access.catalog.resolve(name),
    });
    this.#live = { service, peers, scheduler };
    this.broker = new ClusterBroker({ ...shared, access, routes, own, extensions, live: service });
    this.placement = new ClusterPlacement({ ...shared, access, routes, own, links, broker: this.broker });
    // Among that news is this node's lease being held again: its sites are here again then.
    this.#unwatch = coordinator.watchClaims(() => this.placement.changed());
  }

  /** Reads a partition's journal, to its end or behind its owner. Closes it when that fails. */
  async open(
    request: { readonly partition: number } & Pick<BrokerOptions, 'journal' | 'tenure' | 'lastCheckpoint'>,
  ): Promise<OpenBroker> {
    const { clock, ids, log, limitsOf, openBroker: open = openBroker } = this.#p;
    const { partition, ...options } = request;
    const neighbours = this.#neighboursOf(partition);
    const own = log.child({ partition });
    const broker = await open({ ...options, clock, ids, log: own, limits: limitsOf(partition), neighbours });
    for (const [protocol, translator] of this.#extensions.translators)
      broker.registerTranslator(protocol, translator);
    for (const [scheme, router] of this.#extensions.routers) broker.registerRouter(scheme, router);
    return broker;
  }

  /** This node owns home from now on, and closes its broker. */
  beHome(opened: Omit<Opened, 'number'>): void {
    this.access.keep(opened.broker, opened.claim);
    this.#home = this.#serve({ ...opened, number: HOME });
    this.#changed();
  }

  /** What belongs to home is served here from now on. */
  lead(): void {
    this.placement.leads = true;
    this.placement.changed();
  }

  /** Takes its share of the partitions from now on, and the calls of other nodes. The connectors must have brought their routes and fan-outs. */
  takePartitions(): void {
    this.#hasExtensions = true;
    this.#balancer.start();
  }

  /** Resolves when each partition answers; rejects when one does not within a few seconds. */
  async reachAll(): Promise<void> {
    const all = Array.from({ length: this.#p.partitions }, (_, partition) => partition);
    await Promise.all(all.map((partition) => this.#routes.run(partition, () => Promise.resolve())));
  }

  /** What this node says of its partitions to the others. */
  about(): MemberAbout {
    const { candidacies, takes } = this.#balancer;
    const owns = this.own.all().map((partition) => this.#owned(partition));
    const follows = candidacies
      .filter(({ claim }) => claim === undefined)
      .map(({ partition, lag, keepsUp }) => ({ partition, lag, keepsUp }));
    return aboutOf({ takes, owns, follows });
  }

  /** See `Balancer.leave`. */
  async leave(graceMs: number): Promise<void> {
    const { coordinator, clusterClock: clock, monotonicMs } = this.#p;
    const endsAt = monotonicMs() + graceMs;
    // Successors read each commit behind the checkpoint by itself, all at once and while they serve. Large partitions are followed already.
    if (graceMs > 0 && coordinator.members().length > 1) {
      const small = this.own
        .all()
        .filter(({ number, broker }) => number !== HOME && !this.#large.has(broker));
      const written = Promise.allSettled(small.map(({ broker }) => broker.checkpoint()));
      await within(clock, Math.min(graceMs / 4, CHECKPOINTS_MS_MAX), written);
    }
    await this.#balancer.leave(endsAt - monotonicMs());
  }

  /**
   * Before home is handed over. Resolves when its close will not take long, and the partitions that left have their new owners: those
   * need the catalog to begin, so that their pause and home's would be one.
   */
  async restHome(): Promise<void> {
    await Promise.allSettled([this.#home?.broker.rest(), this.reachAll()]);
  }

  /** Refuses new messages and ends waits; what is under way goes on. */
  drain(): void {
    this.broker.drain();
    this.#live.service.close();
    for (const { broker } of this.own.all()) broker.drain();
  }

  /** Closes all partitions and gives back their claims, but that of home. */
  async close(): Promise<void> {
    this.drain();
    const home = this.#home;
    this.#home = undefined;
    home?.end();
    try {
      await Promise.all([this.#balancer.close(), home?.broker.close()]);
    } finally {
      this.#routes.close();
      this.placement.close();
      this.#unserve();
      this.#unwatch();
      this.#live.peers.close();
      this.#live.scheduler.stop();
      await Promise.all([this.access.close(), this.#links.close()]);
    }
  }

  #serve(opened: Opened): OwnPartition {
    const { clusterClock: clock, log } = this.#p;
    const changed = (): void => this.placement.changed();
    return new OwnPartition(opened, {
      access: this.access,
      extensions: this.#extensions,
      changed,
      clock,
      log,
    });
  }

  #changed(): void {
    this.#p.coordinator.announce();
    this.placement.changed();
  }

  #owned({ number, claim, broker }: OwnPartition): Owned {
    const { largeBytes = LARGE_BYTES } = this.#p;
    // A size that goes up and down around the bound would have it loaded again and again.
    if (broker.memoryBytes > largeBytes) this.#large.add(broker);
    else if (broker.memoryBytes < largeBytes / 2) this.#large.delete(broker);
    return {
      partition: number,
      epoch: claim.epoch,
      leaseAgeMs: Math.round(claim.leaseAgeMs),
      letters: broker.letters,
      isLarge: this.#large.has(broker),
    };
  }

  #neighboursOf(partition: number): Neighbours {
    const { access } = this;
    let othersBytes: number | undefined;
    return {
      partition,
      ...knownBy(access.catalog),
      deliver: (target, letters) => this.#routes.run(target, (one) => one.acceptLetters(letters)),
      createAtHome: async (queues) => {
        await access.change(
          queues.map((channel) => ({ do: 'create-queue', channel, ifMissing: true, at: 'home' })),
        );
      },
      memoryBytes: () => {
        // Asked for every message, of which one event brings hundreds.
        if (othersBytes === undefined) queueMicrotask(() => (othersBytes = undefined));
        return (othersBytes ??= this.#memoryBytesBut(partition));
      },
    };
  }

  #memoryBytesBut(partition: number): number {
    let bytes = 0;
    for (let other = HOME; other < this.#p.partitions; other++)
      if (other !== partition) bytes += this.own.get(other)?.broker.memoryBytes ?? 0;
    return bytes;
  }
}
