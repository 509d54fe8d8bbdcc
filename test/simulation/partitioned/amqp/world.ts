// A node imports these when it first needs them, which must not take real time.
import '../../../../src/connectors/amqp/cluster/amqp-cluster.ts';
import '../../../../src/connectors/amqp/delays/due-messages.ts';
import '../../../../src/connectors/amqp/management/api.ts';
import '../../../../src/connectors/amqp/protocol.ts';
import '../../../../src/connectors/amqp/shovels/shovel.ts';
import '../../../../src/connectors/gcp/registry/catalog.ts';
import { ClusterBroker } from '../../../../src/cluster/facade/cluster-broker.ts';
import { CLUSTER_LIMITS } from '../../../../src/connectors/amqp/cluster/limits.ts';
import { AMQP_LIMITS } from '../../../../src/connectors/amqp/config.ts';
import { AmqpServer } from '../../../../src/connectors/amqp/server.ts';
import type { AdminContext } from '../../../../src/connectors/amqp/shovels/running.ts';
import type { Broker } from '../../../../src/core/broker-api.ts';
import { CONTROLLER } from '../../../../src/core/ports/peer-partitions.ts';
import type { Change } from '../../../../src/core/registry/types.ts';
import { SimulatedBucket } from '../../../support/simulated/bucket.ts';
import { TIMES } from '../../base-process.ts';
import type { BaseWorldOptions } from '../../base-world.ts';
import { Violation } from '../../history.ts';
import { orRefusal } from '../calls.ts';
import type { Member } from '../member.ts';
import type { MemberParts } from '../node.ts';
import { loadOutbox, PartitionedWorld } from '../world.ts';
import { Clients, signal } from './clients.ts';
import { watchEarlyDispatch } from './early-dispatch.ts';
import { Faults, type Weather } from './faults.ts';
import { channelOf, Host } from './host.ts';
import { Ledger } from './ledger.ts';
import { leftBehind } from './rest.ts';
import type { RareState, Rule } from './rules.ts';
import { VirtualRuntime } from '../connectors/runtime.ts';
import { workloadsOf, type Workload } from './workloads/index.ts';

const WEATHERS: readonly Weather[] = ['planned', 'failures', 'planned', 'failures', 'chaos'];
const TROUBLE_MS = 5_000;
/** How long the cluster may take for each step of the ending. */
const CALM_MS = 40_000;
const POLL_MS = 25;

interface AmqpWorldOptions extends BaseWorldOptions {
  /** The rules whose violations do not fail the run, for a look at what else a failing seed breaks. */
  readonly unchecked?: readonly Rule[];
  /** Replaces the workloads that the seed would choose. */
  readonly only?: new (world: AmqpWorld) => Workload;
}

export function weatherOf(seed: number): Weather {
  return WEATHERS[seed % WEATHERS.length] as Weather;
}

/** Runs the AMQP connector on three nodes, with clients that stay connected while nodes restart, fail and return. */
export class AmqpWorld extends PartitionedWorld {
  readonly weather = weatherOf(this.seed);
  readonly isPlanned = this.weather === 'planned';
  /** Whether the nodes follow RabbitMQ 4.2. */
  readonly hasVersion = this.seed % 11 < 4;
  override readonly witness = new SimulatedBucket(this.time);
  override readonly catalogs = undefined;
  readonly messages = new Ledger(this);
  readonly clients = new Clients(this);
  readonly faults = new Faults(this);
  /** Every member that there has been. */
  readonly hosts: Host[] = [];
  readonly reached = new Map<RareState, number>();
  /** The first violation of each unchecked rule. */
  readonly tolerated = new Map<Rule, string>();
  /** Set when all messages have arrived, and the clients leave. */
  isOver = false;
  readonly #over = signal();
  readonly #runtime = new VirtualRuntime(this.time, this.random);
  readonly #unchecked: readonly Rule[];
  readonly #workloads: readonly Workload[];
  /** By partition, the epoch of its latest leader. */
  readonly #epochs: number[] = [];
  readonly #gone = new Set<Host>();
  /** The sends that have no outcome yet. They outlive their connections. */
  readonly #sends = new Map<Promise<unknown>, ClusterBroker>();
  #change = signal();

