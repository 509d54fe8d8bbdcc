// A node imports these when it first needs them, which must not take real time.
import '../../../../../src/connectors/gcp/registry/catalog.ts';
import '../../../../../src/connectors/kafka/partitioned/coordinators.ts';
import '../../../../../src/connectors/kafka/protocol.ts';
import type { Member } from '../../../../../src/cluster/contract.ts';
import { SimulatedBucket } from '../../../../support/simulated/bucket.ts';
import { Disasters } from '../../../disasters.ts';
import { Violation } from '../../../history.ts';
import { configOf, ConnectorHost } from '../../connectors/connector-host.ts';
import { VirtualRuntime } from '../../connectors/runtime.ts';
import type { MemberParts } from '../../node.ts';
import { loadOutbox, PartitionedWorld } from '../../world.ts';
import { Connection } from './connection.ts';
import { ShareLedger } from './ledger.ts';
import { ShareMember } from './member.ts';
import { hasNoLag, join, PARTITIONS, produce, readDeadLetters, shareSettings } from './topics.ts';

const TROUBLE_MS = 5_000;
const CALM_MS = 60_000;
const POLL_MS = 25;
const MEMBERS = ['a', 'b', 'c', 'd'];

/**
 * - `lock`: a record that a member holds under an unexpired lock goes to nobody else, does not come again, and can be acknowledged.
 * - `limit`: a record is dropped or dead-lettered at its delivery limit only if it was sent to members that often.
 * - `finished`: a record that was accepted or rejected does not come again.
 * - `dead letters`: a record that was not accepted has exactly one dead letter, with the right cause.
 */
export type Rule = 'lock' | 'limit' | 'finished' | 'dead letters';

/** Runs the Kafka connector on three nodes, with members of a share group that stay connected while everything goes wrong. */
export class ShareWorld extends PartitionedWorld {
  readonly deliveryLimit = 2 + this.random.below(2);
  readonly hasDeadLetters = this.random.chance(0.6);
  override readonly witness = new SimulatedBucket(this.time);
  override readonly catalogs = undefined;
  readonly shares = new ShareLedger(this);
  topicId = '';
  /** When a machine's wall clock last jumped, which can end locks early. */
  clockJumpedAt = -Infinity;
  /** Set when the group has finished every record. */
  isOver = false;
  readonly #config = configOf(shareSettings(this.deliveryLimit, this.hasDeadLetters));
  readonly #runtime = new VirtualRuntime(this.time, this.random);
  /** The members of the cluster that have not ended, each with the members that it sees. */
  readonly #hosts = new Map<ConnectorHost, readonly Member[]>();
  readonly #connections: Connection[] = [];
  #wallOffsetsMs = 0;

