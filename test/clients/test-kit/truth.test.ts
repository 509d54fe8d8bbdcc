import { EventBridge } from '@aws-sdk/client-eventbridge';
import { ServiceBusClient } from '@azure/service-bus';
import { deflateRawSync, deflateSync } from 'node:zlib';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { topicName } from '../gcp/clients.ts';
import { MINUTE, PATIENT, startEndpoint, startKit, topicArn } from './rig.ts';

const NOW = { timeoutMs: 0 };

/** A strict broker whose queues need no policy, with checks of the exact number of matches. */
async function start(connectors: object, more: object = {}) {
  const mq = await startKit({ connectors, strict: { enable: true, points: '-sqs-sender-policy' }, ...more });
  const none = (channel: string, query: object = {}) => mq.expectNoMessage({ channel, ...query, ...NOW });
  return {
    ...mq,
    none,
    async once(channel: string, query: object = {}) {
      const found = await mq.waitForMessage({ channel, ...query, timeoutMs: 10_000 });
      await none(channel, { ...query, count: 2 });
      return found;
    },
    serviceBus() {
      const client = new ServiceBusClient(mq.env['SERVICEBUS_CONNECTION_STRING']!);
      onTestFinished(() => client.close());
      return client;
    },
    async mqtt() {
      const client = await connectAsync(mq.env['MQTT_URL']!, { protocolVersion: 5, reconnectPeriod: 0 });
      onTestFinished(() => client.endAsync(true));
      return client;
    },
  };
}

describe('a message has arrived only where a client can receive it', () => {
  it('at a bus', async () => {
    const [up, down] = [await startEndpoint(200), await startEndpoint(200)];
    const targets = {
      missing: { queue: 'gone', deadLetterQueue: 'dead' },
      empty: { topic: 'empty' },
      topic: { topic: 'full' },
      up: { function: 'up' },
      down: { function: 'down' },
    };
    const rules = Object.entries(targets).map(([name, target]) => ({
      name,
      pattern: { source: [name] },
      targets: [target],
    }));
    const mq = await start(
      {
        aws: {
          queues: ['gone', 'dead', 'q'],
          topics: ['empty', { name: 'full', subscriptions: ['q'] }],
          buses: [{ name: 'shop', archives: ['all'], rules }],
        },
      },
      {
        functions: [
          { name: 'up', url: up.url },
          { name: 'down', url: down.url },
        ],
      },
    );
    down.close();
    await mq.sqs.deleteQueue(mq.queue('gone'));
    const client = new EventBridge(mq.aws);
    onTestFinished(() => client.destroy());
    await client.putEvents({
      Entries: rules.map(({ name }) => ({
        EventBusName: 'shop',
        Source: name,
        DetailType: 't',
        Detail: '{}',
      })),
    });
    await mq.once('sqs.dead');
    await mq.once('sns.empty', { event: 'dropped' });
    await mq.waitForMessage({ event: 'delivered', body: { source: 'down' }, ...PATIENT });
    const bus = 'arn:aws:events:us-east-1:000000000000:event-bus/shop';
    for (const source of ['topic', 'up']) await mq.once(bus, { attributes: { source } });
    await mq.none(bus, { count: 3 });
  });

  it('at Service Bus entities that filter, schedule and forward', async () => {
    const mq = await start({
      serviceBus: {
        topics: ['ev', 'empty'],
        queues: [
          { name: 'in', forwardTo: 'ev' },
          { name: 'lost', forwardTo: 'empty' },
        ],
        subscriptions: [{ topic: 'ev', name: 'large', rules: [{ name: 't', sqlFilter: 'total > 100' }] }],
      },
    });
    const client = mq.serviceBus();
    const message = (body: string, total: number | string) => ({
      body,
      messageId: 'same',
      applicationProperties: { total },
    });
    await client.createSender('ev').sendMessages(message('failed', '500'));
    await mq.once('ev/Subscriptions/large', { event: 'dead-lettered', body: 'failed' });
    await mq.once('ev/subscriptions/large/$DeadLetterQueue');
    await client
      .createSender('ev')
      .scheduleMessages(message('later', 500), new Date(Date.now() + 60 * MINUTE));
    await client.createSender('lost').sendMessages(message('lost', 500));
    await mq.waitUntilIdle(PATIENT);
    for (const channel of ['servicebus.ev', 'servicebus.lost']) await mq.none(channel);
    await mq.advance(61 * MINUTE);
    await mq.once('servicebus.EV');
    await client.createSender('in').sendMessages([message('small', 1), message('large', 500)]);
    expect((await mq.once('sb://localhost/in')).json).toBe('large');
  });

  it('at a topic that only a route reads', async () => {
    const routes = [{ from: 'sns.t', to: 'kafka.out', filter: { attributes: { pass: 'yes' } } }];
    const mq = await start(
      { aws: { topics: ['t'], queues: ['other'] }, kafka: { topics: ['out'] } },
      { routes },
    );
    for (const pass of ['no', 'yes'])
      await mq.sns.publish({
        TopicArn: topicArn('t'),
        Message: pass,
        MessageAttributes: { pass: { DataType: 'String', StringValue: pass } },
      });
    expect((await mq.once(topicArn('t'))).body).toBe('yes');
    await mq.once('sns.t', { event: 'filtered', body: 'no' });
    await mq.none('sqs.*');
  });

  it("after MQTT's retained store, the bridge and a stream's delay", async () => {
    const mq = await start({ mqtt: { exchange: 'amq.topic' } });
    const [client, amqp] = [await mq.mqtt(), await mq.amqp()];
    await client.publishAsync('s/k', 'kept', { qos: 1, retain: true });
    for (const channel of ['mqtt.s/k', 'mqtt.+/k', 'mqtt.other/amq.topic'])
      await expect(mq.none(channel)).rejects.toThrow('Nothing subscribes');
    await client.subscribeAsync('s/#', { qos: 1 });
    await mq.once('mqtt.s/k');
    amqp.publish('amq.topic', 's.b', Buffer.from('bridged'));
    await mq.once('/topic/s.b');
    await amqp.assertQueue('log', { arguments: { 'x-queue-type': 'stream' } });
    await amqp.bindQueue('log', 'amq.fanout', '');
    amqp.publish('amq.fanout', '', Buffer.from('x'), { headers: { 'x-delay': 60 * MINUTE } });
    await amqp.waitForConfirms();
    await mq.none('/exchange/amq.fanout');
    await mq.advance(61 * MINUTE);
    await mq.once('/exchange/amq.fanout');
  });
});

