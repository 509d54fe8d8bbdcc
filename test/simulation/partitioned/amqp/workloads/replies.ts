import type { Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const REQUESTS: QueueModel = { name: 'requests' };
const REPLY_TO = 'amq.rabbitmq.reply-to';
const REPLIES = 4;
const ARRIVAL_MS = 300;

/** A server answers each request with several direct replies. They arrive in order, at most once, and all of them if both nodes stay. */
export class Replies implements Workload {
  readonly #world: AmqpWorld;
  /** By batch: how many of its replies have been received, or skipped. */
  readonly #received: number[] = [];

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  setUp(connection: Connection): Promise<void> {
    return this.#world.clients.declare(connection, REQUESTS.name);
  }

  start(): void {
    const world = this.#world;
    world.clients.drain({
      model: REQUESTS,
      prefetch: 5,
      handle: (request) => world.calls.supervise(this.#answer(request)),
    });
    for (let i = 0; i < 2; i++)
      world.clients.keep(
        (connection) => this.#request(connection),
        () => world.isEnding,
      );
  }

  async #request(connection: Connection): Promise<void> {
    const world = this.#world;
    const channel = await world.clients.confirming(connection);
    channel.subscribers.set(REPLY_TO, {
      onDelivery: ({ body }) => {
        const [batch = 0, number = 0] = body.split('.').map(Number);
        const expected = this.#received[batch] ?? 0;
        if (number < expected || (number > expected && world.isPlanned))
          world.violate('order', `the direct reply ${body} is not the next one`);
        this.#received[batch] = number + 1;
      },
      onCancel: () =>
        world.violate('clients', `the consumer of direct replies on ${channel.name} is cancelled`),
    });
    await channel.call('basic.consume', { queue: REPLY_TO, consumerTag: REPLY_TO, noAck: true });
    for (let i = 0; i < 8 && !world.isEnding; i++) {
      await world.clients.publish(channel, {
        routingKey: REQUESTS.name,
        properties: { replyTo: REPLY_TO },
        routes: [[REQUESTS]],
      });
      await channel.during(world.nap(world.random.below(400)));
    }
  }

  async #answer(request: Holding): Promise<void> {
    const world = this.#world;
    const server = request.reader.channel;
    const client = request.message.channel;
    const batch = this.#received.push(0) - 1;
    for (let number = 0; number < REPLIES; number++) {
      server.post({ routingKey: request.delivery.properties.replyTo ?? '' }, `${batch}.${number}`);
      await world.calls.pause(world.random.below(3));
    }
    world.clients.settle(request, 'acknowledged');
    await world.calls.pause(ARRIVAL_MS);
    if (![server, client].every(({ isOpen, connection }) => isOpen && connection.isSafe)) return;
    if (server.connection.host !== client.connection.host) world.reach('a direct reply crosses nodes');
    if (this.#received[batch] !== REPLIES)
      world.violate('loss', `${client.name} lacks direct replies to ${request.message.id}`);
  }
}
