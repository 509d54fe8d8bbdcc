import { once } from 'node:events';
import { ServiceBusClient } from '@azure/service-bus';
import type { ConsumeMessage } from 'amqplib';
import { connectAsync } from 'mqtt';
import rhea from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { DAY, MINUTE, PATIENT, startKit } from './rig.ts';

type Kit = Awaited<ReturnType<typeof startKit>>;
interface Clients {
  send(body: string): unknown;
  received(): readonly unknown[];
}

const CONFIG = {
  connectors: {
    aws: { queues: ['jobs'] },
    amqp: { queues: ['jobs', { name: 'stream', arguments: { 'x-queue-type': 'stream' } }] },
    pubSub: { topics: ['news'], subscriptions: [{ name: 'reader', topic: 'news' }] },
    serviceBus: { queues: [{ name: 'jobs' }, { name: 'sessions', requiresSession: true }] },
  },
};

function serviceBusOf(mq: Kit): ServiceBusClient {
  const client = new ServiceBusClient(mq.env['SERVICEBUS_CONNECTION_STRING']!);
  onTestFinished(() => client.close());
  return client;
}

function nativeOf(mq: Kit): NativeClient {
  const client = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
  onTestFinished(() => client.close());
  return client;
}

/** Polls until it has three messages or an error. */
function poll(receive: () => Promise<unknown[]>): Clients['received'] {
  const got: unknown[] = [];
  const run = async () => {
    while (got.length < 3) got.push(...(await receive()));
  };
  run().catch((error: unknown) => got.push(error));
  return () => got;
}

async function serviceBus(mq: Kit, queue: string): Promise<Clients> {
  const client = serviceBusOf(mq);
  const got: unknown[] = [];
  const sender = client.createSender(queue);
  (queue === 'sessions' ? await client.acceptSession(queue, 'a') : client.createReceiver(queue)).subscribe({
    processMessage: async ({ body }) => void got.push(body),
    processError: async ({ error }) => void got.push(error),
  });
  return { send: (body) => sender.sendMessages({ body, sessionId: 'a' }), received: () => got };
}

async function amqp(mq: Kit, queue: string): Promise<Clients> {
  const channel = await mq.amqp();
  const got: unknown[] = [];
  await channel.prefetch(1);
  await channel.consume(queue, (message) => {
    got.push(message?.content);
    if (message !== null) channel.ack(message);
  });
  return { send: (body) => channel.sendToQueue(queue, Buffer.from(body)), received: () => got };
}

async function stomp(mq: Kit, destination: string): Promise<Clients> {
  const client = await RawStomp.open(mq.ports['stomp']!);
  onTestFinished(() => void client.socket.destroy());
  client.send('CONNECT', ['accept-version:1.2']);
  await client.next();
  await client.call('SUBSCRIBE', ['id:1', `destination:${destination}`]);
  return {
    send: (body) => client.send('SEND', [`destination:${destination}`], body),
    received: () => client.frames.map(({ body }) => body),
  };
}