  constructor(options: AmqpWorldOptions) {
    super(options);
    this.#unchecked = options.unchecked ?? [];
    this.#workloads = options.only === undefined ? workloadsOf(this) : [new options.only(this)];
    if (this.weather === 'chaos') return;
    for (const { faults } of this.machines) faults.wallOffsetMs /= 10;
    for (const { log, checkpoints } of this.journals)
      for (const stream of [log, checkpoints])
        Object.assign(stream, { wrongShare: 0, hasSilentReplica: false });
  }

  get over(): Promise<unknown> {
    return this.#over.promise;
  }

  get serving(): readonly Host[] {
    return this.hosts.filter(({ accepts }) => accepts);
  }

  override async run(): Promise<this> {
    await loadOutbox();
    const unhandled = (error: unknown): void => this.fail(new Error('unhandled rejection', { cause: error }));
    process.on('unhandledRejection', unhandled);
    await this.#runtime.install();
    // It is four node leases in the product too.
    this.#runtime.replace(CLUSTER_LIMITS, 'silenceMs', 4 * TIMES.leaseMs);
    // Small, so that several batches wait for a partition's next leader.
    this.#runtime.replace(AMQP_LIMITS, 'batchMessages', 2 + (this.seed % 7));
    this.#watchServers();
    this.#watchSends();
    watchEarlyDispatch(this, this.#runtime);
    try {
      this.tell(`${this.weather}: ${this.#workloads.map(({ constructor }) => constructor.name).join(', ')}`);
      await this.#setUp();
      this.faults.begin();
      await this.passMs(TROUBLE_MS);
      await this.#end();
      return this;
    } finally {
      for (const machine of this.machines) machine.process?.kill();
      this.#runtime.uninstall();
      process.off('unhandledRejection', unhandled);
    }
  }

  override connectorsOf(parts: MemberParts): Host {
    const host = new Host(this, parts);
    if (this.faults.affects(parts.member.process)) host.troubledUntil = Infinity;
    this.hosts.push(host);
    return host;
  }

  onStarted(host: Host): void {
    for (const workload of this.#workloads) workload.onStarted?.(host);
  }

  /** The ledger of this simulation knows only what clients see. */
  override dispatched(): void {}

  violate(rule: Rule, text: string): void {
    this.tell(`VIOLATION of ${rule}: ${text}`);
    if (!this.#unchecked.includes(rule)) this.fail(new Violation(`${rule}: ${text}`));
    else if (!this.tolerated.has(rule)) this.tolerated.set(rule, text);
  }

  reach(state: RareState): void {
    this.reached.set(state, (this.reached.get(state) ?? 0) + 1);
  }

  /** Waits until `wrong`, which describes a violation, returns undefined. */
  async eventually(rule: Rule, ms: number, wrong: () => Promise<string | undefined>): Promise<void> {
    const endsAt = this.time.now + ms;
    for (let what = await wrong(); what !== undefined; what = await wrong()) {
      if (this.time.now > endsAt) {
        this.violate(rule, what);
        return;
      }
      await this.calls.pause(POLL_MS);
    }
  }

  /** Changes the registry through any node, as the admin API would, and repeats that until it is confirmed. */
  async change(change: Change): Promise<void> {
    for (;;) {
      const member = await this.calls.anyMember();
      await this.#enter(member);
      const ask = (broker: Broker) => orRefusal(broker.change([change]), 'precondition');
      if (Array.isArray(await this.calls.make(member, JSON.stringify(change), ask))) return;
      await this.calls.pause(POLL_MS);
    }
  }

  /** Runs what the management API would run on that node. No fault may strike meanwhile. */
  async on<T>(host: Host, work: (amqp: AdminContext) => Promise<T>): Promise<T> {
    await this.#enter(host.member);
    if (host.amqp === undefined) throw new Error(`${host.id} has no AMQP connector`);
    return work(host.amqp);
  }

  /** Resolves in an event of its own, whose timers belong to that member's process. */
  async #enter({ process }: Member): Promise<void> {
    await this.calls.pause(0);
    this.time.running = process.clock;
  }

  async recovered(): Promise<void> {
    while (this.unhealthy() !== undefined) await this.calls.pause(POLL_MS);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)] as T;
  }