describe("a protocol's own spelling", () => {
  it('names channels and properties in waits, traces and faults', async () => {
    const mq = await start({
      aws: { queues: ['q.fifo'] },
      pubSub: { topics: ['prices'], subscriptions: [{ name: 'billing', topic: 'prices' }] },
      amqp: {
        queues: ['my jobs'],
        bindings: [{ source: 'amq.topic', destination: 'my jobs', routingKey: '#' }],
      },
      serviceBus: { queues: [{ name: 'q', requiresSession: true }] },
      mqtt: { sharedSubscriptions: [{ name: 'g', filter: 's/#' }] },
    });
    const [client, amqp] = [await mq.mqtt(), await mq.amqp()];
    await mq.send('q.fifo', 'word', { MessageGroupId: 'g', MessageDeduplicationId: 'd' });
    await mq.gcp().publisher.publish({
      topic: topicName('prices'),
      messages: [{ data: Buffer.from('word'), orderingKey: 'k' }],
    });
    amqp.publish('amq.topic', 'news.eu', Buffer.from('word'), { correlationId: 'c' });
    await mq.serviceBus().createSender('q').sendMessages({ body: 'word', sessionId: 'a', messageId: 'm' });
    await client.publishAsync('s/a b', 'word', {
      qos: 1,
      properties: { userProperties: { tag: ['first', 'last'] } },
    });
    for (const [channel, attributes] of Object.entries({
      [mq.queue('q.fifo').QueueUrl]: { MessageGroupId: 'g' },
      'projects/p/subscriptions/billing': { ordering_key: 'k' },
      '/queue/my jobs': { correlationId: 'c' },
      '/queues/my%20jobs': { routing_key: 'news.eu' },
      '/topic/news.*': {},
      'servicebus.Q': { SessionID: 'a', messageId: 'm' },
      'mqtt.s/+': { tag: 'first' },
      'mqtt.s/a b': { retain: false },
      '$share/g/s/#': { tag: 'last' },
    })) {
      await mq.once(channel, { attributes });
      expect(await mq.trace({ channel, text: 'word', attributes }), channel).toMatchObject({
        messages: [{}],
      });
      await expect(mq.waitUntilIdle({ channel, ...NOW })).rejects.toThrow('1 ready');
    }
    for (const channel of ['/topic/news.us', 'mqtt.s/+/deep', 'eventbridge.default']) await mq.none(channel);
    await mq.addFault({ channel: 'mqtt.s/+', kind: 'error' });
    await client.publishAsync('s/k/deep', 'x', { qos: 1 });
    await expect(client.publishAsync('s/k', 'x', { qos: 1 })).rejects.toThrow();
  });
});

