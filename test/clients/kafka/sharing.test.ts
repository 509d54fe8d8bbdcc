import { connect, type ConsumeMessage } from 'amqplib';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { partsOfTags, tagsOfParts } from '../../../src/connectors/kafka/records/tags.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer, useServer, type ConnectorName } from '../../support/broker/server.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { KafkaAdminApi, transact } from './admin-support.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

const server = useServer();
let api: KafkaAdminApi;
beforeAll(() => {
  api = new KafkaAdminApi(server());
});

function nativeOf(running: RunningBroker): NativeClient {
  const client = new NativeClient(`127.0.0.1:${running.address('native-grpc').port}`);
  onTestFinished(() => client.close());
  return client;
}

const store = (client: NativeClient, Channel: string, body: string, more: object = {}) =>
  client.sendEvent({ Channel, ClientID: 'native', Store: true, Body: Buffer.from(body), ...more });

const header = (name: string, value: string | Buffer | null) => ({
  name,
  value: value === null ? null : Buffer.from(value),
});

describe('a Kafka topic and KubeMQ clients', () => {
  it('gives a subscriber the committed records, with key and headers as tags', async () => {
    await api.topic('events');
    const subscription = nativeOf(server()).subscribe({ Channel: 'kafka.events' });
    await transact(server(), 'events', ['aborted'], 'abort');
    const producer = await connected(kafkaOf(server()).producer());
    await producer.send({
      topic: 'events',
      messages: [{ key: 'k', value: 'v', headers: { colour: 'red' } }],
    });
    expect(await subscription.has(1)).toMatchObject([
      { EventID: 'events-0@2', Body: Buffer.from('v'), Tags: { kafka_key: 'k', colour: 'red' } },
    ]);
  });

  it('keeps binary keys, repeated, null and binary headers and tombstones on the way there and back', async () => {
    for (const name of ['odd', 'relayed']) await api.topic(name);
    const headers = [
      header('a', '1'),
      header('a', '2'),
      header('b', Buffer.of(255)),
      header('c', null),
      header('kafka_key', 'own'),
    ];
    const record = { key: Buffer.of(0, 200), value: null, headers };
    const [wire, native] = [await wireOf(server()), nativeOf(server())];
    await produce(wire, 'odd', batchOf([record]));
    const [event] = await native.subscribe({ Channel: 'kafka.odd' }).has(1);
    expect(event?.Tags).toMatchObject({
      a: '2',
      b: '/w==',
      c: '',
      kafka_key_base64: 'AMg=',
      kafka_tombstone: 'true',
    });
    // KubeMQ's API refuses an event without a body and metadata.
    await api.call('POST', 'logs/kafka.relayed/events', { messages: [{ body: '', tags: event?.Tags }] });
    expect((await fetchFrom(wire, 'relayed', 0)).records).toMatchObject([record]);
  });

  it('prefers an edited tag to the exact headers, and keeps a reserved tag that it cannot use', () => {
    const tags = tagsOfParts({
      key: null,
      isTombstone: false,
      headers: [header('a', null), header('b', null), header('c', null)],
    });
    tags.set('a', 'new').delete('b');
    expect(partsOfTags(tags, '', Buffer.of()).headers).toEqual([header('c', null), header('a', 'new')]);
    const unusable = Object.entries({ kafka_key_base64: '!', kafka_tombstone: 'true', kafka_headers: '[1]' });
    expect(partsOfTags(unusable, '', Buffer.of(1))).toEqual({
      key: null,
      isTombstone: false,
      headers: unusable.map(([name, value]) => header(name, value)),
    });
  });

  it("stores an event in the channel's partition, with its metadata as a header", async () => {
    await api.topic('fed', 2);
    await store(nativeOf(server()), 'kafka.fed~1', 'v', {
      Metadata: 'note',
      Tags: { kafka_key: 'k', a: 'b' },
    });
    expect((await fetchFrom(await wireOf(server()), 'fed', 0, { partition: 1 })).records).toMatchObject([
      {
        key: Buffer.from('k'),
        value: Buffer.from('v'),
        headers: [header('x-kubemq-metadata', 'note'), header('a', 'b')],
      },
    ]);
    await expect(api.call('POST', 'logs/kafka.fed~2/events', { messages: [{ body: 'x' }] })).rejects.toThrow(
      '404',
    );
  });

  it("applies the topic's rules to events", async () => {
    await api.topic('table', 1, { 'cleanup.policy': 'compact', 'max.message.bytes': '200' });
    const native = nativeOf(server());
    const outcome = (body: string, Tags: object) =>
      store(native, 'kafka.table', body, { Tags }).then(({ Error }) => Error, String);
    expect(await outcome('x', {})).toContain('needs a key');
    expect(await outcome('x'.repeat(200), { kafka_key: 'k' })).toContain('max.message.bytes');
    await expect(api.call('POST', 'logs/kafka.table/events', { messages: [{ body: 'x' }] })).rejects.toThrow(
      /^400 .*needs a key/,
    );
    await outcome('fine', { kafka_key: 'k' });
    expect(await api.values('table')).toEqual(['fine']);
  });

  it('refuses the name of a topic with several partitions, and gives each partition by its own', async () => {
    await api.topic('wide', 3);
    const native = nativeOf(server());
    for (const partition of [0, 1, 2]) await store(native, `kafka.wide~${partition}`, `in ${partition}`);
    const refusal = "Read each of 'kafka.wide~0' to 'kafka.wide~2', or add a route";
    expect((await native.subscribe({ Channel: 'kafka.wide' }).ended).details).toContain(refusal);
    await expect(api.call('GET', 'logs/kafka.wide/events')).rejects.toThrow(refusal);
    for (const partition of [0, 1, 2]) {
      const Channel = `kafka.wide~${partition}`;
      expect(await native.subscribe({ Channel, Group: 'g' }).has(1)).toMatchObject([
        { Body: Buffer.from(`in ${partition}`) },
      ]);
      expect(await api.call('GET', `logs/${Channel}/events`)).toMatchObject({
        events: [{ body: `in ${partition}` }],
      });
    }
    expect((await native.subscribe({ Channel: 'kafka.wide', Group: 'g' }).ended).details).toContain(refusal);
    expect((await api.values('wide')).toSorted()).toEqual(['in 0', 'in 1', 'in 2']);
  });

  it('ends the readers of its name when it gets more partitions, and keeps their positions', async () => {
    await api.topic('growing');
    const native = nativeOf(server());
    await store(native, 'kafka.growing', 'first');
    const whole = native.subscribe({ Channel: 'kafka.growing', ClientID: 'whole' });
    const part = native.subscribe({ Channel: 'kafka.growing~0', ClientID: 'part' });
    await Promise.all([whole.has(1), part.has(1)]);
    const admin = await connected(kafkaOf(server()).admin());
    await admin.createPartitions({ topicPartitions: [{ topic: 'growing', count: 2 }] });
    expect((await whole.ended).details).toContain('the topic has 2 partitions');
    await store(native, 'kafka.growing~0', 'second');
    await part.has(2);
    expect(await native.subscribe({ Channel: 'kafka.growing~0', ClientID: 'whole' }).has(1)).toMatchObject([
      { Body: Buffer.from('second') },
    ]);
  });

  it("refuses a queue with a topic's name, and creates none", async () => {
    await api.topic('confused');
    await api.create('pubsub-topic', { name: 'confused' });
    await api.create('sns-topic', { name: 'confused' });
    const native = nativeOf(server());
    const Body = Buffer.from('x');
    const outcome = (call: Promise<{ Error: string }>) => call.then(({ Error }) => Error, String);
    for (const name of [
      'kafka.confused',
      'kafka.confused~1',
      'kafka.missing',
      'gcp.confused',
      'sns.confused',
    ]) {
      const refusal = `Cannot use '${name}' as a queue`;
      expect(await outcome(native.send({ Channel: name, Body }))).toContain(refusal);
      expect(
        await outcome(native.send({ Channel: 'jobs', Body, Policy: { MaxReceiveQueue: name } })),
      ).toContain(refusal);
      expect(await outcome(native.receive(name))).toContain(refusal);
      expect(server().broker.queueStats(channelName(name))).toBeUndefined();
    }
    await expect(api.send('kafka.missing')).rejects.toThrow(/^400 .*as a queue/);
    expect(await outcome(native.send({ Channel: 'sqs.undeclared', Body }))).toBe('');
    await api.send('kafka.confused');
    expect(await api.values('confused')).toEqual(['hello']);
  });

  it('refuses only those messages of a batch that name a topic as a queue', async () => {
    const good = { Channel: 'batched', Body: Buffer.from('x') };
    const toTopic = { ...good, Channel: 'kafka.batched' };
    const deadToTopic = { ...good, Policy: { MaxReceiveQueue: 'kafka.batched' } };
    const batch = [good, toTopic, toTopic, good, deadToTopic, deadToTopic, good];
    const { Results } = await nativeOf(server()).sendBatch(batch);
    expect(Results.map(({ Error }) => Error.includes('as a queue'))).toEqual(
      batch.map((one) => one !== good),
    );
    expect(server().broker.queueStats(channelName('batched'))).toMatchObject({ ready: 3 });
  });

  it("reports a stored queue with the topic's name as a stray queue, which stays readable", async () => {
    await api.topic('strayed');
    const channel = channelName('kafka.strayed');
    await server().broker.send([{ channel, body: Buffer.from('old') }], {
      form: 'send',
      createMissing: true,
    });
    expect(await api.get('stray-queue', channel)).toMatchObject({
      stats: { ready: 1 },
      problems: [{ code: 'stray' }],
    });
    expect((await nativeOf(server()).receive(channel)).Messages).toMatchObject([
      { Body: Buffer.from('old') },
    ]);
  });

  it('suggests the topic that a mistyped name is near to', async () => {
    await api.topic('invoices');
    const hint = "Did you mean 'kafka.invoices'?";
    await expect(api.call('GET', 'queues/kafka.invoces')).rejects.toThrow(hint);
    expect(await api.call('POST', 'logs/kafka.invoces/events', { messages: [{ body: 'x' }] })).toMatchObject({
      warnings: [expect.stringContaining(hint)],
    });
  });

  it('warns that a plain log blocks the topic of its name, until it is deleted', async () => {
    expect(await api.call('POST', 'logs/kafka.early/events', { messages: [{ body: 'x' }] })).toMatchObject({
      warnings: [expect.stringContaining('cannot be created until you delete that channel')],
    });
    await expect(api.topic('early')).rejects.toThrow("'kafka.early'");
    await api.call('DELETE', 'resources/native-log/kafka.early');
    await api.topic('early');
  });
});

