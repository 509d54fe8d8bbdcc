import { startBroker } from '../../connector-rules/support/brokers.ts';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { Catalog } from '../../../src/cluster/catalog/catalog.ts';
import { LeaseHolders } from '../../../src/cluster/catalog/lease-holders.ts';
import { Forwarder } from '../../../src/connectors/kit/forwarding/forwarder.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { arnOf, openAws } from '../../support/uniform-clients/aws.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf, topicOf } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const PATIENT = { timeout: 60_000, interval: 10 };

const endpointOf = (node: RunningBroker) => ({ port: (listener: string) => node.address(listener).port });

async function clientsOf(node: RunningBroker) {
  const endpoint = endpointOf(node);
  const aws = openAws(endpoint);
  const [google, azure] = [await pubSub.connect(endpoint), await serviceBus.connect(endpoint)];
  const connection = await connect(`amqp://127.0.0.1:${endpoint.port('amqp')}`);
  connection.on('error', () => undefined);
  onTestFinished(async () => {
    for (const one of [aws, google, azure]) one.cut();
    await connection.close();
  });
  return {
    sqs: new SQS(aws.config),
    sns: new SNS(aws.config),
    events: new EventBridge(aws.config),
    google,
    azure,
    amqp: await connection.createChannel(),
  };
}

type Clients = Awaited<ReturnType<typeof clientsOf>>;
const expectExisting = (error: unknown) => expect(String(error)).toMatch(/already exists/i);
const TopicArn = arnOf('sns', 'topic');

type Requests = Readonly<Record<string, (clients: Clients) => Promise<unknown>>>;

/** In an order in which each finds what it needs. */
const REQUESTS: Requests = {
  'SQS CreateQueue': ({ sqs }) => sqs.createQueue({ QueueName: 'queue' }),
  'SNS CreateTopic': ({ sns }) => sns.createTopic({ Name: 'topic' }),
  'SNS Subscribe': ({ sns }) => sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: arnOf('sqs', 'queue') }),
  'SNS DeleteTopic': ({ sns }) => sns.deleteTopic({ TopicArn }),
  'EventBridge CreateEventBus': ({ events }) => events.createEventBus({ Name: 'bus' }),
  'EventBridge PutTargets': ({ events }) =>
    events.putTargets({ Rule: 'warm', Targets: [{ Id: 'target', Arn: arnOf('sqs', 'queue') }] }),
  'Pub/Sub CreateTopic': ({ google }) => google.publisher.createTopic({ name: topicOf('topic') }),
  'Pub/Sub CreateSubscription': ({ google }) =>
    google.subscriber.createSubscription({ name: subscriptionOf('sub'), topic: topicOf('topic') }),
  'Service Bus topic': ({ azure }) => azure.admin.createTopic('topic'),
  'Service Bus subscription': ({ azure }) => azure.admin.createSubscription('topic', 'sub'),
  'Service Bus rule': ({ azure }) => azure.admin.createRule('topic', 'sub', 'rule', { subject: 'a' }),
  'queue.declare': ({ amqp }) => amqp.assertQueue('orders'),
  'exchange.declare': ({ amqp }) => amqp.assertExchange('shop', 'direct'),
  'queue.bind': ({ amqp }) => amqp.bindQueue('orders', 'shop', 'key'),
  'exchange.delete': ({ amqp }) => amqp.deleteExchange('shop'),
  'queue.delete': ({ amqp }) => amqp.deleteQueue('orders'),
};

/** How a client that creates only what is missing finds what one of the requests has made. */
const LOOKUPS: Requests = {
  'SNS Subscribe': ({ sns }) => sns.listSubscriptionsByTopic({ TopicArn }),
  'EventBridge PutTargets': ({ events }) => events.listTargetsByRule({ Rule: 'warm' }),
  'Pub/Sub CreateSubscription': ({ google }) =>
    google.subscriber.getSubscription({ subscription: subscriptionOf('sub') }),
  'Service Bus subscription': ({ azure }) => azure.admin.subscriptionExists('topic', 'sub'),
  'Service Bus rule': ({ azure }) => azure.admin.ruleExists('topic', 'sub', 'rule'),
};

/** Subscribes an endpoint to the topic, and returns the token that it receives. */
async function pendingToken({ sns }: Clients, topic: string): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const Endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const token = once(server, 'request').then(async ([request, response]) => {
    const { Token } = (await json(request)) as { Token: string };
    response.end();
    return Token;
  });
  await sns.subscribe({ TopicArn: topic, Protocol: 'http', Endpoint });
  return token;
}

/** Keeps the controller's leader from learning that this node has applied changes, until the returned function is called. */
function holdBack(id: string | undefined): () => void {
  const applied = Reflect.get(LeaseHolders.prototype, 'applied');
  const held: (() => void)[] = [];
  const spy = vi.spyOn(LeaseHolders.prototype, 'applied');
  spy.mockImplementation(function (this: LeaseHolders, ...given) {
    if (given[0] === id) held.push(() => applied.apply(this, given));
    else applied.apply(this, given);
  });
  return () => {
    spy.mockRestore();
    for (const apply of held) apply();
  };
}