describe('a check or fault without effect', () => {
  const connectors = {
    aws: { queues: ['orders'] },
    serviceBus: { topics: ['ev'], subscriptions: [{ topic: 'ev', name: 's' }] },
  };

  it.each([true, false])('fails (strict: %s)', async (enable) => {
    const mq = await startKit({ connectors, strict: { enable } });
    await mq.send('orders', 'x');
    for (const [path, body, text] of [
      ['expect-no-message', { channel: 'sqs.ordres', ...NOW }, 'Did you mean sqs.orders?'],
      ['expect-no-message', { channel: 'mqtt.a/#', ...NOW }, 'Nothing subscribes'],
      ['expect-no-message', { attributes: { ApproximateReceiveCount: 2 }, ...NOW }, 'Cannot know'],
      ['idle', { channel: 'kafka.*' }, 'Nothing is named'],
      ['faults', { channel: 'sqs.later', kind: 'error' }, 'Nothing is named'],
      ['faults', { channel: 'servicebus.ev', kind: 'error', operation: 'receive' }, 'ev/subscriptions/s?'],
      ['faults', { channel: 'ev/subscriptions/s', kind: 'error', operation: 'send' }, 'no send calls'],
      ['faults', { channel: 'mqtt.a/b', kind: 'error', operation: 'ack' }, 'no ack calls'],
      ['faults', { channel: '/topic/a', kind: 'error' }, 'routingKey'],
    ] as const) {
      const { status, json } = await mq.post(path, JSON.stringify(body));
      expect([status, json.message]).toEqual([400, expect.stringContaining(text)]);
    }
    expect(mq.listFaults()).toEqual([]);
  });
});

