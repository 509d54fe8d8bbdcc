// The ways that one message can take. None of them may cost more because the broker has other resources.
import { amqp } from '../../test/support/uniform-clients/amqp.ts';
import type {
  Client as ProtocolClient,
  Consumer,
  Delivery,
  Endpoint,
  Protocol,
} from '../../test/support/uniform-clients/client.ts';
import { eventBridge } from '../../test/support/uniform-clients/eventbridge.ts';
import { PROTOCOLS } from '../../test/support/uniform-clients/index.ts';
import { pubSub } from '../../test/support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../test/support/uniform-clients/service-bus.ts';
import { sns } from '../../test/support/uniform-clients/sns.ts';
import { sqs } from '../../test/support/uniform-clients/sqs.ts';
import { each, type Client } from './client.ts';

/** Takes one message along a path. It throws if the message has gone another way. */
export type Step = () => Promise<void>;

export interface Path {
  readonly name: string;
  /** While tracing is on, the broker looks for the name that was meant, at a limited rate. */
  readonly hasWrongName?: true;
  /** Creates resources whose names begin with `name`. `signal` ends the clients. */
  open(endpoint: Endpoint, name: string, signal: AbortSignal): Promise<Step>;
}

const WAIT_MS = 30_000;
const LEASE_MS = 300_000;
/** Pub/Sub allows no lower limit. */
const DELIVERIES_MAX = 5;

let sent = 0;

/** Each message has a new id, because some queues drop duplicates. */
function send(client: ProtocolClient, name: string, ttlMs?: number): Promise<void> {
  return client.send(name, [{ body: '{}', id: `m-${sent++}`, ttlMs }]);
}

async function take<D extends Delivery>(consumer: Consumer<D>): Promise<D[]> {
  for (const end = Date.now() + WAIT_MS; Date.now() < end;) {
    const deliveries = await consumer.take(1, 1000);
    if (deliveries.length > 0) return deliveries;
  }
  throw new Error('The message has not arrived');
}

async function expectRefusal(sending: Promise<void>): Promise<void> {
  const isRefused = await sending.then(
    () => false,
    () => true,
  );
  if (!isRefused) throw new Error('The message was not refused');
}

function pathOf<C extends ProtocolClient>(
  protocol: Protocol<C>,
  what: string,
  open: (client: C, name: string) => Promise<Step>,
): Path {
  return {
    name: `${protocol.name.toLowerCase().replaceAll(/\W+/g, '-')}-${what}`,
    open: async (endpoint, name, signal) => open(await protocol.connect(endpoint, signal), name),
  };
}

/** A message is sent, released if the protocol can, and acknowledged. */
function delivery(protocol: Protocol): Path {
  return pathOf(protocol, 'delivery', async (client, name) => {
    await client.create(name, { leaseMs: LEASE_MS });
    const consumer = await client.consume(name, protocol.guarantees.isLog ? { from: 0 } : {});
    const releases = protocol.guarantees.deadLetters !== undefined;
    return async () => {
      await send(client, name);
      if (releases) await consumer.release(await take(consumer));
      await consumer.ack(await take(consumer));
    };
  });
}

function deadLetter(protocol: Protocol): Path {
  return pathOf(protocol, 'dead-letter', async (client, name) => {
    const target = { name: `${name}-dead`, maxDeliveries: DELIVERIES_MAX };
    await client.create(target.name, { leaseMs: LEASE_MS });
    await client.create(name, { leaseMs: LEASE_MS, deadLetter: target });
    const source = await client.consume(name);
    const dead = await client.consume(target.name);
    return async () => {
      await client.send(name, [{ body: '{}', id: `m-${sent++}`, deadLetter: target }]);
      if (protocol.guarantees.deadLetters === 'rejected') await source.reject?.(await take(source));
      else for (let i = 0; i < DELIVERIES_MAX; i++) await source.release(await take(source));
      await dead.ack(await take(dead));
    };
  });
}

function missingTarget(protocol: Protocol): Path {
  const path = pathOf(protocol, 'missing-target', (client, name) =>
    Promise.resolve(() => {
      const sending = send(client, `${name}-${sent}`);
      // EventBridge accepts an event for a missing bus.
      return protocol === eventBridge ? sending : expectRefusal(sending);
    }),
  );
  return { ...path, hasWrongName: true };
}

