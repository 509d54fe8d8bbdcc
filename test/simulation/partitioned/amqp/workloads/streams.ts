import { audit } from '../../../../support/history/named-history.ts';
import { table, type Connection } from '../client.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const QUEUE = 'events';
const READ_MS = 5_000;

/** Readers of a stream go on from their last offset when they reconnect. They see the same events without a gap, and all confirmed ones. */
export class Streams implements Workload {
  readonly #world: AmqpWorld;
  readonly #confirmed: string[] = [];
  /** By offset. */
  readonly #events: string[] = [];
  /** The next offset of each reader. */
  readonly #offsets = [0, 0];
  #published = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  setUp(connection: Connection): Promise<void> {
    return this.#world.clients.declare(connection, QUEUE, { 'x-queue-type': 'stream' });
  }

  start(): void {
    const world = this.#world;
    world.clients.keep(
      (connection) => this.#publish(connection),
      () => world.isEnding,
    );
    for (const reader of this.#offsets.keys())
      world.clients.keep((connection) => this.#read(connection, reader));
  }

  async check(): Promise<void> {
    const world = this.#world;
    await world.eventually('loss', READ_MS, async () => {
      const read = new Set(this.#events.slice(0, Math.min(...this.#offsets)));
      const claims = [...read].map((body) => [body, 'possible'] as const);
      const confirmed = this.#confirmed.map((body) => [body, 'owed'] as const);
      return audit('a reader of the stream', [...claims, ...confirmed], read).violations[0]?.message;
    });
    const confirmed = new Set(this.#confirmed);
    const stored = this.#events.filter((body) => confirmed.has(body));
    if ((world.isPlanned ? stored : [...new Set(stored)]).join() !== this.#confirmed.join())
      world.violate('order', 'the stream does not have the confirmed events in their order');
  }

  async #publish(connection: Connection): Promise<void> {
    const world = this.#world;
    const channel = await world.clients.confirming(connection);
    while (!world.isEnding) {
      const bodies = Array.from({ length: 1 + world.random.below(3) }, () => `e${++this.#published}`);
      const outcomes = await Promise.all(bodies.map((body) => channel.publish({ routingKey: QUEUE }, body)));
      this.#confirmed.push(...bodies.filter((_, i) => outcomes[i] === 'confirmed'));
      if (outcomes.includes('refused') && connection.isSafe)
        world.violate('clients', `${bodies.join()} is refused`);
      await channel.during(world.nap(world.random.below(200)));
    }
  }

  async #read(connection: Connection, reader: number): Promise<void> {
    const world = this.#world;
    const channel = await connection.channel();
    channel.subscribers.set(QUEUE, {
      onDelivery: ({ tag, body, properties }) => {
        if (!channel.isOpen) return;
        const offset = Number(properties.headers?.get('x-stream-offset')?.value);
        if (offset !== this.#offsets[reader] || (this.#events[offset] ??= body) !== body)
          world.violate('order', `${channel.name} reads ${body} at the offset ${offset}`);
        this.#offsets[reader] = offset + 1;
        channel.send('basic.ack', { deliveryTag: tag });
      },
      onCancel: () => {
        if (connection.isSafe)
          world.violate('clients', `the stream's reader on ${channel.name} is cancelled`);
        connection.abort();
      },
    });
    await channel.call('basic.qos', { prefetchCount: 3 });
    const from = table({ 'x-stream-offset': this.#offsets[reader] });
    await channel.call('basic.consume', { queue: QUEUE, consumerTag: QUEUE, arguments: from });
    await channel.during(world.over);
  }
}