async function threeNodes() {
  const nats = await startNats();
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await nats.stop();
  });
  const start = () =>
    startBroker({
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '3',
      NATS_LEASE_MS: '10000',
    });
  const [controller, follower, slow] = [await start(), await start(), await start()];
  await balanced([controller, follower, slow]);
  return { controller, follower, slow };
}

it.skipIf(natsMissing !== undefined)(
  'answers a repeated definition, or a lookup, only when every node has the first one',
  { timeout: 180_000 },
  async () => {
    const { controller, follower, slow } = await threeNodes();
    const first = await clientsOf(follower);
    const others = [await clientsOf(controller), await clientsOf(follower)];
    // The first use of a protocol writes records of its own.
    await first.sqs.createQueue({ QueueName: 'warm' });
    await first.sns.createTopic({ Name: 'warm' });
    await first.events.putRule({ Name: 'warm', EventPattern: '{"source":["shop"]}' });
    await first.google.create('warm');
    await first.azure.create('warm');
    await first.amqp.assertQueue('warm');
    const confirmation = {
      TopicArn: arnOf('sns', 'warm'),
      Token: await pendingToken(first, arnOf('sns', 'warm')),
    };
    await follower.placement.confirmed();

    const early: string[] = [];
    const repeat = async (name: string, request: Requests[string]) => {
      const release = holdBack(slow.placement.node);
      const entries = () => JSON.stringify([...follower.broker.registry.all()]);
      const before = entries();
      const made = request(first).catch(expectExisting);
      await vi.waitUntil(() => entries() !== before, PATIENT);
      let isHeld = true;
      const repeats = others.flatMap((clients, i) =>
        Object.entries({ repeat: request, lookup: LOOKUPS[name] }).map(async ([what, send]) => {
          if (send === undefined) return;
          await send(clients).catch(expectExisting);
          if (isHeld) early.push(`${name}: a ${what} on the ${i === 0 ? 'controller' : 'follower'}`);
        }),
      );
      // What was confirmed long ago is still answered. That also gives a wrong answer time to arrive.
      for (let round = 0; round < 10; round++)
        for (const { sqs } of [first, others[1]!]) await sqs.createQueue({ QueueName: 'warm' });
      isHeld = false;
      release();
      await Promise.all([made, ...repeats]);
    };
    for (const [name, request] of Object.entries(REQUESTS)) await repeat(name, request);
    // The controller waits for earlier changes before it runs a request, but the first one can be applied just after that wait.
    vi.spyOn(Forwarder.prototype, 'mustRoute').mockImplementation(
      Reflect.get(Forwarder.prototype, 'isRemote'),
    );
    await repeat('SNS ConfirmSubscription', ({ sns }) => sns.confirmSubscription(confirmation));
    expect(early).toEqual([]);
  },
);

/** Keeps this node from applying changes, until the returned function is called. */
function lag(node: RunningBroker): () => void {
  const apply = Reflect.get(Catalog.prototype, 'apply');
  const held: (() => void)[] = [];
  const spy = vi.spyOn(Catalog.prototype, 'apply').mockImplementation(function (this: Catalog, facts) {
    if (this.registry === node.broker.registry) held.push(() => apply.call(this, facts));
    else apply.call(this, facts);
  });
  const release = holdBack(node.placement.node);
  return () => {
    spy.mockRestore();
    for (const catchUp of held) catchUp();
    release();
  };
}

it.skipIf(natsMissing !== undefined)(
  'loses no send through a node that lacks the channel, where a repeated creation does not wait',
  { timeout: 180_000 },
  async () => {
    const { follower, slow } = await threeNodes();
    const outcomes: Record<string, unknown> = {};
    for (const protocol of [kafka, native, eventsStore]) {
      const clientOf = async (node: RunningBroker) => {
        const client = await protocol.connect(endpointOf(node));
        onTestFinished(() => client.cut());
        return client;
      };
      const [first, second, sender] = [
        await clientOf(follower),
        await clientOf(follower),
        await clientOf(slow),
      ];
      const name = `orders-${Object.keys(outcomes).length}`;
      const channel = protocol.channelOf(name) as ChannelName;
      const has = ({ broker }: RunningBroker) =>
        (broker.queueStats(channel) ?? broker.logStats(channel)) !== undefined;
      await first.create('warm');
      const catchUp = lag(slow);
      const made = first.create(name);
      await vi.waitUntil(() => has(follower), PATIENT);
      await second.create(name).catch(expectExisting);
      const sent = sender.send(name, [{ body: 'order' }]).then(() => undefined, String);
      // These give the send time to arrive.
      for (let round = 0; round < 10; round++) await sender.create('warm').catch(expectExisting);
      expect(has(slow)).toBe(false);
      catchUp();
      await made;
      const take = async () =>
        (await (await first.consume(name)).take(1, PATIENT.timeout)).map(({ body }) => String(body));
      outcomes[protocol.name] = (await sent) ?? (await take()).join();
    }
    expect(outcomes).toEqual({
      Kafka: expect.stringMatching(/does not host this topic|^order$/),
      native: 'order',
      'events-store': 'order',
    });
  },
);