/** A queue without consumers, whose messages go to a dead-letter queue by these arguments. */
function amqpDeath(what: string, queueArguments: object): Path {
  return pathOf(amqp, what, async (client, name) => {
    await client.create(`${name}-dead`);
    const target = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': `${name}-dead` };
    await client.channel.assertQueue(name, { arguments: { ...target, ...queueArguments } });
    const dead = await client.consume(`${name}-dead`);
    return async () => {
      await send(client, name);
      await dead.ack(await take(dead));
    };
  });
}

const amqpRefusal = pathOf(amqp, 'refusal', async (client, name) => {
  await client.channel.assertQueue(name, {
    arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' },
  });
  await send(client, name);
  return () => expectRefusal(send(client, name));
});

function amqpReturn(what: string, exchange: string): Path {
  return pathOf(amqp, what, ({ publisher }, name) =>
    Promise.resolve(
      () =>
        new Promise((resolve) => {
          publisher.once('return', () => resolve());
          publisher.publish(exchange, `${name}-${sent++}`, Buffer.from('{}'), { mandatory: true });
        }),
    ),
  );
}

const serviceBusExpiry = pathOf(serviceBus, 'expiry', async (client, name) => {
  await client.create(`${name}-dead`);
  await client.create(name, {
    deadLetter: { name: `${name}-dead`, maxDeliveries: DELIVERIES_MAX },
    settings: { deadLetteringOnMessageExpiration: true },
  });
  const dead = await client.consume(`${name}-dead`);
  return async () => {
    await send(client, name, 1);
    await dead.ack(await take(dead));
  };
});

const route: Path = {
  name: 'route-delivery',
  async open(endpoint, name, signal) {
    const source = await amqp.connect(endpoint, signal);
    const target = await sqs.connect(endpoint, signal);
    for (const client of [source, target]) await client.create(name);
    const response = await fetch(`http://127.0.0.1:${endpoint.port('api')}/api/v1/resources/route`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name, from: amqp.channelOf(name), to: sqs.channelOf(name) }),
    });
    if (!response.ok) throw new Error(`Failed to create the route: ${await response.text()}`);
    const consumer = await target.consume(name);
    return async () => {
      await send(source, name);
      await consumer.ack(await take(consumer));
    };
  },
};

export const PATHS: readonly Path[] = [
  ...PROTOCOLS.map(delivery),
  ...PROTOCOLS.filter(({ guarantees }) => guarantees.deadLetters !== undefined).map(deadLetter),
  ...[sqs, sns, eventBridge, pubSub, serviceBus].map(missingTarget),
  amqpRefusal,
  { ...amqpReturn('return', ''), hasWrongName: true },
  amqpReturn('return-by-exchange', 'amq.topic'),
  amqpDeath('overflow', { 'x-max-length': 0 }),
  amqpDeath('expiry', { 'x-message-ttl': 1 }),
  amqpDeath('expiry-at-least-once', {
    'x-queue-type': 'quorum',
    'x-message-ttl': 1,
    'x-overflow': 'reject-publish',
    'x-dead-letter-strategy': 'at-least-once',
  }),
  serviceBusExpiry,
  route,
];

/** The definitions of one bystander of each kind, for the admin API. */
function bystanders(name: string): Readonly<Record<string, Record<string, unknown>>> {
  return {
    'amqp-queue': { name },
    'amqp-exchange': { name: `${name}-exchange`, type: 'direct' },
    'amqp-binding': { source: 'amq.topic', destination: name, routingKey: name },
    'sqs-queue': { name },
    'sns-topic': { name },
    'sns-subscription': { topic: name, queue: name },
    'eventbridge-bus': { name },
    'pubsub-topic': { name },
    'pubsub-subscription': { name, topic: name },
    'servicebus-queue': { name },
    'kafka-topic': { name },
    'mqtt-session': { name, subscriptions: [{ filter: name, qos: 1 }] },
    'native-queue': { name },
  };
}

/** Leaves room for the paths' own resources within the limits of 10,000 buses and Kafka topics. */
export const BYSTANDERS_MAX = 9_900;

/** Creates `count` resources of each kind, which no path uses. */
export async function addBystanders(client: Client, prefix: string, count: number): Promise<void> {
  await each(async (_, name) => {
    for (const [kind, definition] of Object.entries(bystanders(`${prefix}-${name}`)))
      await client.json('api', `POST /api/v1/resources/${kind}`, definition);
  })(client, count);
}
