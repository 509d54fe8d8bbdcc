import { inspect } from 'node:util';
import { connectAsync } from 'mqtt';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startHostedBroker, type HostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { mqttShared } from '../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import { quietTurns } from '../../support/harness/turns.ts';
import { connected } from '../kafka/kafka-server.ts';
import { ORDERS, startKafkaKit } from '../kafka/kit-rig.ts';
import { DAY, PATIENT, startKit } from './rig.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';

const ONCE = { kind: 'error', operation: 'send', count: 1 };
const NOW = { timeoutMs: 0 };
const QUEUE = { connectors: { aws: { queues: ['orders'] } } };

let broker: HostedBroker;
let mq: HostedBroker['methods'];
let names = 0;
beforeAll(async () => {
  broker = await startHostedBroker({});
  mq = broker.methods;
});
afterEach(() => mq.reset({ keepResources: true }));
afterAll(() => mq.stop());

async function open(protocol: Protocol) {
  const client = await protocol.connect({ port: (listener) => broker.ports[listener]! });
  onTestFinished(() => client.cut());
  const name = `orders-${++names}`;
  await client.create(name);
  const send = (...bodies: string[]) =>
    client.send(
      name,
      bodies.map((body) => ({ body })),
    );
  return { client, name, send, channel: protocol.channelOf(name) };
}

describe('a named error', () => {
  it.for<[string, string, Protocol, RegExp]>([
    ['sqs.*', 'RequestThrottled', sqs, /^RequestThrottled/],
    ['sns.*', 'Throttling', sns, /^Throttling/],
    ['sns.*', 'Throttled', sns, /^ThrottledException/],
    ['*', 'AccessDeniedException', eventBridge, /^AccessDeniedException/],
    ['gcp.*', 'RESOURCE_EXHAUSTED', pubSub, /8 RESOURCE_EXHAUSTED/],
    ['orders-*', 'PERMISSION_DENIED', native, /7 PERMISSION_DENIED/],
    ['servicebus.*', 'amqp:unauthorized-access', serviceBus, /UnauthorizedAccess/],
    ['amqp.*', 'ACCESS_REFUSED', amqp, /ACCESS.REFUSED/],
    ['amqp.*', 'ACCESS_REFUSED', amqp10, /unauthorized-access/],
    ['amqp.*', 'ACCESS_REFUSED', stomp, /access_refused/],
    ['mqtt.*', 'Quota exceeded', mqttShared, /Quota exceeded/],
    ['kafka.*', 'TOPIC_AUTHORIZATION_FAILED', kafka, /authoriz/i],
  ])('reaches a client of %s as %s (%#)', async ([channel, error, protocol, shown]) => {
    const { send } = await open(protocol);
    await mq.addFault({ ...ONCE, channel, error });
    expect(await send('one').catch((error: unknown) => inspect(error))).toMatch(shown);
    await mq.expectNoMessage(NOW);
  });

  it.each([
    [{ error: 'PERMISSION_DENIED' }, /no error 'PERMISSION_DENIED'.*RequestThrottled/],
    [{ kind: 'disconnect', error: 'Throttling' }, /only to the kind error/],
    [{ partial: true, operation: 'receive' }, /fails as a whole/],
    [{ partial: true, channel: 'gcp.*' }, /fails as a whole/],
    [{ kind: 'slow' }, /delayMs: is required/],
  ])('refuses the fault %j', async (fault, reason) => {
    await expect(mq.addFault({ ...ONCE, channel: 'sqs.*', ...fault })).rejects.toThrow(reason);
  });
});

