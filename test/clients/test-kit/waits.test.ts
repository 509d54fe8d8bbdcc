import { describe, expect, it } from 'vitest';
import { startPolymq } from '../../../src/app/start.ts';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { startHandler } from '../aws/trigger-rig.ts';
import { topicName } from '../gcp/clients.ts';
import { DAY, PATIENT, startKit, topicArn } from './rig.ts';

const NOW = { timeoutMs: 0 };
const ORDERS = { connectors: { aws: { queues: ['orders'] } } };
const text = (value: string) => ({ DataType: 'String', StringValue: value });

describe('waitForMessage', () => {
  it('finds past and future events without consuming, and a jump does not end it', async () => {
    const mq = await startKit(ORDERS);
    const acked = mq.waitForMessage({
      channel: 'sqs.orders',
      event: 'acked',
      body: { kind: 'order' },
      ...PATIENT,
    });
    await mq.advance(DAY);
    const body = '{"kind":"order","lines":[{"n":1,"sku":"a"}]}';
    const { MessageId: messageId } = await mq.send('orders', body, {
      MessageAttributes: { region: text('eu') },
    });
    const expected = {
      messageId,
      channel: 'sqs.orders',
      body,
      json: JSON.parse(body),
      attributes: { region: 'eu' },
    };
    for (const query of [
      { messageId },
      { text: 'sku' },
      { body },
      { body: { lines: [{ n: 1 }] } },
      { attributes: { region: 'eu' } },
    ])
      expect(await mq.waitForMessage({ channel: 'sqs.*', ...query, ...NOW })).toMatchObject(expected);
    for (const query of [
      { messageId: 'x' },
      { text: 'y' },
      { body: { lines: [] } },
      { attributes: { region: 'us' } },
      { count: 2 },
    ])
      await mq.expectNoMessage({ ...query, ...NOW });

    const { Messages = [] } = await mq.sqs.receiveMessage(mq.queue('orders'));
    await mq.sqs.deleteMessage({ ...mq.queue('orders'), ReceiptHandle: Messages[0]?.ReceiptHandle });
    expect(await acked).toMatchObject({ ...expected, event: 'acked' });
  });

  it("sees through an SNS notification, and follows the publisher's id to a copy", async () => {
    const subscriptions = ['orders', { queue: 'raw', attributes: { RawMessageDelivery: true } }];
    const mq = await startKit({
      connectors: { aws: { queues: ['orders', 'raw'], topics: [{ name: 't', subscriptions }] } },
    });
    const { MessageId } = await mq.sns.publish({
      TopicArn: topicArn('t'),
      Message: '{"id":7}',
      MessageAttributes: { a: text('b') },
    });
    const inner = { channel: 'sqs.orders', body: { id: 7 }, attributes: { a: 'b' }, ...NOW };
    expect(await mq.waitForMessage(inner)).toMatchObject({
      json: { id: 7 },
      envelope: { Type: 'Notification' },
    });
    await mq.waitForMessage({ channel: 'sqs.orders', body: { Type: 'Notification' }, ...NOW });
    expect(await mq.waitForMessage({ channel: 'sqs.raw', messageId: MessageId, ...NOW })).toMatchObject({
      json: { id: 7 },
    });
  });

  it('reads the attributes of AMQP and Pub/Sub messages, binary bodies and aliases', async () => {
    const pubSub = { topics: ['topic'], subscriptions: [{ name: 'sub', topic: 'topic' }] };
    const aliases = [{ alias: 'jobs', channel: 'amqp.default.q' }];
    const mq = await startKit({ aliases, connectors: { amqp: { queues: ['q'] }, pubSub } });
    (await mq.amqp()).sendToQueue('q', Buffer.from([0xff]), { headers: { retries: 3 } });
    await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ attributes: { a: 'b' } }] });
    const found = await mq.waitForMessage({ channel: 'jobs', attributes: { retries: 3 }, ...PATIENT });
    expect(found).toMatchObject({ channel: 'amqp.default.q', bodyBase64: '/w==' });
    await mq.waitForMessage({ channel: 'gcp.sub.sub', attributes: { a: 'b' }, ...NOW });
  });

  it('finds an acknowledgement for both deliveries of a duplicate that needs none', async () => {
    const mq = await startKit({ connectors: { amqp: { queues: ['q'] } } });
    await mq.post('faults', '{"channel":"amqp.default.q","kind":"duplicate"}');
    const channel = await mq.amqp();
    channel.sendToQueue('q', Buffer.from('x'));
    await channel.waitForConfirms();
    for (const count of [1, 2]) {
      await channel.get('q', { noAck: true });
      await mq.waitForMessage({ event: 'acked', count, ...NOW });
    }
  });

  it('lists the nearest messages, how they differ and what happened to them', async () => {
    const subscriptions = [{ queue: 'orders', attributes: { FilterPolicy: { region: ['eu'] } } }];
    const mq = await startKit({
      connectors: { aws: { queues: ['orders'], topics: [{ name: 't', subscriptions }] } },
    });
    await mq.send('orders', '{"kind":"refund"}');
    await mq.sns.publish({
      TopicArn: topicArn('t'),
      Message: '{"kind":"order"}',
      MessageAttributes: { region: text('us') },
    });
    const failed = mq.waitForMessage({ channel: 'sqs.orders', body: { kind: 'order' }, ...NOW });
    await expect(failed).rejects.toThrow('differs: body.kind is "refund", not "order"');
    await expect(failed).rejects.toThrow(/filtered at sns\.t.*region/);
    await expect(mq.waitForMessage({ channel: 'orders', ...NOW })).rejects.toThrow(
      'Did you mean sqs.orders?',
    );
  });

  it.each([
    ['sqs.order', 'sqs.orders'],
    ['amqp.jobs', 'amqp.default.jobs'],
    ['gcp.billing', 'gcp.sub.billing'],
    ['sqs.orders', undefined],
    ['sqs.order*', undefined],
    ['gcp.prices', undefined],
  ])('suggests for the channel %s: %s', async (channel, meant) => {
    const pubSub = { topics: ['prices'], subscriptions: [{ name: 'billing', topic: 'prices' }] };
    const mq = await startKit({ connectors: { ...ORDERS.connectors, amqp: { queues: ['jobs'] }, pubSub } });
    const error: unknown = await mq.waitForMessage({ channel, ...NOW }).catch((error: unknown) => error);
    expect(/Did you mean (.+)\?/.exec(String(error))?.[1]).toBe(meant);
  });

  it('does not blame the condition `body` for an unknown field', async () => {
    const mq = await startKit();
    await expect(mq.waitForMessage({ body: {}, timeout: 1 })).rejects.toThrow(/^the request: "timeout"/);
  });

  it('ends when the broker stops, and says when tracing is off', async () => {
    const mq = await startKit();
    const waiting = expect(mq.waitForMessage(PATIENT)).rejects.toThrow('stopped during the wait');
    await mq.stop();
    await waiting;
    await expect((await startKit({ trace: { enable: false } })).expectNoMessage({})).rejects.toThrow(
      'TRACE_ENABLE',
    );
  });
});

