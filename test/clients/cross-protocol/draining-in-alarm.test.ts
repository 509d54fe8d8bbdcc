import { once } from 'node:events';
import { connect, type ConfirmChannel } from 'amqplib';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connectAsync } from 'mqtt';
import rhea, { type EventContext } from 'rhea';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { callHttp } from '../../../bench/client/call-http.ts';
import { manageEntity } from '../../../bench/client/service-bus.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { useServer } from '../../support/broker/server.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

const LIMIT_BYTES = 4 * 2 ** 20;
const BALLAST = channelName('ballast');
const PATIENT = { timeout: 10_000 };

describe.each(['disk', 'memory'] as const)('during a %s alarm', (alarm) => {
  const faults = { lowSpace: false, moveRoomBytes: LIMIT_BYTES };
  const server = useServer({
    journal: createMemoryJournal({ faults }),
    config: {
      store: { memoryMaxBytes: LIMIT_BYTES },
      connectors: {
        stomp: { enable: true },
        kafka: { groupInitialRebalanceDelayMs: 0 },
        amqp: { managementEnable: true, managementPort: 0 },
      },
    },
  });
  const port = (listener: string): number => server().address(listener).port;

  async function raise(): Promise<void> {
    const { broker } = server();
    await broker.change([{ do: 'create-queue', channel: BALLAST, settings: { durable: false } }]);
    if (alarm === 'disk') faults.lowSpace = true;
    else await broker.send([{ channel: BALLAST, body: Buffer.alloc(LIMIT_BYTES) }], { form: 'send' });
  }

  afterEach(async () => {
    expect(server().broker.resourceAlarms()).toEqual([alarm]);
    faults.lowSpace = false;
    await server().broker.change([{ do: 'delete-queue', channel: BALLAST }]);
  });

  async function openAmqp(queues: Record<string, number>): Promise<ConfirmChannel> {
    const connection = await connect(`amqp://127.0.0.1:${port('amqp')}`, { noDelay: true });
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    for (const [name, count] of Object.entries(queues)) {
      await channel.assertQueue(name);
      for (let i = 0; i < count; i++) channel.sendToQueue(name, Buffer.from('m'));
    }
    await channel.waitForConfirms();
    return channel;
  }

  function openAmqp10(listener: string): rhea.Connection {
    const connection = rhea.create_container().connect({
      host: '127.0.0.1',
      port: port(listener),
      username: 'guest',
      password: 'guest',
      reconnect: false,
    });
    onTestFinished(() => connection.close());
    return connection;
  }

  async function acceptOne(listener: string, source: string): Promise<void> {
    const receiver = openAmqp10(listener).open_receiver({ source, credit_window: 0 });
    // Deleting the queue ends the link with an error.
    receiver.on('receiver_error', () => undefined).add_credit(1);
    const [{ message }] = (await once(receiver, 'message')) as [EventContext];
    expect(String(message?.body)).not.toBe('undefined');
  }

  function countAcknowledged(name: string): number | undefined {
    const { broker } = server();
    const channel = [...broker.channelNames('queue')].find((one) => one.endsWith(name));
    return channel && broker.queueStats(channel)?.acknowledged;
  }

  it('new AMQP 0-9-1, AMQP 1.0 and STOMP consumers acknowledge, purge and delete', async () => {
    await openAmqp({ work: 4 });
    await raise();
    const channel = await openAmqp({ work: 0 });
    await channel.get('work');
    channel.ackAll();
    await acceptOne('amqp', '/queues/work');
    const stomp = await RawStomp.open(port('stomp'));
    await stomp.call('CONNECT', ['accept-version:1.2']);
    stomp.send('SUBSCRIBE', ['id:1', 'destination:/queue/work', 'ack:client', 'prefetch-count:1']);
    const { headers } = await stomp.next();
    expect(await channel.purgeQueue('work')).toEqual({ messageCount: 1 });
    stomp.send('ACK', [`id:${headers['ack']}`]);
    await expect.poll(() => countAcknowledged('work'), PATIENT).toBe(3);
    await channel.deleteQueue('work');
  });

  it('a local shovel empties its queue', async () => {
    const channel = await openAmqp({ from: 3, to: 0 });
    await raise();
    const value = { 'src-uri': 'amqp://', 'src-queue': 'from', 'dest-uri': 'amqp://', 'dest-queue': 'to' };
    await fetch(`http://127.0.0.1:${port('amqp-management')}/api/parameters/shovel/%2F/drain`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json', authorization: `Basic ${btoa('guest:guest')}` },
      body: JSON.stringify({ value }),
    });
    await expect.poll(() => channel.checkQueue('to'), PATIENT).toMatchObject({ messageCount: 3 });
  });

  it('a new Service Bus receiver completes', async () => {
    await manageEntity(port('service-bus'), 'PUT', 'orders', { kind: 'Queue' });
    const sender = openAmqp10('service-bus').open_sender('orders');
    await once(sender, 'sendable');
    sender.send({ body: 'm' });
    await once(sender, 'accepted');
    sender.close();
    await raise();
    await acceptOne('service-bus', 'orders');
    await expect.poll(() => countAcknowledged('orders'), PATIENT).toBe(1);
  });

  it('SQS deletes and purges', async () => {
    const client = await sqs.connect({ port });
    onTestFinished(() => client.close());
    await client.create('jobs');
    await client.send('jobs', [{ body: 'a' }, { body: 'b' }]);
    await raise();
    await client.create('jobs');
    const consumer = await client.consume('jobs');
    await consumer.ack(await consumer.take(1, 0));
    expect(countAcknowledged('jobs')).toBe(1);
    await client.sqs.purgeQueue({ QueueUrl: client.urlOf('jobs') });
    await client.remove('jobs');
  });

  it('a route empties its queue into an SNS FIFO topic', async () => {
    const queues = await sqs.connect({ port });
    const topics = await sns.connect({ port });
    onTestFinished(() => queues.close());
    onTestFinished(() => topics.close());
    await queues.create('source.fifo');
    await topics.sns.createTopic({ Name: 'ordered.fifo', Attributes: { FifoTopic: 'true' } });
    await queues.send('source.fifo', [{ body: 'a', key: 'group' }]);
    const consumer = await queues.consume('source.fifo');
    const held = await consumer.take(1, 0);
    expect(held).toHaveLength(1);
    await callHttp(port('api'), 'POST', '/api/v1/resources/route', {
      name: 'drain',
      from: 'sqs.source.fifo',
      to: 'sns.ordered.fifo',
    });
    await raise();
    await consumer.release(held);
    await expect.poll(() => countAcknowledged('source.fifo'), PATIENT).toBe(1);
  });

  it('Pub/Sub acknowledges, seeks and deletes', async () => {
    const call = (method: string, path: string, body?: object) =>
      callHttp(port('gcp'), method, `/v1/projects/p/${path}`, body);
    await call('PUT', 'topics/news', {});
    await call('PUT', 'subscriptions/reader', { topic: 'projects/p/topics/news' });
    await call('POST', 'topics/news:publish', { messages: [{ data: 'YQ==' }, { data: 'Yg==' }] });
    await raise();
    const pulled = await call('POST', 'subscriptions/reader:pull', { maxMessages: 1 });
    await call('POST', 'subscriptions/reader:acknowledge', {
      ackIds: [/"ackId":\s*"(.*?)"/.exec(pulled)?.[1]],
    });
    expect(countAcknowledged('reader')).toBe(1);
    await call('POST', 'subscriptions/reader:seek', { time: '2100-01-01T00:00:00Z' });
    await call('DELETE', 'subscriptions/reader');
    await call('DELETE', 'topics/news');
  });

  it('the native API receives and acknowledges all', async () => {
    const call = (path: string, body: object) =>
      callHttp(port('native-rest'), 'POST', `/queue/${path}`, { ClientID: 'c', Channel: 'tasks', ...body });
    for (const Body of ['YQ==', 'Yg==']) await call('send', { Body });
    await raise();
    expect(await call('receive', { MaxNumberOfMessages: 1, WaitTimeSeconds: 1 })).toContain('YQ==');
    await call('ack_all', { WaitTimeSeconds: 1 });
    expect(server().broker.queueStats(channelName('tasks'))?.ready).toBe(0);
  });

  it('an MQTT session comes back, completes QoS 2 and deletes a retained message', async () => {
    const open = (clientId: string) =>
      connectAsync(`mqtt://127.0.0.1:${port('mqtt')}`, {
        clientId,
        clean: false,
        protocolVersion: 5,
        reconnectPeriod: 0,
        properties: { sessionExpiryInterval: 60, receiveMaximum: 1 },
      });
    const away = await open('sensor');
    await away.subscribeAsync('readings', { qos: 2 });
    await away.endAsync();
    const publisher = await open('publisher');
    for (const text of 'abc') await publisher.publishAsync('readings', text, { qos: 2 });
    await publisher.publishAsync('state', 'on', { qos: 1, retain: true });
    await raise();
    const back = await open('sensor');
    await expect.poll(() => countAcknowledged('sensor'), PATIENT).toBe(3);
    await publisher.publishAsync('state', '', { qos: 1, retain: true });
    await Promise.all([back.endAsync(), publisher.endAsync()]);
  });

  it('Kafka ends a transaction, and a new group reads, commits and deletes', async () => {
    const kafka = new Kafka({ brokers: [`127.0.0.1:${port('kafka')}`], logLevel: logLevel.NOTHING });
    const topic = 'events';
    const admin = kafka.admin();
    const consumer = kafka.consumer({ groupId: 'late', maxWaitTimeInMs: 20 });
    const producer = kafka.producer({
      transactionalId: 't',
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: 'm' }] });
    await raise();
    await transaction.commit();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async () => undefined });
    await expect
      .poll(
        async () => Number((await admin.fetchOffsets({ groupId: 'late' }))[0]?.partitions[0]?.offset),
        PATIENT,
      )
      .toBeGreaterThan(0);
    await consumer.disconnect();
    // kafkajs finds a partition's leader only in metadata that it has loaded before.
    await admin.fetchTopicOffsets(topic);
    await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '-1' }] });
    await admin.deleteTopics({ topics: [topic] });
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  });
});