/** Kafka's are in ../kafka/test-kit.test.ts. */
const CLIENTS: Record<string, (mq: Kit) => Clients | Promise<Clients>> = {
  'Service Bus': (mq) => serviceBus(mq, 'jobs'),
  'Service Bus session': (mq) => serviceBus(mq, 'sessions'),
  'AMQP queue': (mq) => amqp(mq, 'jobs'),
  'AMQP stream': (mq) => amqp(mq, 'stream'),
  'STOMP queue': (mq) => stomp(mq, '/queue/undeclared'),
  'STOMP topic': (mq) => stomp(mq, '/topic/news'),
  async 'AMQP 1.0'(mq) {
    const connection = rhea.create_container().connect({
      host: '127.0.0.1',
      port: mq.ports['amqp']!,
      username: 'guest',
      password: 'guest',
      reconnect: false,
    });
    connection.on('disconnected', () => undefined);
    onTestFinished(() => connection.close());
    const got: unknown[] = [];
    connection.open_receiver('/queue/linked').on('message', ({ message }) => got.push(message.body));
    const sender = connection.open_sender('/queue/linked');
    await once(sender, 'sendable');
    return { send: (body) => sender.send({ body }), received: () => got };
  },
  async MQTT(mq) {
    const client = await connectAsync(`mqtt://127.0.0.1:${mq.ports['mqtt']}`, { reconnectPeriod: 0 });
    onTestFinished(() => client.endAsync(true));
    const got: unknown[] = [];
    await client.on('message', (_, body) => got.push(body)).subscribeAsync('sensors/#', { qos: 1 });
    return { send: (body) => client.publishAsync('sensors/1', body, { qos: 1 }), received: () => got };
  },
  'Pub/Sub'(mq) {
    const { pubsub } = mq.gcp();
    const got: unknown[] = [];
    const subscription = pubsub.subscription('reader').on('error', (error) => got.push(error));
    subscription.on('message', (message) => {
      got.push(message.data);
      message.ack();
    });
    onTestFinished(() => subscription.close());
    return {
      send: (body) => pubsub.topic('news').publishMessage({ data: Buffer.from(body) }),
      received: () => got,
    };
  },
  SQS: (mq) => ({
    send: (body) => mq.send('jobs', body),
    received: poll(async () => {
      const { Messages = [] } = await mq.sqs.receiveMessage({ ...mq.queue('jobs'), WaitTimeSeconds: 20 });
      for (const { ReceiptHandle } of Messages)
        await mq.sqs.deleteMessage({ ...mq.queue('jobs'), ReceiptHandle });
      return Messages.map(({ Body }) => Body);
    }),
  }),
  'native queue'(mq) {
    const client = nativeOf(mq);
    const stream = client.downstream();
    onTestFinished(() => stream.cancel());
    return {
      send: (body) => client.send({ Channel: 'tasks', Body: Buffer.from(body) }),
      received: poll(async () => {
        const answer = await stream.get('tasks', { MaxItems: 1, WaitTimeout: MINUTE, AutoAck: true });
        return answer.Error === '' ? answer.Messages.map(({ Body }) => Body) : [answer.Error];
      }),
    };
  },
  'Events Store'(mq) {
    const client = nativeOf(mq);
    const subscription = client.subscribe({ Channel: 'audit', ClientID: 'reader' });
    onTestFinished(() => subscription.cancel());
    return {
      send: (body) => client.sendEvent({ Channel: 'audit', Body: Buffer.from(body), Store: true }),
      received: () => subscription.events.map(({ Body }) => Body),
    };
  },
};

it('running consumers and producers carry on after both kinds of reset, and after the clock has gone back', async () => {
  const mq = await startKit(CONFIG, { strict: true });
  await mq.advance(DAY);
  const all = new Map<string, Clients>();
  for (const [name, start] of Object.entries(CLIENTS)) all.set(name, await start(mq));
  const sent: string[] = [];
  for (const body of ['first', 'second', 'third']) {
    sent.push(body);
    for (const clients of all.values()) await clients.send(body);
    await expect
      .poll(() => [...all].map(([name, clients]) => `${name}: ${clients.received().join()}`))
      .toEqual([...all.keys()].map((name) => `${name}: ${sent.join()}`));
    await mq.waitUntilIdle(PATIENT);
    await mq.reset({ keepResources: body === 'first' });
  }
});

it("waitUntilIdle counts what a stream's consumer has not read or not acknowledged", async () => {
  const mq = await startKit(CONFIG);
  const channel = await mq.amqp();
  const held: ConsumeMessage[] = [];
  await channel.prefetch(1);
  await channel.consume('stream', (message) => held.push(message!));
  for (const body of ['a', 'b']) channel.sendToQueue('stream', Buffer.from(body));
  await channel.waitForConfirms();
  for (const left of [2, 1]) {
    await expect.poll(() => held.length).toBe(1);
    await expect(mq.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow(`has ${left} left`);
    channel.ack(held.pop()!);
  }
  await mq.waitUntilIdle(PATIENT);
});

describe('a Service Bus lock', () => {
  it("ends in the client's time after a jump", async () => {
    const mq = await startKit(CONFIG);
    const client = serviceBusOf(mq);
    await mq.advance(90 * DAY);
    const before = Date.now();
    await client.createSender('jobs').sendMessages({ body: 'x' });
    const receiver = client.createReceiver('jobs', { maxAutoLockRenewalDurationInMs: 0 });
    const message = (await receiver.receiveMessages(1))[0]!;
    const ends = [message.lockedUntilUtc, await receiver.renewMessageLock(message)];
    await receiver.deferMessage(message);
    ends.push((await receiver.receiveDeferredMessages(message.sequenceNumber!))[0]!.lockedUntilUtc);
    const session = await client.acceptSession('sessions', 'a');
    ends.push(session.sessionLockedUntilUtc, await session.renewSessionLock());
    for (const end of ends) {
      expect(Number(end)).toBeGreaterThan(before);
      expect(Number(end)).toBeLessThan(Date.now() + 2 * MINUTE);
    }
  });

  it('of a session that the last test has left open yields to the next test', async () => {
    const mq = await startKit(CONFIG);
    await serviceBusOf(mq).acceptSession('sessions', 'a');
    await mq.reset();
    expect((await serviceBusOf(mq).acceptSession('sessions', 'a')).sessionId).toBe('a');
  });
});