  async anyHost(): Promise<Host> {
    while (this.serving.length === 0) await this.calls.pause(POLL_MS);
    return this.pick(this.serving);
  }

  /** Waits until a leadership ends, for `ms` at most. */
  async untilChange(ms: number): Promise<void> {
    await Promise.race([
      this.calls.pause(ms),
      this.#change.promise.then(() => this.calls.pause(this.random.below(15))),
    ]);
  }

  /** A pause that often ends early when a leadership ends. Calls at that moment are too rare to leave to chance. */
  nap(ms: number): Promise<void> {
    return this.random.chance(0.3) ? this.untilChange(ms) : this.calls.pause(ms);
  }

  partitionOf(queue: string): number {
    const { catalog } = (
      this.leaderOf(CONTROLLER) ??
      this.hosts.findLast(({ member }) => member.isServing) ??
      this.hosts[0]!
    ).member.node.access;
    return catalog.partitionOf({ queue: channelOf(queue) });
  }

  leaderOf(partition: number): Host | undefined {
    return this.hosts.find(
      ({ isAlive, member }) =>
        isAlive && !member.process.isPaused && member.node.own.get(partition)?.leadership.held === true,
    );
  }

  lacksLeader(queue: string): boolean {
    return this.leaderOf(this.partitionOf(queue)) === undefined;
  }

  /** It changes when the queue gets a new leader. */
  epochOf(queue: string): number {
    return this.epochOfPartition(this.partitionOf(queue));
  }

