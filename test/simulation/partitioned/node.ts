import { deferred } from '../../../src/base/deferred.js';
import { SeededIds } from '../../../src/base/ids.js';
import type { Bus, Coordinator } from '../../../src/cluster/contract.js';
import { pause } from '../../../src/cluster/held-calls.js';
import { openNatsBus } from '../../../src/cluster/nats/bus.js';
import { ClusterNode } from '../../../src/cluster/node.js';
import { ControllerElection } from '../../../src/cluster/partitions/controller-election.js';
import { openBroker, type BrokerOptions, type OpenBroker } from '../../../src/core/broker.js';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.js';
import type { Delivery } from '../../../src/core/queue-types.js';
import type { ClockFaults } from '../../support/simulated-time.js';
import { BaseProcess, LIMITS, START_AGAIN_MS, TIMES } from '../base-process.js';
import { Member } from './member.js';
import type { PartitionedWorld } from './world.js';

/** Shorter than an operator's patience. */
const GRACE_MS = 400;
const LOOK_MS = 20;

/** One life of a node among several partitions: the product's own parts, put together and taken apart as `ClusterRoot` does. */
export class PartitionedProcess extends BaseProcess {
  readonly isGateway: boolean;
  /** The process's present member, from its joining to its close. */
  member: Member | undefined;
  isSevered = false;
  isStopping = false;
  readonly #world: PartitionedWorld;
  readonly #stopped: Promise<void>;
  readonly #stopAsked = deferred<undefined>();
  #election: ControllerElection | undefined;

  constructor(world: PartitionedWorld, name: string, faults: ClockFaults) {
    super(world, name, faults);
    this.#world = world;
    this.isGateway = name === world.gateway;
    this.#stopped = this.#run();
    this.#stopped.catch((error: unknown) => world.fail(error));
  }

  get isOwner(): boolean {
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

  /** As one member: until the process is stopped, or home is lost. */
  async #live(): Promise<void> {
    const { clock, isGateway } = this;
    const log = this.#world.logOf(this.name);
    const election = new ControllerElection({ isGateway });
    this.#election = election;
    let [coordinator, bus, node]: [Coordinator?, Bus?, ClusterNode?] = [];
    try {
      coordinator = await this.join(election, () => ({ ...election.about(), ...node?.about() }));
      bus = await openNatsBus({
        subjects: this.#world.network.connect(this),
        coordinator,
        prefix: 'sim',
        clock,
        log,
      });
      const joined = this.#newNode(coordinator, bus);
      node = joined;
      this.startElection(election, {
        coordinator,
        openBroker: (request) => joined.open(request),
        lead: (opened) => {
          joined.leadController(opened);
          joined.lead();
        },
      });
      await this.#serve(node, Promise.race([this.#stopAsked.promise, election.lost]));
    } catch (error) {
      this.suspect(error);
    }
    election.cancel();
    if (this.member?.isServing === true) {
      const graceMs = this.#stopping() ? GRACE_MS : 0;
      await node?.leave(graceMs);
      await election.handOver(graceMs);
    }
    this.member?.drain();
    this.member?.end();
    // A journal that does not answer cannot be closed in order.
    await node?.close().catch((error: unknown) => this.suspect(error));
    this.member = undefined;
    await election.close();
    await bus?.close();
    await coordinator?.close();
  }

  async #serve(node: ClusterNode, ended: Promise<unknown>): Promise<void> {
    const member = new Member(this.#world, this, node);
    this.member = member;
    const life = { isOver: false };
    const over = ended.finally(() => (life.isOver = true));
    while (!node.access.isCurrent && !life.isOver) await Promise.race([over, pause(this.clock, LOOK_MS)]);
    if (!life.isOver) {
      member.begin();
      if (!this.isGateway) node.takePartitions();
    }
    await over;
  }

  #newNode(coordinator: Coordinator, bus: Bus): ClusterNode {
    const { clock } = this;
    const { monotonicMs } = clock;
    const { journals, largeBytes, random } = this.#world;
    const log = this.#world.logOf(coordinator.self.id);
    const node: ClusterNode = new ClusterNode({
      coordinator,
      bus,
      partitions: journals.length,
      controllerPrefixes: [],
      leaseMs: TIMES.leaseMs,
      openJournal: (request) => this.openJournal(request),
      limitsOf: () => LIMITS,
      largeBytes,
      openBroker: (options) => this.#openWatched(options, node),
      clock,
      clusterClock: clock,
      monotonicMs,
      ids: new SeededIds(random.below(2 ** 32)),
      log,
    });
    return node;
  }

  /** What is handed out is written down where it happens: a client hears of it any time later, or never. */
  async #openWatched(options: BrokerOptions, node: ClusterNode): Promise<OpenBroker> {
    const partition = options.peerPartitions?.partition ?? CONTROLLER;
    const broker = await openBroker(options);
    const [receive, consume] = [broker.receive.bind(broker), broker.consume.bind(broker)];
    const watcher = (): ((deliveries: readonly Delivery[]) => readonly Delivery[]) => {
      const epoch = node.own.get(partition)?.claim.epoch ?? 0;
      return (deliveries) => {
        if (!this.clock.ended) this.#world.handedOut(deliveries, epoch, partition);
        return deliveries;
      };
    };
    broker.receive = (request) => receive(request).then(watcher());
    broker.consume = (request) => {
      const seen = watcher();
      return consume({ ...request, onDeliveries: (deliveries) => request.onDeliveries(seen(deliveries)) });
    };
    return broker;
  }
}
