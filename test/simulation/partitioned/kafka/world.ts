import * as v from 'valibot';
import { SeededIds } from '../../../../src/base/ids.ts';
import { mergedRecords } from '../../../../src/cluster/transfer/merge-records.ts';
import { settings } from '../../../../src/connectors/kafka/config.ts';
import { GroupCoordinator } from '../../../../src/connectors/kafka/groups/coordinator.ts';
import { groupOperations } from '../../../../src/connectors/kafka/groups/operations.ts';
import { PartitionedCoordinators } from '../../../../src/connectors/kafka/partitioned/coordinators.ts';
import { KEYED_KINDS } from '../../../../src/connectors/kafka/partitioned/records.ts';
import { Topics } from '../../../../src/connectors/kafka/topics/topics.ts';
import { TransactionCoordinator } from '../../../../src/connectors/kafka/transactions/coordinator.ts';
import { transactionOperations } from '../../../../src/connectors/kafka/transactions/operations.ts';
import { KafkaError } from '../../../../src/connectors/kafka/wire/errors.ts';
import type { Broker } from '../../../../src/core/broker-api.ts';
import { BrokerError } from '../../../../src/core/errors.ts';
import { RegistryStore } from '../../../../src/core/registry/registry-store.ts';
import { Disasters, type Disaster } from '../../disasters.ts';
import { Violation } from '../../history.ts';
import type { Member } from '../member.ts';
import { PartitionedWorld } from '../world.ts';
import { Clients, PARTITIONS, TOPIC, type Cluster, type Node } from './clients.ts';

const CONFIG = v.parse(settings, { connectors: { kafka: { externalSchemaRegistry: {} } } }).connectors.kafka;
const TROUBLE_MS = 5_000;
/** A node is removed this soon after the coordinators start, so that it stops at any point of the move. */
const MOVE_MS = 250;
const CALM_MS = 60_000;
const POLL_MS = 25;

/** Runs Kafka's coordinators on every node, and moves their records out of the catalog while clients commit and everything goes wrong. */
export class KafkaWorld extends PartitionedWorld implements Cluster {
  override readonly catalogs = undefined;
  readonly clients = new Clients(this);
  readonly #running = new Map<Member, PartitionedCoordinators>();
  /** The coordinators of the set-up, which write to the catalog as those of 0.4.0 did. */
  #inCatalog: Omit<Node, 'broker'> | undefined;
  #hasMigrationBegun = false;

  override async run(): Promise<this> {
    const unhandled = (error: unknown): void => this.fail(new Error('unhandled rejection', { cause: error }));
    process.on('unhandledRejection', unhandled);
    try {
      this.machines.forEach((_, i) => this.start(i));
      await this.#until(() =>
        this.members.filter(({ answers }) => answers).length < 3 ? 'a node does not serve' : undefined,
      );
      await this.#complete(this.#setUp());
      const removal: Disaster = (all) => all.remove(this.random.below(this.machines.length));
      const disasters = new Disasters(this, [removal, removal]);
      disasters.begin();
      this.calls.supervise(this.#migrate(() => removal(disasters)));
      this.calls.supervise(this.clients.run());
      for (let ms = 0; ms < TROUBLE_MS; ms += POLL_MS) await this.#step();
      this.isEnding = true;
      disasters.end();
      await this.passMs(this.network.lastArrivalAt - this.time.now);
      await this.#until(() => this.calls.waiting ?? this.#leftInCatalog());
      await this.#complete(this.clients.check());
      return this;
    } finally {
      for (const machine of this.machines) machine.process?.kill();
      process.off('unhandledRejection', unhandled);
    }
  }

  async ask<T>(what: string, call: (node: Node) => Promise<T>): Promise<{ value: T } | undefined> {
    await this.calls.pause(1 + this.random.below(POLL_MS));
    const member = await this.calls.anyMember();
    const { groups, transactions } = this.#inCatalog ?? this.#coordinatorsOn(member);
    return this.calls.make(member, what, async (broker: Broker) => {
      try {
        return { value: await call({ broker, groups, transactions }) };
      } catch (error) {
        // A refusal that does not pass shows as a client that is never done.
        throw error instanceof KafkaError ? new BrokerError('unavailable', error.message) : error;
      }
    });
  }