  epochOfPartition(partition: number): number {
    const epoch = this.leaderOf(partition)?.member.node.own.get(partition)?.leadership.epoch;
    return (this.#epochs[partition] = epoch ?? this.#epochs[partition] ?? 0);
  }

  unhealthy(): string | undefined {
    const ready = this.serving.filter(
      ({ isStopping, member }) => !isStopping && !member.process.isSevered && member.node.access.isCurrent,
    );
    if (ready.length < this.machines.length) return 'a node does not serve';
    if (this.journals.some((_, partition) => this.leaderOf(partition) === undefined))
      return 'a partition has no leader';
    const shares = ready
      .filter(({ member }) => !member.process.isGateway)
      .map(({ member }) => member.node.own.all().filter(({ number }) => number !== CONTROLLER).length);
    return Math.max(...shares) - Math.min(...shares) > 1 ? `the shares are ${shares.join()}` : undefined;
  }

  protected override newTicks(): { next(): Promise<void>; end(): void } {
    return { next: () => this.#runtime.settle(), end: () => undefined };
  }

  /** Comparing the catalogs after each step would take a tenth of the time. */
  protected override checkMember(): void {}

  protected override onLeadershipEnded(): void {
    this.#change.fire();
    this.#change = signal();
  }

  #watchServers(): void {
    const restore = Reflect.get(AmqpServer.prototype, 'restore');
    const hostNow = (): Host | undefined =>
      this.hosts.findLast(({ member }) => member.process.clock === this.time.running);
    this.#runtime.replace(AmqpServer.prototype, 'restore', function (this: AmqpServer) {
      const host = hostNow();
      if (host !== undefined) host.amqp = this.shared.amqp as AdminContext;
      return restore.call(this);
    });
  }

  #watchSends(): void {
    const send = Reflect.get(ClusterBroker.prototype, 'send');
    const sends = this.#sends;
    this.#runtime.replace(ClusterBroker.prototype, 'send', function (this: ClusterBroker, ...args) {
      const answer = send.apply(this, args);
      const end = (): void => void sends.delete(answer);
      sends.set(answer, this);
      answer.then(end, end);
      return answer;
    });
  }

  /** An unconfirmed publish may still be stored, so the last checks can count messages only when these sends have ended. */
  async #awaitSends(): Promise<void> {
    const open = [...this.#sends];
    const isOpenAt = ({ member }: Host): boolean =>
      open.some(([answer, broker]) => broker === member.node.broker && this.#sends.has(answer));
    await this.#until(() => (this.serving.some(isOpenAt) ? 'a send has no outcome' : undefined));
  }

  async #setUp(): Promise<void> {
    this.machines.forEach((_, i) => this.start(i));
    await this.#until(() =>
      this.members.filter(({ answers }) => answers).length < 3 ? 'a node does not start' : undefined,
    );
    await this.#until(() => this.unhealthy());
    await this.#complete('the set-up', () =>
      Promise.all(this.#workloads.map((one) => this.clients.insist((connection) => one.setUp(connection)))),
    );
    for (const workload of this.#workloads) workload.start();
    await this.passMs(200);
  }

  async #end(): Promise<void> {
    this.isEnding = true;
    this.tell('the faults end');
    this.faults.end();
    await this.#until(() => this.unhealthy() ?? (this.faults.areOver ? undefined : 'a fault goes on'));
    await this.passMs(this.network.lastArrivalAt - this.time.now);
    await this.#until(() => this.#unanswered());
    await this.#awaitSends();
    await this.#awaitMessages();
    await this.#complete('the last checks', () =>
      Promise.all(this.#workloads.map(async (one) => one.check?.())),
    );
    await this.#awaitMessages();
    this.messages.checkAcknowledgements();
    this.tell('the clients leave');
    this.isOver = true;
    this.#over.fire();
    await this.#until(() => this.#unanswered() ?? this.calls.waiting);
    await this.#complete('the clean-up', () =>
      Promise.all(this.#workloads.map(async (one) => one.cleanUp?.())),
    );
    await this.#until(() => this.unhealthy() ?? leftBehind(this));
    this.messages.checkReturned();
    if (this.seed % 4 === 0) await this.#cutPower();
  }

  /** Transient definitions last until all nodes have stopped. */
  async #cutPower(): Promise<void> {
    await this.#complete('the last declaration', () =>
      this.clients.insist((connection) => connection.ask('queue.declare', { queue: 'transient' })),
    );
    this.tell('all nodes crash');
    for (const [i, { process }] of this.machines.entries()) {
      process?.kill();
      this.start(i);
    }
    await this.#until(() => this.unhealthy() ?? leftBehind(this));
  }

  /** Waits until every confirmed message has been acknowledged, and no queue has another. */
  async #awaitMessages(): Promise<void> {
    const endsAt = this.time.now + CALM_MS;
    const { histories } = this.messages;
    const isWaiting = (): boolean => {
      this.messages.noteDrops();
      return [...histories].some(
        ([rule, { missing }]) => !this.#unchecked.includes(rule) && missing.length > 0,
      );
    };
    const hasStored = (): boolean =>
      this.members.some(({ node }) =>
        node.own.all().some(({ broker }) => broker.stats().messages + broker.outboxMessages > 0),
      );
    while ((isWaiting() || hasStored()) && this.time.now < endsAt) await this.#step();
    for (const [rule, history] of histories) {
      const { loss } = history;
      if (loss !== undefined) this.violate(rule, loss);
    }
    await this.passMs(POLL_MS);
  }

  #unanswered(): string | undefined {
    return [...this.clients.connections].map(({ waiting }) => waiting).find(Boolean);
  }

  async #complete(what: string, work: () => Promise<unknown>): Promise<void> {
    const state = { isDone: false };
    this.calls.supervise(work().then(() => (state.isDone = true)));
    await this.#until(() => (state.isDone ? undefined : (this.#unanswered() ?? `${what} does not end`)));
  }

  async #until(wrong: () => string | undefined): Promise<void> {
    const endsAt = this.time.now + CALM_MS;
    for (let what = wrong(); what !== undefined; what = wrong()) {
      if (this.time.now > endsAt) throw new Violation(`rest: ${what} although there are no faults`);
      await this.#step();
    }
  }

  #step(): Promise<void> {
    return this.passMs(POLL_MS);
  }

  /** The sockets of a process close when it ends. */
  protected override check(): void {
    super.check();
    for (const host of this.hosts) {
      if (host.isAlive || this.#gone.has(host)) continue;
      this.#gone.add(host);
      this.calls.giveUpOnEnded();
      this.time.after(1, () => {
        for (const connection of this.clients.connections)
          if (connection.host === host) connection.end(0, 'the process has ended');
      });
    }
  }
}