describe('a partial error', () => {
  it.each([sqs, sns, eventBridge, native])('fails one entry of a batch of $name', async (protocol) => {
    const { send, channel } = await open(protocol);
    await mq.addFault({ ...ONCE, channel: '*', partial: true });
    await expect(send('first', 'second')).rejects.toThrow();
    await mq.waitForMessage({ channel, text: 'second', ...PATIENT });
    await mq.expectNoMessage({ channel, text: 'first', ...NOW });
  });

  it('keeps the message whose deletion fails', async () => {
    const { client, name, send, channel } = await open(sqs);
    await send('first', 'second');
    const consumer = await client.consume(name);
    await mq.addFault({ ...ONCE, channel, operation: 'ack', partial: true });
    await expect(consumer.ack(await consumer.take(2, 0))).rejects.toThrow();
    expect(await mq.waitForMessage({ event: 'acked', ...PATIENT })).toMatchObject({ body: 'second' });
    await mq.expectNoMessage({ event: 'acked', body: 'first', ...NOW });
  });

  it('fails one partition of a Produce request', async () => {
    const kit = await startKafkaKit();
    const send = await kit.producer({ retry: { retries: 0 } });
    await kit.addFault({ ...ONCE, channel: ORDERS, partial: true });
    await expect(send('first', { partition: 1, value: 'second' })).rejects.toThrow();
    await kit.waitForMessage({ body: 'second', ...PATIENT });
    await kit.expectNoMessage({ body: 'first', ...NOW });
  });
});

describe('a slow receive', () => {
  it.each([sqs, pubSub, amqp, serviceBus, native, kafka])(
    'of $name takes nothing until its fault is removed',
    async (protocol) => {
      const { client, name, send, channel } = await open(protocol);
      await send('one');
      const { id } = await mq.addFault({ channel, kind: 'slow', operation: 'receive', delayMs: DAY });
      const taking = (await client.consume(name, { prefetch: 0 })).take(1, 20_000);
      await expect.poll(() => mq.listFaults()[0]?.applied).toBeGreaterThan(0);
      // A receive without a fault begins later, and gets its message.
      const other = await open(protocol);
      await other.send('marker');
      const consumer = await other.client.consume(other.name, { prefetch: 0 });
      expect(await consumer.take(1, 20_000)).toHaveLength(1);
      await mq.expectNoMessage({ event: 'delivered', body: 'one', ...NOW });
      mq.removeFault(id);
      expect(await taking).toHaveLength(1);
    },
  );
});

it('answers the commit of an AMQP transaction slowly', async () => {
  const { name, channel } = await open(amqp);
  const client = await amqp.connect({ port: (listener) => broker.ports[listener]! });
  onTestFinished(() => client.cut());
  await mq.addFault({ channel, kind: 'slow', delayMs: DAY });
  const transaction = await client.begin();
  await transaction.send(name, [{ body: 'one' }]);
  const commit = transaction.commit().then(() => 'answered');
  await mq.waitForMessage({ channel, ...PATIENT });
  // The connection's other channel gets an answer that would follow that of the commit.
  const marker = client.publisher.checkQueue(name).then(() => 'pending');
  expect(await Promise.race([commit, marker])).toBe('pending');
  await mq.expectNoMessage({ count: 2, ...NOW });
  mq.clearFaults();
  await commit;
});

describe('an outage', () => {
  it('ends with a reset, which drops the requests that hang', async () => {
    const { send } = await open(amqp);
    await mq.startOutage({ mode: 'hang' });
    const failure = expect(send('lost')).rejects.toThrow();
    // The broker runs in this process, and polls its sockets in each turn.
    await quietTurns(3);
    await mq.expectNoMessage(NOW);
    await mq.reset({ keepResources: true });
    await failure;
    await (await open(amqp)).send('next');
    await mq.expectNoMessage({ body: 'lost', ...NOW });
  });

  it('lets a Kafka group go on where it was', async () => {
    const kit = await startKafkaKit();
    const billing = await kit.consumer('billing');
    await kit.startOutage({});
    await expect(kit.waitForConsumer({ channel: ORDERS, ...NOW })).rejects.toThrow('An outage');
    await kit.endOutage();
    await kit.waitForConsumer({ channel: ORDERS, ...PATIENT });
    await (
      await kit.producer()
    )('after');
    await expect.poll(() => billing.values).toEqual(['after']);
  });
});

