import type { ChannelName } from '../../../src/core/channel-name.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { Violation } from '../history.ts';
import { TAP, TOPIC } from './channels.ts';
import { keyOf } from './ledger.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';

/**
 * How long the cluster may take to recover, and how long it must then stay healthy. A stream that lost a frame may
 * break late.
 */
const CALM_MS = 30_000;
const STEADY_MS = 100;
const POLL_MS = 50;

/** The end of a simulation: waits until the cluster has recovered from the faults, and then checks all invariants. */
export class Ending {
  readonly #world: PartitionedWorld;

  constructor(world: PartitionedWorld) {
    this.#world = world;
  }

  async run(): Promise<void> {
    // A call that its client has given up on may still be in flight.
    const { network, time } = this.#world;
    await this.#world.passMs(network.lastArrivalAt - time.now);
    await this.#steady(() => this.#unhealthy());
    await this.#tap();
    await this.#steady(() => this.#unready() ?? this.#unhealthy());
    await this.#until(STEADY_MS, () => this.#catalogsDiffer());
    this.#compareQueues();
    await this.#empty();
    await this.#readLog();
    this.#world.ledger.checkEnd();
  }

  async #steady(wrong: () => string | undefined): Promise<void> {
    const { time } = this.#world;
    let wellAt = Infinity;
    await this.#until(CALM_MS, () => {
      const problem = wrong();
      wellAt = problem === undefined ? Math.min(wellAt, time.now) : Infinity;
      return time.now >= wellAt + STEADY_MS ? undefined : (problem ?? 'the cluster does not stay healthy');
    });
  }

  /** Waits until `wrong`, which describes the unmet condition, returns undefined. */
  async #until(ms: number, wrong: () => string | undefined): Promise<void> {
    const world = this.#world;
    const endsAt = world.time.now + ms;
    for (let what = wrong(); what !== undefined; what = wrong()) {
      if (world.time.now > endsAt) throw new Violation(`${what} although the faults have ended`);
      await world.passMs(POLL_MS);
    }
  }

  #unhealthy(): string | undefined {
    const { members, machines, journals, calls } = this.#world;
    const ready = members.filter(
      ({ answers, process, node }) => answers && !process.isStopping && node.access.isCurrent,
    );
    if (ready.length < machines.length) return 'a node does not serve';
    const led = members.flatMap(({ node }) => node.own.all()).filter(({ leadership }) => leadership.held);
    if (led.length < journals.length) return 'a partition has no leader';
    const shares = members
      .filter(({ process }) => !process.isGateway)
      .map(({ node }) => node.own.all().filter(({ number }) => number !== CONTROLLER).length);
    const isShared = shares.reduce((sum, share) => sum + share) === journals.length - 1;
    if (!isShared || Math.max(...shares) - Math.min(...shares) > 1) return `the shares are ${shares.join()}`;
    if (led.some(({ broker }) => broker.outboxMessages > 0)) return 'outbox messages are pending';
    return calls.waiting;
  }

  /** Checks that the consumers have followed their queue to each new leader, and kept their credit. */
  async #tap(): Promise<void> {
    const { members } = this.#world;
    const consumers = (): number => this.#leaderOf(TAP)?.node.broker.queueStats(TAP)?.consumers ?? 0;
    await this.#until(CALM_MS, () =>
      consumers() === members.length ? undefined : `${TAP} has ${consumers()} consumers`,
    );
    const messages = [...members, 'one more'].map(() => ({ channel: TAP, body: Buffer.from(TAP) }));
    await this.#world.finish(this.#requireLeaderOf(TAP).node.broker.send(messages, { form: 'send' }));
    await this.#world.passMs(POLL_MS);
    const over = members.find(({ tapped }) => tapped > 1);
    if (over !== undefined)
      throw new Violation(`${over.name} got ${over.tapped} messages on a credit of one`);
    await this.#until(CALM_MS, () =>
      members.every(({ tapped }) => tapped > 0) ? undefined : 'a consumer gets nothing',
    );
  }

  /** Reports messages that are still leased, or set aside because their body could not be read. */
  #unready(): string | undefined {
    for (const { number, broker } of this.#world.members.flatMap(({ node }) => node.own.all())) {
      const ready = broker.queues('').reduce((sum, queue) => sum + (broker.queueStats(queue)?.ready ?? 0), 0);
      if (broker.stats().messages !== ready) return `partition ${number} has messages that nobody gets`;
    }
    return undefined;
  }

  /** The cluster's own records, such as a new node's lease, can be on their way although no client changes anything. */
  #catalogsDiffer(): string | undefined {
    const catalogs = this.#world.members.map(({ node }) =>
      [...node.access.catalog.facts()].map((fact) => JSON.stringify(fact)),
    );
    const fact = catalogs.flat().find((one) => !catalogs.every((facts) => facts.includes(one)));
    return fact && `the catalogs differ in ${fact}`;
  }

  /** Checks that each partition has exactly the queues that the catalog lists. */
  #compareQueues(): void {
    const { members } = this.#world;
    for (const { node } of members) {
      for (const { number, broker } of node.own.all()) {
        const wanted = node.broker
          .queues('')
          .filter((queue) => node.access.catalog.partitionOf({ queue }) === number);
        const made = broker.queues('');
        if (made.join() !== wanted.join())
          throw new Violation(`partition ${number} has ${made.join()}, not ${wanted.join()}`);
      }
    }
  }

  /** Drains all queues, and checks that every node's counts match what was received. */
  async #empty(): Promise<void> {
    const world = this.#world;
    const queues = world.queues.filter(
      (queue) => world.members[0]?.node.broker.queueStats(queue) !== undefined,
    );
    const counts = queues.map((): (number | undefined)[] => []);
    for (const member of world.members) {
      // Read the stats at once, as a connector does, because a partition may be handed over while the next node
      // refreshes.
      await this.#refresh(member, queues);
      queues.forEach((queue, i) => counts[i]?.push(member.node.broker.queueStats(queue)?.ready));
    }
    const taken = await world.finish(Promise.all(queues.map((queue) => this.#take(queue))));
    queues.forEach((queue, i) => {
      if (counts[i]?.some((count) => count !== taken[i]) === true)
        throw new Violation(`the nodes count ${counts[i].join()} in ${queue}, which had ${taken[i]}`);
      const stats = this.#requireLeaderOf(queue).node.broker.queueStats(queue);
      if (stats === undefined || stats.ready + stats.delayed + stats.inFlight + stats.bytes > 0)
        throw new Violation(`${queue} is empty and counts something`);
    });
  }

  /** Retries the refresh, because a link that lost its last frames during the faults breaks only at its next use. */
  async #refresh(member: Member, queues: readonly ChannelName[]): Promise<void> {
    const world = this.#world;
    const state = { isDone: false };
    const ask = async (): Promise<void> => {
      while (!state.isDone) {
        await world.calls.make(member, 'refresh', async (broker) => {
          await broker.refresh(queues);
          state.isDone = true;
        });
        await world.calls.pause(1);
      }
    };
    world.calls.supervise(ask());
    await this.#until(CALM_MS, () => (state.isDone ? undefined : `${member.name} cannot count`));
  }

  async #take(channel: ChannelName): Promise<number> {
    const { ledger } = this.#world;
    const { broker } = this.#requireLeaderOf(channel).node;
    for (let count = 0; ;) {
      const dispatchMode = { kind: 'lease', leaseMs: 60_000 } as const;
      const tokens = await broker.receive({ channel, max: 1000, waitMs: 0, dispatchMode });
      if (tokens.length === 0) return count;
      const keys = tokens.map(keyOf);
      ledger.history.drained(keys);
      count += keys.length;
      ledger.ackAsked(keys);
      await broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
      ledger.acked(keys);
    }
  }

  async #readLog(): Promise<void> {
    const world = this.#world;
    const own = world.members.map(({ node }) => node.broker.ledPartitionOf('log', TOPIC)).find(Boolean);
    if (own === undefined) throw new Violation(`nobody has ${TOPIC}`);
    for (let fromSequence = 1; ;) {
      const events = await world.finish(own.readLog({ channel: TOPIC, fromSequence, max: 1000 }));
      if (events.length === 0) return;
      world.ledger.dispatched(events, own.leadership.epoch, own.number);
      world.ledger.history.drained(events.map(keyOf));
      fromSequence += events.length;
    }
  }

  #leaderOf(queue: ChannelName): Member | undefined {
    return this.#world.members.find(({ node }) => node.broker.ledPartitionOf('queue', queue) !== undefined);
  }

  #requireLeaderOf(queue: ChannelName): Member {
    const leader = this.#leaderOf(queue);
    if (leader === undefined) throw new Violation(`nobody has ${queue} although the faults have ended`);
    return leader;
  }
}
