import { awaitConnectors } from '../../../src/app/cluster/departure.ts';
import { SeededIds } from '../../../src/base/ids.ts';
import { ClockGuard } from '../../../src/cluster/clocks/clock-guard.ts';
import { MessageClock } from '../../../src/cluster/clocks/message-clock.ts';
import type { Bus, Coordinator } from '../../../src/cluster/contract.ts';
import { withFeatures } from '../../../src/cluster/features.ts';
import { pause } from '../../../src/cluster/held-calls.ts';
import { openNatsBus } from '../../../src/cluster/nats/bus.ts';
import { ClusterNode } from '../../../src/cluster/node.ts';
import { ControllerElection } from '../../../src/cluster/partitions/controller-election.ts';
import { NodeProblems } from '../../../src/cluster/problems.ts';
import { openBroker, type BrokerOptions, type OpenBroker } from '../../../src/core/broker.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import type { ClockFaults } from '../../support/simulated/time.ts';
import { BaseProcess, LIMITS, START_AGAIN_MS, TIMES } from '../base-process.ts';
import { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';
import type { Log } from '../../../src/base/log.ts';

/** Shorter than the time after which a stopping process is killed. */
const GRACE_MS = 400;
const POLL_MS = 20;

export interface MemberParts {
  readonly member: Member;
  readonly election: ControllerElection;
  readonly coordinator: Coordinator;
  readonly bus: Bus;
}

/** The connectors of one member. Its process calls the methods in this order. */
export interface Connectors {
  /** How long each step of a graceful stop may take. */
  readonly graceMs: number;
  /** Called when the catalog is current. */
  start(): Promise<void>;
  /** Resolves when they do the controller's work. If it rejects, the node joins again. */
  takeOver(): Promise<void>;
  /** Hands over the controller, and drains the clients. */
  leave(graceMs: number): Promise<void>;
  stop(): Promise<void>;
}

/**
 * One run of a node with several partitions. It uses the product's own classes, started and stopped as `ClusterRoot`
 * does it.
 */
export class PartitionedProcess extends BaseProcess {
  readonly isGateway: boolean;
  /** The process's current member, from joining until it closes. */
  member: Member | undefined;
  isSevered = false;
  isStopping = false;
  /** While this is set, the node hands over its partitions, apart from the controller. */
  isRetired = false;
  readonly #world: PartitionedWorld;
  readonly #stopped: Promise<void>;
  readonly #stopAsked = Promise.withResolvers<undefined>();
  #election: ControllerElection | undefined;
  #guard: ClockGuard | undefined;
  #connectors: Connectors | undefined;
  /** Resolves when the connectors are neither starting nor taking over. */
  #starting = Promise.resolve();
  readonly #mayLead = (): boolean => this.#guard?.mayLead ?? true;

  constructor(world: PartitionedWorld, name: string, faults: ClockFaults) {
    super(world, name, faults);
    this.#world = world;
    this.isGateway = name === world.gateway;
    this.#stopped = this.#run();
    this.#stopped.catch((error: unknown) => world.fail(error));
  }

  get isLeader(): boolean {
    return this.member?.node.access.isController === true;
  }

  override kill(): void {
    super.kill();
    this.member = undefined;
  }

  override sever(isSevered: boolean): void {
    super.sever(isSevered);
    this.isSevered = isSevered;
    if (isSevered && this.#world.random.chance(0.5)) this.#world.network.disconnect(this);
  }

  stop(): Promise<void> {
    this.isStopping = true;
    this.#election?.cancel();
    this.#stopAsked.resolve(undefined);
    return this.#stopped;
  }

  async #run(): Promise<void> {
    while (!this.#stopping()) {
      await this.#live();
      if (!this.#stopping()) await pause(this.clock, START_AGAIN_MS);
    }
    this.clock.end();
  }

  #stopping(): boolean {
    return this.isStopping;
  }

  /** Runs one member until the process is stopped or loses the leadership of the controller. */
  async #live(): Promise<void> {
    const { clock, isGateway } = this;
    const log = this.#world.logOf(this.name);
    const guard = this.#world.wrongClock && new ClockGuard(new MessageClock(clock, clock.monotonicMs));
    this.#guard = guard;
    this.#connectors = undefined;
    const restart = Promise.withResolvers<string>();
    const mayLead = (): boolean => this.#mayLead() && this.#world.outage?.isOn !== true;
    const election = new ControllerElection({ isGateway, mayLead });
    this.#election = election;
    let [coordinator, bus, node]: [Coordinator?, Bus?, ClusterNode?] = [];
    try {
      coordinator = await this.join(election, () =>
        withFeatures({ ...election.about(), ...guard?.about(), ...node?.about() }),
      );
      bus = await openNatsBus({
        subjects: this.#world.network.connect(this),
        coordinator,
        prefix: 'sim',
        clock,
        log,
      });
      await guard?.start({
        coordinator,
        bus,
        problems: new NodeProblems(),
        expectsPeers: true,
        leadsController: () => election.leadership !== undefined,
        restart: restart.resolve,
        log,
      });
      const joined = this.#newNode(coordinator, bus);
      node = joined;
      this.startElection(election, {
        coordinator,
        openBroker: (request) => joined.open(request),
        lead: (opened) => {
          joined.leadController(opened);
          this.#world.catalogs?.lead(joined.access.catalog);
          if (this.#world.connectorsOf === undefined) joined.lead();
        },
      });
      const member = new Member(this.#world, this, node, coordinator);
      this.#connectors = this.#world.connectorsOf?.({ member, election, coordinator, bus });
      await this.#serve(member, Promise.race([this.#stopAsked.promise, election.lost, restart.promise]));
    } catch (error) {
      this.rethrowIfBug(error);
    }
    const departure = { node, clock };
    const connectors = this.#connectors;
    const isServing = this.member?.isServing === true;
    const graceMs = isServing && this.#stopping() ? (connectors?.graceMs ?? GRACE_MS) : 0;
    election.cancel();
    if (isServing) await node?.leave(graceMs);
    else node?.access.stopHolding();
    await awaitConnectors(departure, graceMs, this.#starting);
    if (isServing) await (connectors?.leave(graceMs) ?? election.handOver(graceMs));
    if (connectors !== undefined) await awaitConnectors(departure, graceMs, connectors.stop());
    this.member?.drain();
    this.member?.end();
    // A journal that does not answer cannot be closed cleanly.
    await node?.close().catch((error: unknown) => this.rethrowIfBug(error));
    this.member = undefined;
    guard?.stop();
    await election.close();
    await bus?.close();
    await coordinator?.close();
  }

  async #serve(member: Member, ended: Promise<unknown>): Promise<void> {
    const { node } = member;
    const connectors = this.#connectors;
    this.member = member;
    const life = { isOver: false };
    const over = ended.finally(() => (life.isOver = true));
    while (!node.access.isCurrent && !life.isOver) await Promise.race([over, pause(this.clock, POLL_MS)]);
    const start = async (): Promise<void> => {
      if (!life.isOver && connectors !== undefined) await connectors.start();
      if (life.isOver) return;
      member.begin();
      if (!this.isGateway) node.takePartitions();
      await connectors?.takeOver();
    };
    const starting = start();
    this.#starting = starting.catch(() => undefined);
    await Promise.race([over, starting]);
    await over;
  }

  #newNode(coordinator: Coordinator, bus: Bus): ClusterNode {
    const { clock } = this;
    const { monotonicMs } = clock;
    const { journals, largeBytes, catalogSliceEntries, random } = this.#world;
    const own = this.#world.logOf(coordinator.self.id);
    const warn: Log['warn'] = (message, fields) => {
      this.#world.inTime.logged(message, coordinator.self.id);
      own.warn(message, fields);
    };
    const log = { ...own, warn };
    const node: ClusterNode = new ClusterNode({
      coordinator,
      bus,
      partitions: journals.length,
      format: { isNew: async () => true },
      controllerPrefixes: [],
      leaseMs: TIMES.leaseMs,
      openJournal: (request) => this.openJournal(request),
      limitsOf: () => LIMITS,
      largeBytes,
      catalogSliceEntries,
      openBroker: (options) => this.#openWatched(options, node),
      mayLead: () => this.#mayLead() && !this.isRetired,
      clock: this.#guard?.clock ?? clock,
      isClockManual: false,
      clusterClock: clock,
      monotonicMs,
      ids: new SeededIds(random.below(2 ** 32)),
      log,
    });
    return node;
  }

  /** Records each dispatch on the leader, because a client may learn of it much later or never. */
  async #openWatched(options: BrokerOptions, node: ClusterNode): Promise<OpenBroker> {
    const partition = options.peerPartitions?.partition ?? CONTROLLER;
    const broker = await openBroker(options);
    this.brokers.set(partition, broker);
    const [receive, consume] = [broker.receive.bind(broker), broker.consume.bind(broker)];
    const watcher = (): ((deliveries: readonly Delivery[]) => readonly Delivery[]) => {
      const epoch = node.own.get(partition)?.leadership.epoch ?? 0;
      return (deliveries) => {
        if (!this.clock.ended) this.#world.dispatched(deliveries, epoch, partition);
        return deliveries;
      };
    };
    broker.receive = (request) => receive(request).then(watcher());
    broker.consume = (request) => {
      const seen = watcher();
      return consume({
        ...request,
        onDeliveries: (deliveries, entry) => request.onDeliveries(seen(deliveries), entry),
      });
    };
    return broker;
  }
}