describe('a Kafka topic behind an alias', () => {
  it('is an AMQP stream, with key and headers in both directions', async () => {
    await api.topic('stream', 1, { 'cleanup.policy': 'compact' });
    await api.create('alias', { alias: 'amqp.default.stream', channel: 'kafka.stream' });
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
    await transact(server(), 'stream', ['aborted'], 'abort');
    await api.publish('stream', 'from Kafka', { key: 'k1' }, { attributes: { colour: 'red' } });
    channel.sendToQueue('stream', Buffer.from('from AMQP'), {
      headers: { kafka_key: 'k2', colour: 'blue', count: 3 },
    });
    await channel.waitForConfirms();

    const { records } = await fetchFrom(await wireOf(server()), 'stream', 3);
    expect(records).toMatchObject([
      {
        key: Buffer.from('k2'),
        value: Buffer.from('from AMQP'),
        headers: expect.arrayContaining([header('colour', 'blue'), header('count', '3')]),
      },
    ]);
    const received: (ConsumeMessage | null)[] = [];
    await channel.prefetch(10);
    await channel.consume('stream', (message) => received.push(message), {
      arguments: { 'x-stream-offset': 'first' },
    });
    await expect
      .poll(() => received.map((one) => one?.properties.headers))
      .toMatchObject([
        { kafka_key: 'k1', colour: 'red', 'x-stream-offset': 2 },
        { kafka_key: 'k2', colour: 'blue', 'x-stream-offset': 3 },
      ]);
    await channel.deleteQueue('stream');
    expect(await api.values('stream')).toEqual(['from AMQP', 'from Kafka']);
  });

  it('is an AMQP stream only partition by partition if it has several', async () => {
    await api.topic('split', 2);
    await store(nativeOf(server()), 'kafka.split', 'in 0');
    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const received: string[] = [];
    const consume = async (stream: string, target: string): Promise<void> => {
      await api.create('alias', { alias: `amqp.default.${stream}`, channel: target });
      const channel = (await connection.createChannel()).on('error', () => undefined);
      await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } });
      await channel.prefetch(10);
      await channel.consume(stream, (message) => received.push(String(message?.content)), {
        arguments: { 'x-stream-offset': 'first' },
      });
    };
    await expect(consume('all', 'kafka.split')).rejects.toThrow(/406.*the topic has 2 partitions/);
    await consume('first', 'kafka.split~0');
    await expect.poll(() => received).toEqual(['in 0']);
  });

  it('cannot be a Pub/Sub or SNS topic, whose subscriptions would miss its records', async () => {
    await api.topic('fanned');
    for (const alias of ['gcp.fanned', 'sns.fanned'])
      await expect(api.call('POST', 'aliases', { alias, channel: 'kafka.fanned' })).rejects.toThrow(
        /^400 .*would not get the records/,
      );
    await api.create('alias', { alias: 'gcp.later', channel: 'kafka.later' });
    await api.topic('later');
    await expect(api.create('pubsub-topic', { name: 'later' })).rejects.toThrow('alias of a partition');
  });
});