describe('waitUntilIdle', () => {
  it('waits for ready and unacknowledged messages, but not for delayed ones or dead letters', async () => {
    const queues = [
      { name: 'work', arguments: { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' } },
      'dead',
    ];
    const mq = await startKit({ connectors: { ...ORDERS.connectors, amqp: { queues } } });
    const channel = await mq.amqp();
    await mq.send('orders', 'later', { DelaySeconds: 900 });
    channel.sendToQueue('work', Buffer.from('x'));
    await channel.waitForConfirms();
    await expect(mq.waitUntilIdle(NOW)).rejects.toThrow('amqp.default.work: 1 ready, 0 in flight');
    await mq.waitUntilIdle({ channel: 'sqs.*', ...PATIENT });
    const message = await channel.get('work');
    await expect(mq.waitUntilIdle(NOW)).rejects.toThrow('amqp.default.work: 0 ready, 1 in flight');
    if (message !== false) channel.reject(message, false);
    await mq.waitUntilIdle(PATIENT);
    await mq.waitForMessage({ channel: 'amqp.default.dead', event: 'dead-lettered', text: 'x', ...NOW });
  });

  it("counts a topic's deliveries that are in flight", async () => {
    const handler = await startHandler();
    const topics = [{ name: 'news', subscriptions: [{ function: 'Notify' }] }];
    const functions = [{ name: 'Notify', url: handler.url }];
    const mq = await startKit({ functions, connectors: { aws: { topics } } });
    await mq.sns.publish({ TopicArn: topicArn('news'), Message: 'x' });
    const call = await handler.next();
    await expect(mq.waitUntilIdle({ channel: 'sns.news', ...NOW })).rejects.toThrow(
      'sns.news: 0 ready, 1 in flight',
    );
    call.reply();
    await mq.waitUntilIdle({ channel: 'sns.news', ...PATIENT });
  });
});

describe('a declared SNS subscription', () => {
  it('delivers ARNs with a real region, and links with the port that was chosen', async () => {
    const handler = await startHandler(0, (call) => call.reply());
    const topics = [{ name: 'news', subscriptions: [{ function: 'Notify' }] }];
    const functions = [{ name: 'Notify', url: handler.url }];
    const mq = await startKit({ functions, connectors: { aws: { topics } } });
    await mq.sns.publish({ TopicArn: topicArn('news'), Message: 'x' });
    const SigningCertUrl = expect.stringContaining(`:${mq.ports['aws']}/`);
    expect((await handler.next()).records).toMatchObject([
      { Sns: { TopicArn: topicArn('news'), SigningCertUrl } },
    ]);
  });

  it('delivers a real region for a message of the admin API', async () => {
    const topics = [{ name: 'news', subscriptions: [{ queue: 'orders' }] }];
    const mq = await startKit({ connectors: { aws: { queues: ['orders'], topics } } });
    await mq.post('../queues/sns.news/messages', '{"messages":[{"body":"x"}]}');
    const [envelope = '{}'] = await mq.receive('orders');
    expect(JSON.parse(envelope)).toMatchObject({ TopicArn: topicArn('news') });
  });
});

describe('the test API over HTTP', () => {
  it('resets, moves the clock and waits, with large integers kept exact', async () => {
    const mq = await startKit(ORDERS);
    await mq.send('orders', '{"id":9007199254740993}', { DelaySeconds: 900 });
    expect((await mq.post('clock', '{"advanceMs":900000}')).json.now).toBeLessThanOrEqual(mq.now());
    expect(await mq.receive('orders')).toHaveLength(1);
    const found = await mq.post('wait', '{"body":{"id":9007199254740993}}');
    expect(found).toMatchObject({
      status: 200,
      text: expect.stringContaining('"json":{"id":9007199254740993}'),
    });
    expect(await mq.post('wait', '{"body":{"id":9007199254740992},"timeoutMs":0}')).toMatchObject({
      status: 408,
      json: {
        error: 'timeout',
        nearest: [{ channel: 'sqs.orders', differences: [expect.stringContaining('body.id')] }],
      },
    });
    expect(await mq.post('expect-no-message', '{}')).toMatchObject({
      status: 409,
      json: { found: { channel: 'sqs.orders' } },
    });
    expect(await mq.post('idle', '{"timeoutMs":0}')).toMatchObject({
      status: 408,
      json: { busy: [{ channel: 'sqs.orders' }] },
    });
    expect((await mq.post('reset')).status).toBe(200);
    expect((await mq.post('expect-no-message', '{"timeoutMs":0}')).status).toBe(200);
    expect((await mq.post('idle', '{}')).status).toBe(200);
  });

  it.each(['text/plain', 'application/x-www-form-urlencoded'])(
    'reads JSON that is sent as %s',
    async (type) => {
      const mq = await startKit();
      expect((await mq.post('clock', '{"advanceMs":1}', { 'content-type': type })).status).toBe(200);
      const foreign = { 'content-type': type, origin: 'https://example.com' };
      expect((await mq.post('reset', '{}', foreign)).status).toBe(403);
    },
  );

  it('rejects bad input and requests from other web sites', async () => {
    const mq = await startKit();
    for (const [path, body, message] of [
      ['clock', '{}', 'advanceMs'],
      ['clock', '{"advanceMs":-1}', 'advanceMs'],
      ['clock', '{"advanceMs":1e15}', 'advanceMs'],
      ['clock', '{"advanceMs":99999999999999999999}', 'advanceMs'],
      ['reset', '{"keepResource":true}', 'keepResource'],
      ['wait', '{"event":"eaten"}', 'must be one of'],
      ['wait', '{"timeoutMs":600001}', 'timeoutMs'],
      ['wait', '{', 'not valid JSON'],
      ['wait', '['.repeat(1000), 'nested'],
    ] as const)
      expect(await mq.post(path, body), body).toMatchObject({
        status: 400,
        json: { message: expect.stringContaining(message) },
      });
    expect((await mq.post('reset', '{}', { origin: 'https://example.com' })).status).toBe(403);
  });

  it('is for administrators when access rules are on', async () => {
    const all = {
      Queues: true,
      Events: true,
      EventsStore: true,
      Commands: true,
      Queries: true,
      Read: true,
      Write: true,
    };
    const rules = [
      { ...all, ClientID: 'admin', Channel: '.*' },
      { ...all, ClientID: 'app', Channel: 'sqs.*' },
    ];
    const mq = await startKit({ authorization: { enable: true, policyData: JSON.stringify(rules) } });
    for (const path of ['reset', 'clock', 'wait', 'expect-no-message', 'idle'])
      expect((await mq.post(path, '{}', { 'x-client-id': 'app' })).status, path).toBe(403);
    expect((await mq.post('reset', '{}', { 'x-client-id': 'admin' })).status).toBe(200);
  });

  describe('without TEST_API_ENABLE', () => {
    const server = useServer({ connectors: [] });
    it.each(['reset', 'clock', 'wait', 'faults'])('answers 404 at %s', async (path) => {
      expect((await fetch(`${urlOf(server(), 'api')}/api/v1/test/${path}`, { method: 'POST' })).status).toBe(
        404,
      );
    });
  });

  it('refuses to start in a cluster', async () => {
    const config = {
      testApi: { enable: true },
      store: { engine: 'nats' },
      nats: { url: 'nats://127.0.0.1:1' },
    } as const;
    await expect(startPolymq({ config })).rejects.toThrow(/TEST_API_ENABLE.*not available in a cluster/);
  });
});

describe('the settings of a test broker', () => {
  it.each([
    [{ config: { connectors: { aws: { queus: [] } } } }, /queus is not a setting.*queues/],
    [{ config: { connectors: { aws: { queues: [{ nmae: 'q' }] } } } }, /nmae/],
    [{ confg: {} }, /confg/],
    [{ config: 'missing.yaml' }, /missing\.yaml/],
  ])('reject %j', async (options, message) => {
    await expect(startHostedBroker(options)).rejects.toThrow(message);
  });
});
