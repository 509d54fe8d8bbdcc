import { startBroker } from '../../conformance/support/brokers.js';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { connect } from 'amqplib';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.js';
import { LeaseHolders } from '../../../src/cluster/catalog/lease-holders.js';
import { arnOf, openAws } from '../../rig/clients/aws.js';
import { pubSub, subscriptionOf, topicOf } from '../../rig/clients/pubsub.js';
import { serviceBus } from '../../rig/clients/service-bus.js';
import { natsMissing, startNats } from '../../support/cluster/nats-server.js';
import { balanced } from '../../support/cluster/test-cluster.js';

const PATIENT = { timeout: 60_000, interval: 10 };

async function clientsOf(node: RunningBroker) {
  const endpoint = { port: (listener: string) => node.address(listener).port };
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

/** In an order in which each finds what it needs. */
const REQUESTS: Readonly<Record<string, (clients: Clients) => Promise<unknown>>> = {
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
};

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

it.skipIf(natsMissing !== undefined)(
  'answers a repeated definition only when every node has the first one',
  { timeout: 180_000 },
  async () => {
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
    const first = await clientsOf(follower);
    const others = [await clientsOf(controller), await clientsOf(follower)];
    // The first use of a protocol writes records of its own.
    await first.sqs.createQueue({ QueueName: 'warm' });
    await first.sns.createTopic({ Name: 'warm' });
    await first.events.putRule({ Name: 'warm', EventPattern: '{"source":["shop"]}' });
    await first.google.create('warm');
    await first.azure.create('warm');
    await first.amqp.assertQueue('warm');
    await follower.placement.confirmed();

    const early: string[] = [];
    for (const [name, request] of Object.entries(REQUESTS)) {
      const release = holdBack(slow.placement.node);
      const entries = () => JSON.stringify([...follower.broker.registry.all()]);
      const before = entries();
      const made = request(first).catch(expectExisting);
      await vi.waitUntil(() => entries() !== before, PATIENT);
      let isHeld = true;
      const repeats = others.map(async (clients, i) => {
        await request(clients).catch(expectExisting);
        if (isHeld) early.push(`${name} on the ${i === 0 ? 'controller' : 'follower'}`);
      });
      // What was confirmed long ago is still answered. That also gives a wrong answer time to arrive.
      for (let round = 0; round < 10; round++)
        for (const { sqs } of [first, others[1]!]) await sqs.createQueue({ QueueName: 'warm' });
      isHeld = false;
      release();
      await Promise.all([made, ...repeats]);
    }
    expect(early).toEqual([]);
  },
);