describe('a store in which Kafka is switched on or off', () => {
  async function restarts() {
    const folder = temporaryFolder();
    let running: RunningBroker | undefined;
    onTestFinished(async () => {
      await running?.stop();
      folder.remove();
    });
    return async (...connectors: ConnectorName[]) => {
      await running?.stop(0);
      return (running = await startServer({ connectors, folder: folder.path, alone: true }));
    };
  }

  it('keeps its native channels with the prefix as they were', async () => {
    const start = await restarts();
    const before = nativeOf(await start('native'));
    await store(before, 'kafka.log', 'old');
    await before.send({ Channel: 'kafka.queue', Body: Buffer.from('old') });
    const running = await start('native', 'kafka');
    const [native, wire, admin] = [nativeOf(running), await wireOf(running), new KafkaAdminApi(running)];
    for (const name of ['log', 'queue']) expect((await autoCreate(wire, name)).errorCode).not.toBe(0);
    await store(native, 'kafka.log', 'new');
    expect((await native.subscribe({ Channel: 'kafka.log' }).has(2)).map(({ Body }) => String(Body))).toEqual(
      ['old', 'new'],
    );
    expect(await admin.get('native-queue', 'kafka.queue')).toMatchObject({ stats: { ready: 1 } });
    expect(await admin.get('native-log', 'kafka.log')).toMatchObject({ stats: { events: 2 } });
    expect((await native.receive('kafka.queue')).Messages).toMatchObject([{ Body: Buffer.from('old') }]);
  });

  it('lists topics without the connector, and refuses to read or publish their records', async () => {
    const start = await restarts();
    const first = new KafkaAdminApi(await start('kafka'));
    await first.topic('kept', 2);
    await first.publish('kept', 'v', { key: 'k', partition: '1' });
    const running = await start('native');
    const admin = new KafkaAdminApi(running);
    expect(await admin.names('search=kept')).toEqual(['kept']);
    expect((await admin.detail('topic', 'kept')).stats).toMatchObject({ events: 1, partitions: 2 });
    await expect(admin.records('kept')).rejects.toThrow(/^503 .*connector is not running/);
    const { details } = await nativeOf(running).subscribe({ Channel: 'kafka.kept~1' }).ended;
    expect(details).not.toBe('');
    await expect(admin.publish('kept', 'x')).rejects.toThrow('503');
  });
});
