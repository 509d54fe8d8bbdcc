import type { Ownership } from '../../../src/app/ownership.js';
import { deferred } from '../../../src/base/deferred.js';
import { SeededIds } from '../../../src/base/ids.js';
import { pause } from '../../../src/cluster/held-calls.js';
import { openNatsBus } from '../../../src/cluster/nats/bus.js';
import { ClusterNode } from '../../../src/cluster/node.js';
import { openBroker, type BrokerOptions, type OpenBroker } from '../../../src/core/broker.js';
import { HOME } from '../../../src/core/ports/neighbours.js';
import type { Delivery } from '../../../src/core/queue/types.js';
import { openJetStreamJournal } from '../../../src/journal/jetstream/index.js';
import type { ClockFaults } from '../../support/simulated-time.js';
import { BaseProcess, JOURNAL_SIZES, LIMITS, START_AGAIN_MS, TIMES } from '../base-process.js';
import { Member } from './member.js';
import type { PartitionedWorld } from './world.js';

/** Shorter than an operator's patience. */
const GRACE_MS = 400;
const LOOK_MS = 20;

/** One life of a node among several partitions: the product's own parts, put together and taken apart as `NodeRoot` does. */
export class PartitionedProcess extends BaseProcess {
  readonly isGateway: boolean;
  /** The process's present member, from its joining to its close. */
  member: Member | undefined;
  isSevered = false;
  isStopping = false;
  readonly #world: PartitionedWorld;
  readonly #stopped: Promise<void>;
  readonly #stopAsked = deferred<undefined>();
  #ownership: Ownership | undefined;

  constructor(world: PartitionedWorld, name: string, faults: ClockFaults) {
    super(world, name, faults);
    this.#world = world;
    this.isGateway = name === world.gateway;
    this.#stopped = this.#run();
    this.#stopped.catch((error: unknown) => world.fail(error));
  }

  get isOwner(): boolean {
    return this.member?.node.access.isHome === true;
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
    this.#ownership?.cancel();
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
    let node: ClusterNode | undefined;
    const ownership = this.newOwnership({
      isGateway,
      about: () => node?.about() ?? {},
      openBus: (coordinator) =>
        openNatsBus({ subjects: this.#world.network.connect(this), coordinator, prefix: 'sim', clock, log }),
    });
    this.#ownership = ownership;
    let becomingHome = Promise.resolve();
    try {
      await ownership.join();
      node = this.#newNode(ownership);
      if (!isGateway) becomingHome = this.#becomeHome(node, ownership);
      const failed = becomingHome.then(
        () => ownership.ended,
        (error: unknown) => this.suspect(error),
      );
      await this.#serve(node, Promise.race([this.#stopAsked.promise, ownership.ended, failed]));
    } catch (error) {
      this.suspect(error);
    }
    ownership.cancel();
    if (this.member?.isServing === true) await node?.leave(this.#stopping() ? GRACE_MS : 0);
    this.member?.drain();
    await becomingHome.catch(() => undefined);
    this.member?.end();
    // A journal that does not answer cannot be closed in order.
    await node?.close().catch((error: unknown) => this.suspect(error));
    this.member = undefined;
    await ownership.release();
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

  async #becomeHome(node: ClusterNode, ownership: Ownership): Promise<void> {
    const lastCheckpoint = (): boolean => !ownership.hasFollower;
    const opened = await ownership.takeOver(async (journal, tenure) => ({
      journal,
      broker: await node.open({ partition: HOME, journal, tenure, lastCheckpoint }),
    }));
    const { claim } = ownership;
    if (claim === undefined) throw new Error('the journal was taken over without a claim');
    node.beHome({ ...opened, claim });
    node.lead();
  }

  #newNode({ cluster }: Ownership): ClusterNode {
    const { clock } = this;
    const { monotonicMs } = clock;
    const { journals, largeBytes, random } = this.#world;
    const log = this.#world.logOf(cluster.coordinator.self.id);
    const node: ClusterNode = new ClusterNode({
      ...cluster,
      partitions: journals.length,
      keptAtHome: [],
      leaseMs: TIMES.leaseMs,
      openJournal: ({ partition, ...request }) => {
        const own = { clock, monotonicMs, log: log.child({ partition }) };
        return openJetStreamJournal({ ...this.streamsOf(partition), ...JOURNAL_SIZES, ...request, ...own });
      },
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
    const partition = options.neighbours?.partition ?? HOME;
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