  async insist<T>(what: string, call: (node: Node) => Promise<T>): Promise<T> {
    for (;;) {
      const answer = await this.ask(what, call);
      if (answer !== undefined) return answer.value;
    }
  }

  /** Does for the coordinators what their connector's host does. */
  protected override check(): void {
    if (!this.#hasMigrationBegun) return;
    for (const member of this.members.filter(({ answers }) => answers)) this.#coordinatorsOn(member);
    for (const [member, coordinators] of this.#running) {
      if (member.isServing) continue;
      this.#running.delete(member);
      void coordinators.stop();
    }
  }

  #contextOf({ node, process, name }: Member) {
    const ids = new SeededIds(this.random.below(2 ** 32));
    return { ownBroker: node.broker, clock: process.clock, ids, log: this.logOf(name) };
  }

  #coordinatorsOn(member: Member): PartitionedCoordinators {
    const running = this.#running.get(member);
    if (running !== undefined) return running;
    const { placement } = member.node;
    const started = new PartitionedCoordinators({
      config: CONFIG,
      context: this.#contextOf(member),
      placement,
    });
    started.start(() => undefined);
    this.#running.set(member, started);
    return started;
  }

  async #setUp(): Promise<void> {
    const context = this.#contextOf(this.members.find(({ node }) => node.access.isController)!);
    const groups = new GroupCoordinator(CONFIG, context);
    const transactions = new TransactionCoordinator(CONFIG, context, groups);
    groups.lead();
    transactions.lead();
    this.#inCatalog = { groups: groupOperations(groups), transactions: transactionOperations(transactions) };
    const topic = await this.insist('create the topic', ({ broker }) =>
      new Topics(CONFIG, { ownBroker: broker, ids: new SeededIds(1), log: this.logOf('topics') }).create(
        broker,
        { name: TOPIC, partitions: PARTITIONS },
      ),
    );
    await this.clients.setUp(topic.id);
    await transactions.stop();
    await groups.stop();
    this.#inCatalog = undefined;
  }

  async #migrate(removeNode: () => void): Promise<void> {
    this.#hasMigrationBegun = true;
    this.calls.supervise(this.clients.deleteGroup());
    await this.calls.pause(this.random.below(MOVE_MS));
    if (!this.isEnding) removeNode();
  }

  /** Lets time pass, and checks what a backup of this moment would hold. */
  async #step(): Promise<void> {
    await this.passMs(POLL_MS);
    const registries = this.journals.flatMap((_, partition) => {
      const stores = this.members
        .filter(({ answers }) => answers)
        .map(({ node }) => node.placement.state.storeOf(partition));
      const registry = stores.find((store) => store?.isHeld)?.registry;
      if (registry === undefined) return [];
      if (registry instanceof RegistryStore) return registry;
      throw new Error(`The registry of partition ${partition} cannot be exported`);
    });
    // This also ends the calls to nodes that have died.
    if (this.calls.waiting !== undefined && registries.length === this.journals.length)
      this.clients.checkExport([...mergedRecords(registries)]);
  }

  #leftInCatalog(): string | undefined {
    const left = KEYED_KINDS.find(({ kind }) =>
      this.members.some(({ node }) => node.broker.registry.count(kind) > 0),
    );
    return left && `the catalog still has ${left.kind}`;
  }

  #complete(work: Promise<void>): Promise<void> {
    this.calls.supervise(work);
    return this.#until(() => this.calls.waiting);
  }

  async #until(wrong: () => string | undefined): Promise<void> {
    const endsAt = this.time.now + CALM_MS;
    for (let what = wrong(); what !== undefined; what = wrong()) {
      if (this.time.now > endsAt) throw new Violation(`${what} although there are no faults`);
      await this.#step();
    }
  }
}