  override async run(): Promise<this> {
    await loadOutbox();
    const unhandled = (error: unknown): void => this.fail(new Error('unhandled rejection', { cause: error }));
    process.on('unhandledRejection', unhandled);
    await this.#runtime.install();
    try {
      this.machines.forEach((_, i) => this.start(i));
      await this.#complete('the set-up', this.#setUp());
      const disasters = new Disasters(this, [() => this.#slowNats(), () => this.#slowNats()]);
      disasters.begin();
      for (const [i, name] of MEMBERS.entries())
        this.calls.supervise(new ShareMember(this, name, i % 2 === 0).run());
      const producing = this.#produce();
      await this.passMs(TROUBLE_MS);
      this.isEnding = true;
      this.tell('the faults end');
      disasters.end();
      await this.#complete('the last send', producing);
      await this.#complete("the group's work", this.#checkEnd());
      return this;
    } finally {
      for (const machine of this.machines) machine.process?.kill();
      this.#runtime.uninstall();
      process.off('unhandledRejection', unhandled);
    }
  }

  override connectorsOf(parts: MemberParts): ConnectorHost {
    const host = new ConnectorHost(this, parts, this.#config);
    this.#hosts.set(host, parts.coordinator.members());
    parts.coordinator.watchMembers((members) => {
      if (this.#hosts.has(host)) this.#hosts.set(host, members);
    });
    return host;
  }

  violate(rule: Rule, text: string): void {
    this.tell(`VIOLATION of ${rule}: ${text}`);
    this.fail(new Violation(`${rule}: ${text}`));
  }

  /** Connects to the preferred node if that serves, and otherwise to any. */
  async connect(preferred?: ConnectorHost): Promise<Connection> {
    for (let pauseMs = this.random.below(5); ; pauseMs = POLL_MS) {
      await this.calls.pause(pauseMs);
      const hosts = this.#serving;
      const host = hosts.find((one) => one === preferred) ?? hosts[this.random.below(hosts.length)];
      if (host === undefined) continue;
      const connection = new Connection(this.time, host, this.#connections.length + 1);
      this.#connections.push(connection);
      return connection;
    }
  }

  protected override newTicks(): { next(): Promise<void>; end(): void } {
    return { next: () => this.#runtime.settle(), end: () => undefined };
  }

  /** Notes the two events that may end a lock early: a jump of a clock, and a node that leaves the cluster or seems to have left. */
  protected override check(): void {
    const { now } = this.time;
    const wallOffsetsMs = this.machines.reduce((sum, { faults }) => sum + faults.wallOffsetMs, 0);
    if (wallOffsetsMs !== this.#wallOffsetsMs) this.clockJumpedAt = now;
    this.#wallOffsetsMs = wallOffsetsMs;
    for (const [host, members] of this.#hosts) {
      if (!host.isAlive || host.isStopping) host.troubledUntil = Infinity;
      if (!host.isAlive) this.#bury(host);
      for (const other of this.#hosts.keys())
        if (other !== host && !members.some(({ id }) => id === other.id))
          other.troubledUntil = Math.max(other.troubledUntil, now + POLL_MS);
    }
  }

  get #serving(): ConnectorHost[] {
    return [...this.#hosts.keys()].filter(({ member, isStopping }) => member.answers && !isStopping);
  }

  /** The sockets of a process close when it ends. */
  #bury(host: ConnectorHost): void {
    this.#hosts.delete(host);
    this.time.after(1, () => {
      for (const connection of this.#connections) if (connection.host === host) connection.close();
    });
  }

  /** NATS answers all nodes so slowly that impatient members abandon their requests, but no leader changes. */
  #slowNats(): void {
    const delayMs = 100 + this.random.below(200);
    this.tell(`NATS takes up to ${delayMs} ms`);
    for (const { process } of this.machines) process?.setFaults(0, delayMs);
    this.time.after(300 + this.random.below(1000), () => {
      for (const { process } of this.machines) process?.setFaults(0, 0);
    });
  }

  /** Repeats a request on new connections until it has a result. */
  async #insist<T>(request: (connection: Connection) => Promise<T | undefined | false>): Promise<T> {
    for (;;) {
      const connection = await this.connect();
      const result = await request(connection);
      connection.close();
      if (result !== undefined && result !== false) return result;
      await this.calls.pause(4 * POLL_MS);
    }
  }

  async #setUp(): Promise<void> {
    while (this.#serving.length < this.machines.length) await this.calls.pause(POLL_MS);
    for (const name of MEMBERS) this.topicId = await this.#insist((connection) => join(connection, name));
  }

  async #produce(): Promise<void> {
    while (!this.isEnding) {
      const partition = this.random.below(PARTITIONS.length);
      const count = 1 + this.random.below(3);
      const first = await this.#insist((connection) => produce(connection, partition, count));
      for (let i = 0; i < count; i++) this.shares.confirmed(`${partition}/${first + i}`);
      await this.calls.pause(this.random.below(100));
    }
  }

  async #checkEnd(): Promise<void> {
    await this.#insist(hasNoLag);
    this.isOver = true;
    const isMoving = (): boolean =>
      this.#serving.length < this.machines.length ||
      this.journals.some((_, i) => !this.members.some(({ node }) => node.own.get(i)?.leadership.held)) ||
      this.members.some(({ node }) => node.own.all().some(({ broker }) => broker.outboxMessages > 0));
    while (isMoving()) await this.calls.pause(POLL_MS);
    const deadLetters = this.hasDeadLetters ? await this.#insist(readDeadLetters) : undefined;
    // The lag can be gone before the member that has accepted the last record gets its answer.
    while (this.shares.open > 0) await this.calls.pause(POLL_MS);
    this.shares.checkEnd(deadLetters);
  }

  async #complete(what: string, work: Promise<void>): Promise<void> {
    const state = { isDone: false };
    const endsAt = this.time.now + CALM_MS;
    this.calls.supervise(work.then(() => (state.isDone = true)));
    await this.pass(() => state.isDone || this.time.now > endsAt);
    if (!state.isDone) throw new Violation(`${what} does not end although there are no faults`);
  }
}