describe('conditions on content', () => {
  it('match every form of a record and of an AMQP 1.0 body, or cannot know', async () => {
    const mq = await start({
      kafka: { topics: [{ name: 't', partitions: 2 }] },
      serviceBus: { queues: ['q'] },
    });
    const kafka = new Kafka({ brokers: [mq.env['KAFKA_BROKERS']!], logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const json = '{"order":"A-101"}';
    const values = {
      gone: null,
      empty: '',
      json: `\0\0\0\0\x07${json}`,
      marked: `\ufeff${json}`,
      avro: '\0\0\0\0\x07\nA-101',
      protobuf: '\n\x05A-101',
      zlib: deflateSync(json),
    };
    const messages = Object.entries(values).map(([key, value]) => ({
      key,
      value,
      partition: key === 'gone' ? 1 : 0,
      headers: { tag: [key, 'last'] },
    }));
    await producer.send({ topic: 't', messages });
    for (const query of [
      { body: null },
      { attributes: { tombstone: true } },
      { attributes: { tag: 'gone' } },
    ])
      expect((await mq.once('kafka.t', query)).tombstone).toBe(true);
    await mq.once('kafka.t~1');
    await mq.none('kafka.t~1', { body: '' });
    const body = { order: 'A-101' };
    for (const key of ['json', 'marked']) await mq.once('kafka.t', { body, attributes: { key } });
    for (const key of ['avro', 'protobuf', 'zlib'])
      await expect(mq.none('kafka.t', { body, attributes: { key } })).rejects.toThrow('Cannot know');
    await expect(mq.none('kafka.t', { text: 'other' })).rejects.toThrow('Cannot know');
    const sender = mq.serviceBus().createSender('q');
    await sender.sendMessages({ body, bodyType: 'value' });
    await sender.sendMessages({ body: [1, 'two'], bodyType: 'sequence' });
    for (const one of [body, [1, 'two']]) await mq.once('servicebus.q', { body: one });
  });
});

describe('a check does not pass', () => {
  it('for a binary key, or a number or a truth value in another spelling', async () => {
    const mq = await start({ kafka: { topics: ['t'] } });
    const producer = new Kafka({ brokers: [mq.env['KAFKA_BROKERS']!], logLevel: logLevel.NOTHING }).producer({
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    const keys = ['00ff', '00fe', '0000000000000007', 'fffffffe'];
    const messages = keys.map((value) => ({ key: Buffer.from(value, 'hex'), value }));
    const headers = { v: '1.0', on: 'True', attempt: Buffer.from('00000003', 'hex') };
    await producer.send({ topic: 't', messages: [...messages, { value: 'headers', headers }] });
    for (const attributes of [{ key: 'AP8=' }, { key: 7 }, { key: '-2' }, { v: 1, on: true, attempt: 3 }])
      await mq.once('kafka.t', { attributes });
    for (const attributes of [{ key: 8 }, { v: '1' }, { on: 'true' }])
      await mq.none('kafka.t', { attributes });
    const key = (await mq.once('kafka.t', { body: '00ff' })).attributes!['kafka_key']!;
    await expect(mq.waitForMessage({ body: '00fe', attributes: { key }, ...NOW })).rejects.toThrow('Base64');
    const prefixed = { key: Buffer.from('00000000010a412d313031', 'hex'), value: 'prefixed' };
    await producer.send({ topic: 't', messages: [prefixed] });
    await producer.disconnect();
    await mq.once('kafka.t', { body: 'prefixed' });
    await expect(mq.none('kafka.t', { attributes: { key: 'A-101' } })).rejects.toThrow('Cannot know');
    await mq.none('kafka.t', { attributes: { key: 'A-101' }, text: 'other' });
  });

  it('for a body or an attribute in another form', async () => {
    const mq = await start({
      aws: { queues: ['q'] },
      amqp: { queues: ['q'], bindings: [{ source: 'amq.topic', destination: 'q', routingKey: '#' }] },
    });
    const amqp = await mq.amqp();
    const json = '{"id":7,"name":"Zoë"}';
    const bodies = [
      json.replace('ë', '\\u00eb'),
      json.replace('}', ',"x":NaN}'),
      deflateRawSync(json),
      Buffer.from(json, 'utf16le'),
      Buffer.from(json, 'latin1'),
      Buffer.from(json).toString('base64'),
      deflateSync(json).toString('base64'),
    ];
    for (const [form, body] of bodies.entries()) {
      amqp.sendToQueue('q', Buffer.from(body), { headers: { form } });
      await amqp.waitForConfirms();
      for (const query of [{ text: 'Zoë' }, { body: { id: 7 } }])
        await expect(mq.none('/queue/q', { ...query, attributes: { form } }), `form ${form}`).rejects.toThrow(
          /Cannot know|Expected no/,
        );
    }
    amqp.publish('amq.topic', 'a', Buffer.from('x'), { CC: 'b', headers: { h: Buffer.from('hi') } });
    await mq.once('/topic/b', { attributes: { h: 'hi' } });
    await mq.send('q', 'x', { MessageAttributes: { n: { DataType: 'Number', StringValue: '1.50' } } });
    await mq.once('sqs.q', { attributes: { n: 1.5 } });
  });

  it('for the reason of a dead letter', async () => {
    const mq = await start({ serviceBus: { queues: ['q'] } });
    const client = mq.serviceBus();
    await client.createSender('q').sendMessages({ body: 1 });
    const receiver = client.createReceiver('q');
    const [message] = await receiver.receiveMessages(1);
    await receiver.deadLetterMessage(message!, { deadLetterReason: 'why', deadLetterErrorDescription: '' });
    for (const attributes of [{ deadLetterReason: 'why' }, {}])
      await mq.once('servicebus.q', { event: 'dead-lettered', attributes });
  });

  it('while a route or a group has records behind an open transaction', async () => {
    const mq = await start(
      { aws: { queues: ['dst'] }, kafka: { topics: ['src'] } },
      { routes: [{ from: 'kafka.src', to: 'sqs.dst' }] },
    );
    const kafka = new Kafka({ brokers: [mq.env['KAFKA_BROKERS']!], logLevel: logLevel.NOTHING });
    const [first, second] = [kafka.producer({ transactionalId: 't', idempotent: true }), kafka.producer()];
    for (const producer of [first, second]) {
      await producer.connect();
      onTestFinished(() => producer.disconnect());
    }
    const record = { topic: 'src', messages: [{ value: 'x' }] };
    await (await first.transaction()).send(record);
    await mq.waitUntilIdle({ channel: 'sqs.dst' });
    await second.send(record);
    await expect(mq.waitUntilIdle({ channel: 'sqs.dst', ...NOW })).rejects.toThrow('1 left behind an open');
    const consumer = kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50 });
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic: 'src', fromBeginning: true });
    await consumer.run({ eachMessage: async () => undefined });
    await expect(mq.waitUntilIdle(NOW)).rejects.toThrow('group g has a lag of 1');
  });
});