describe('waitForConsumer', () => {
  it.each([sqs, pubSub, amqp, amqp10, stomp, serviceBus, mqttShared, native, eventsStore, kafka])(
    'counts a consumer of $name once, until it leaves',
    async (protocol) => {
      const { client, name, channel } = await open(protocol);
      const taking = (await client.consume(name)).take(1, 20_000).catch(() => []);
      await mq.waitForConsumer({ channel, ...PATIENT });
      const shortfall = () => mq.waitForConsumer({ channel, count: 2, ...NOW }).catch(String);
      await expect.poll(shortfall).toContain('Only 1 of 2');
      client.cut();
      await taking;
      await expect.poll(shortfall).toContain('No consumer');
    },
  );

  it('sees a subscriber of live events with a wildcard', async () => {
    const query = { channel: 'news.sport' };
    await expect(mq.waitForConsumer({ ...query, ...NOW })).rejects.toThrow('No consumer');
    const client = new NativeClient(`127.0.0.1:${broker.ports['native-grpc']}`);
    onTestFinished(() => client.close());
    client.subscribe({ Channel: 'news.*', SubscribeTypeData: 1, EventsStoreTypeData: 0 });
    await mq.waitForConsumer({ ...query, ...PATIENT });
  });

  it('follows the filters of an MQTT client with QoS 0', async () => {
    const client = await connectAsync(broker.env['MQTT_URL']!, { reconnectPeriod: 0 });
    onTestFinished(() => client.endAsync(true));
    await client.subscribeAsync('rooms/+/heat');
    for (const channel of ['mqtt.rooms/1/heat', 'mqtt.rooms/+/heat', 'mqtt.rooms/#'])
      await mq.waitForConsumer({ channel, ...NOW });
    await expect(mq.waitForConsumer({ channel: 'mqtt.rooms/1/light', ...NOW })).rejects.toThrow(
      'No consumer',
    );
  });

  it('returns only when a Kafka group that starts at the end can miss nothing', async () => {
    const kit = await startKafkaKit();
    const send = await kit.producer();
    await kit.consumer('other');
    const consumer = await connected(kit.client.consumer({ groupId: 'billing', maxWaitTimeInMs: 20 }));
    const values: string[] = [];
    await consumer.subscribe({ topic: 'orders' });
    consumer.on(consumer.events.GROUP_JOIN, () => consumer.pause([{ topic: 'orders', partitions: [1] }]));
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    const query = { channel: ORDERS, group: 'billing' };
    await expect(kit.waitForConsumer({ ...query, timeoutMs: 100 })).rejects.toThrow('not fetching all');
    consumer.resume([{ topic: 'orders', partitions: [1] }]);
    await kit.waitForConsumer({ ...query, ...PATIENT });
    await send({ partition: 1, value: 'first' });
    await expect.poll(() => values).toEqual(['first']);
  });

  it('ignores earlier polls, suggests a name, and ends when the broker stops', async () => {
    const kit = await startKit(QUEUE);
    await kit.receive('orders');
    await expect(kit.waitForConsumer({ channel: 'sqs.orders', ...NOW })).rejects.toThrow('No consumer');
    await expect(kit.waitForConsumer({ channel: 'orders', ...NOW })).rejects.toThrow('mean sqs.orders?');
    const failure = expect(kit.waitForConsumer({ channel: 'sqs.orders' })).rejects.toThrow('stopped');
    await kit.stop();
    await failure;
  });
});

it('enforces the chosen strict points', async () => {
  const { methods } = await startHostedBroker({ strict: true });
  onTestFinished(() => methods.stop());
  const before = methods.now();
  await methods.advance({ advanceMs: 86_400_000 });
  await methods.reset({});
  expect(methods.now() - before).toBeLessThan(86_400_000);
});

it('takes the name of a rule that always holds, but does not turn it off', async () => {
  const { methods } = await startHostedBroker({ strictPoints: ['unknown-channel'] });
  await methods.stop();
  await expect(startHostedBroker({ strictPoints: ['-unknown-channel'] })).rejects.toThrow(
    'cannot be turned off',
  );
});
