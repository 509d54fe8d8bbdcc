import { Closed, type Channel, type Connection } from '../client.ts';
import type { Holding, Message, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const INPUT: QueueModel = { name: 'tx-in' };
const OUTPUTS: readonly QueueModel[] = [{ name: 'tx-out-a' }, { name: 'tx-out-b' }];

/** One transaction, which acknowledges its input and publishes a message to each output. */
interface Attempt {
  readonly input: Message;
  readonly outputs: readonly Message[];
  outcome: 'committed' | 'rolled back' | 'unknown';
}

/** Workers process each message in a transaction. So each input must have its outputs exactly once, whatever happens. */
export class Transactions implements Workload {
  readonly #world: AmqpWorld;
  readonly #attempts: Attempt[] = [];

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    for (const { name } of [INPUT, ...OUTPUTS]) await this.#world.clients.declare(connection, name);
  }

  start(): void {
    const { clients } = this.#world;
    clients.produce(() => ({ routingKey: INPUT.name, routes: [[INPUT]] }), { pauseMs: 180, burst: 2 });
    for (const model of OUTPUTS) clients.drain({ model, prefetch: 10 });
    for (let i = 0; i < 2; i++) clients.keep((connection) => this.#work(connection));
  }

  async check(): Promise<void> {
    this.#checkAttempts();
    await this.#world.clients.insist((connection) => this.#checkRefusals(connection));
  }

  /** A commit stores nothing if one of its queues is full, or if it acknowledges in two partitions. */
  async #checkRefusals(connection: Connection): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    const [full, other] = ['tx-full', 'tx-other'] as const;
    const commit = async (prepare: (channel: Channel) => Promise<void>): Promise<boolean> => {
      const channel = await connection.channel();
      channel.subscribers.set('', {
        onDelivery: ({ tag }) => channel.send('basic.ack', { deliveryTag: tag }),
        onCancel: () => undefined,
      });
      await channel.call('tx.select', {});
      await prepare(channel);
      return (await channel.ask('tx.commit', {}, 406)) !== 406;
    };
    const fill = async (channel: Channel): Promise<void> => {
      for (const routingKey of [other, full]) channel.post({ routingKey }, routingKey);
    };
    const take = async (channel: Channel): Promise<void> => {
      for (const queue of [other, full]) await channel.call('basic.get', { queue });
    };
    await clients.declare(connection, full, { 'x-max-length': 1, 'x-overflow': 'reject-publish' });
    await clients.declare(connection, other);
    const outcomes = [await commit(fill)];
    // A commit's messages reach other partitions a moment later.
    await world.calls.pause(200);
    outcomes.push(await commit(fill), await commit(take));
    const wanted = [true, false, world.partitionOf(full) === world.partitionOf(other)];
    if (outcomes.join() !== wanted.join())
      world.violate('transaction', `the commits end as ${outcomes.join()}, not ${wanted.join()}`);
    for (const queue of [full, other]) await connection.ask('queue.delete', { queue });
  }

  #checkAttempts(): void {
    const world = this.#world;
    const applied = new Set<Message>();
    for (const { input, outputs, outcome } of this.#attempts) {
      const arrived = outputs.filter(({ latest }) => latest.size > 0).length;
      const allowed = { committed: [outputs.length], 'rolled back': [0], unknown: [0, outputs.length] }[
        outcome
      ];
      if (!allowed.includes(arrived))
        world.violate(
          'transaction',
          `${arrived} outputs of ${input.id} have arrived, and their transaction is ${outcome}`,
        );
      if (arrived > 0 && applied.has(input))
        world.violate('transaction', `${input.id} has been processed twice`);
      if (arrived > 0) applied.add(input);
    }
    for (const { input } of this.#attempts)
      if (!applied.has(input) && input.outcome === 'confirmed')
        world.violate('transaction', `${input.id} is gone without its outputs`);
  }

  async #work(connection: Connection): Promise<void> {
    const world = this.#world;
    const channel = await connection.channel();
    const waiting: Holding[] = [];
    await channel.call('tx.select', {});
    await world.clients.consume(channel, {
      model: INPUT,
      prefetch: 2,
      handle: (holding) => waiting.push(holding),
    });
    while (!world.isOver) {
      await channel.during(waiting.length > 0 ? world.clients.hold() : world.calls.pause(25));
      const [holding] = waiting;
      if (holding === undefined) continue;
      const outcome = await this.#process(channel, holding);
      if (!channel.isOpen) return;
      if (outcome === 'committed') waiting.shift();
    }
  }

  async #process(channel: Channel, holding: Holding): Promise<Attempt['outcome']> {
    const world = this.#world;
    const { messages } = world;
    await world.faults.provoke(world.partitionOf(INPUT.name));
    if (!world.isEnding && world.random.chance(0.4)) await world.untilChange(1_000);
    if (world.random.chance(0.4)) while (world.lacksLeader(INPUT.name)) await world.calls.pause(20);
    const outputs = OUTPUTS.map((model) => {
      const message = messages.add(channel, [[model]]);
      channel.post({ routingKey: model.name }, message.id);
      return message;
    });
    const attempt: Attempt = { input: holding.message, outputs, outcome: 'rolled back' };
    this.#attempts.push(attempt);
    channel.send('basic.ack', { deliveryTag: holding.delivery.tag });
    if (world.random.chance(0.1)) await channel.call('tx.rollback', {});
    else attempt.outcome = await this.#commit(channel, holding);
    // A commit never stores a message twice.
    for (const message of outputs)
      Object.assign(message, {
        answeredAt: message.sentAt,
        outcome: attempt.outcome === 'committed' ? 'confirmed' : 'unknown',
      });
    return attempt.outcome;
  }

  /** With numbered calls, only a node that is ending may leave an outcome unknown, whatever trouble it has. */
  async #requireEnded({ connection: { host }, name }: Channel, error: Closed): Promise<void> {
    await this.#world.recovered();
    if (host.isAlive) this.#world.violate('transaction', `a commit on ${name} fails with ${error.message}`);
  }

  async #commit(channel: Channel, holding: Holding): Promise<Attempt['outcome']> {
    const world = this.#world;
    const { messages } = world;
    if (world.lacksLeader(INPUT.name)) world.reach('a commit during a change of leader');
    if (world.epochOf(INPUT.name) !== holding.epoch) world.reach('a commit across a change of leader');
    holding.reader.held.delete(holding);
    messages.settled(holding, 'committing');
    try {
      await channel.call('tx.commit', {});
      messages.settled(holding, 'committed');
      return 'committed';
    } catch (error) {
      if (!(error instanceof Closed)) throw error;
      const isRolledBack = /rolled back|partial tx completion/.test(error.message);
      if (channel.connection.isSafe)
        world.violate(
          isRolledBack ? 'held' : 'clients',
          `the commit of ${holding.message.id} on ${channel.name} fails with ${error.message}`,
        );
      if (error.code === 406 && !isRolledBack) world.calls.supervise(this.#requireEnded(channel, error));
      if (isRolledBack) return 'rolled back';
      // The last check finds out whether it is gone.
      messages.acknowledged(holding.message, INPUT);
      return 'unknown';
    }
  }
}
