import { describe, expect, it } from 'vitest';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { DAY, PATIENT, startEndpoint, startKit, storeOf, topicArn } from './rig.ts';

const NOW = { timeoutMs: 0 };
const Q = 'amqp.default.q';
const SMALL_TRACE = { trace: { eventsMax: 100 } };
const aws = (settings: object) => ({ connectors: { aws: settings } });

type Kit = Awaited<ReturnType<typeof startKit>>;

/** A broker with an AMQP channel, and a queue `q` that has these arguments. */
async function startAmqp(queueArguments: object = {}, config: object = {}) {
  const mq = await startKit(config);
  const channel = await mq.amqp();
  await channel.assertQueue('q', { arguments: queueArguments });
  /** Publishes all bodies at once with the same message-id. A refusal is not an error. */
  const publish = async (exchange: string, key: string, ...bodies: string[]) => {
    for (const body of bodies)
      channel.publish(exchange, key, Buffer.from(body), {
        messageId: 'same',
        headers: { start: body.slice(0, 9) },
      });
    await channel.waitForConfirms().catch(() => undefined);
  };
  const take = async () =>
    (await channel.get('q')) as Exclude<Awaited<ReturnType<typeof channel.get>>, false>;
  const flood = async () => {
    await channel.assertQueue('noise');
    await publish('', 'noise', ...Array<string>(200).fill('noise'));
  };
  return { mq, channel, publish, take, flood };
}

/** The message was published, but has not arrived, and the wait's error gives the reason. */
async function expectLost(mq: Kit, query: object, reason: RegExp): Promise<void> {
  await mq.waitForMessage({ ...query, event: 'published', ...PATIENT });
  await expect(mq.waitForMessage({ ...query, ...NOW })).rejects.toThrow(reason);
  await mq.expectNoMessage({ ...query, ...NOW });
}

function setTracing(mq: Kit, enable: boolean): Promise<Response> {
  return fetch(`${mq.env['POLYMQ_API']}/api/v1/trace/settings`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ enable }),
  });
}

describe('a message that never arrives does not match', () => {
  it('when AMQP routes it nowhere', async () => {
    const { mq, publish } = await startAmqp();
    await publish('', 'missing', 'one');
    await publish('amq.direct', 'key', 'two');
    await expectLost(mq, { channel: 'amqp.default.missing' }, /dropped.*no queue named 'missing'/);
    await expectLost(mq, { text: 'two' }, /dropped.*no binding/);
  });

  it.each(['', 'amq.direct'])(
    'when a full queue refuses it, sent through the exchange %j',
    async (exchange) => {
      const { mq, channel, publish, take } = await startAmqp({
        'x-max-length': 1,
        'x-overflow': 'reject-publish',
      });
      await channel.bindQueue('q', 'amq.direct', 'q');
      await publish(exchange, 'q', 'kept', 'refused');
      await take();
      await mq.waitForMessage({ channel: Q, text: 'kept', ...NOW });
      await expectLost(mq, { text: 'refused' }, /dropped.*the queue is full/);
    },
  );

  it('when it is a duplicate, although the first message with its id is delivered', async () => {
    const mq = await startKit(
      aws({ queues: ['q.fifo'], topics: [{ name: 't.fifo', subscriptions: ['q.fifo'] }] }),
    );
    for (const Message of ['first', 'second']) {
      await mq.send('q.fifo', Message, { MessageGroupId: 'g', MessageDeduplicationId: 'sqs' });
      await mq.sns.publish({
        TopicArn: topicArn('t.fifo'),
        Message,
        MessageGroupId: 'g',
        MessageDeduplicationId: 'sns',
      });
    }
    await mq.receive('q.fifo');
    for (const channel of ['sqs.q.fifo', 'sns.t.fifo']) {
      await mq.waitForMessage({ channel, text: 'first', ...NOW });
      await expectLost(mq, { channel, text: 'second' }, /dropped.*duplicate of/);
    }
  });

  it('when an SNS topic has no subscription, or none whose filter it passes', async () => {
    const subscriptions = [{ queue: 'q', attributes: { FilterPolicy: { region: ['eu'] } } }];
    const mq = await startKit(aws({ queues: ['q'], topics: ['lonely', { name: 'picky', subscriptions }] }));
    for (const name of ['lonely', 'picky']) await mq.sns.publish({ TopicArn: topicArn(name), Message: name });
    await expectLost(mq, { channel: 'sns.lonely' }, /dropped.*no subscriptions/);
    await expectLost(mq, { channel: 'sns.picky' }, /filtered.*region/);
    await mq.waitForMessage({ channel: 'sqs.q', event: 'filtered', text: 'picky', ...NOW });
  });

  it('when a Pub/Sub topic has no subscription, or none whose filter it passes', async () => {
    const subscriptions = [{ name: 'sub', topic: 'picky', filter: 'attributes:wanted' }];
    const mq = await startKit({ connectors: { pubSub: { topics: ['lonely', 'picky'], subscriptions } } });
    const { publisher } = mq.gcp();
    const messages = [
      { data: Buffer.from('lost') },
      { data: Buffer.from('kept'), attributes: { wanted: '1' } },
    ];
    for (const name of ['lonely', 'picky']) await publisher.publish({ topic: topicName(name), messages });
    await expectLost(mq, { channel: 'gcp.lonely' }, /dropped.*no subscriptions/);
    await expectLost(mq, { channel: 'gcp.picky', text: 'lost' }, /filtered at gcp.sub.sub/);
    await mq.waitForMessage({ channel: 'gcp.picky', text: 'kept', ...NOW });
  });

  it('when a live event has no subscriber', async () => {
    const mq = await startKit();
    const body = JSON.stringify({ Channel: 'news', ClientID: 'c', EventID: 'e', Body: btoa('x') });
    await fetch(`http://127.0.0.1:${mq.ports['native-rest']}/send/event`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    await expectLost(mq, { channel: 'news', text: 'x' }, /dropped at news/);
  });

  it('when a fault refuses it', async () => {
    const { mq, publish } = await startAmqp();
    await publish('', 'q', 'kept');
    await mq.addFault({ channel: Q, kind: 'error', operation: 'send', count: 1 });
    await publish('', 'q', 'refused');
    await expect(mq.waitForMessage({ text: 'refused', ...NOW })).rejects.toThrow(/fault at .*was refused/);
    expect((await mq.waitForMessage({ event: 'fault', ...NOW })).body).toBe('refused');
  });

  it('but one that arrives counts once at its topic, however many copies and deliveries it has', async () => {
    const endpoint = await startEndpoint(200);
    const subscriptions = ['a', 'b', { url: endpoint.url }];
    const mq = await startKit(aws({ queues: ['a', 'b'], topics: [{ name: 't', subscriptions }] }));
    await expect.poll(() => endpoint.confirmed, { timeout: PATIENT.timeoutMs }).toBe(1);
    const { MessageId: messageId } = await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'x' });
    await mq.waitForMessage({ channel: 'sns.t', event: 'delivered', messageId, ...PATIENT });
    await mq.receive('a');
    for (const channel of ['sns.t', 'sqs.a']) {
      await mq.waitForMessage({ channel, messageId, ...NOW });
      await mq.expectNoMessage({ channel, messageId, count: 2, ...NOW });
    }
  });
});

describe('messages with the same id keep their own content', () => {
  it('in each event, in any order of settling', async () => {
    const { mq, channel, publish, take } = await startAmqp();
    await publish('', 'q', 'one', 'two', 'three');
    const [one, two] = [await take(), await take()];
    channel.ack(two);
    channel.reject(one, false);
    await channel.purgeQueue('q');
    for (const [query, body] of [
      [{ count: 2 }, 'two'],
      [{ count: 3 }, 'three'],
      [{ event: 'delivered', count: 2 }, 'two'],
      [{ event: 'acked' }, 'two'],
      [{ event: 'nacked' }, 'one'],
      [{ event: 'dropped' }, 'one'],
      [{ event: 'purged' }, 'three'],
    ] as const)
      expect(await mq.waitForMessage({ channel: Q, ...query, ...PATIENT })).toMatchObject({
        body,
        attributes: { start: body },
      });
    await mq.expectNoMessage({ event: 'acked', text: 'one', ...NOW });
  });

  it('in several channels, and as dead letters', async () => {
    const { mq, channel, publish } = await startAmqp({
      'x-message-ttl': DAY,
      'x-dead-letter-exchange': '',
      'x-dead-letter-routing-key': 'dead',
    });
    await channel.assertQueue('dead');
    await publish('', 'q', 'one', 'two');
    await publish('', 'dead', 'direct');
    await mq.advance(2 * DAY);
    expect((await mq.waitForMessage({ event: 'dead-lettered', count: 2, ...NOW })).body).toBe('two');
    expect((await mq.waitForMessage({ channel: 'amqp.default.dead', count: 3, ...NOW })).body).toBe('two');
    await mq.expectNoMessage({ channel: Q, text: 'direct', ...NOW });
  });

  it('in a native queue', async () => {
    const mq = await startKit();
    for (const text of ['one', 'two']) {
      const body = JSON.stringify({ Channel: 'jobs', ClientID: 'c', MessageID: 'same', Body: btoa(text) });
      await fetch(`http://127.0.0.1:${mq.ports['native-rest']}/queue/send`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body,
      });
    }
    expect(await mq.waitForMessage({ channel: 'jobs', messageId: 'same', count: 2, ...NOW })).toMatchObject({
      body: 'two',
    });
  });

  it('when an injected duplicate is settled after another message has taken its place', async () => {
    const { mq, channel, publish, take } = await startAmqp();
    await mq.addFault({ channel: Q, kind: 'duplicate', count: 1 });
    await publish('', 'q', 'one');
    const extra = await take();
    channel.ack(await take());
    await mq.waitForMessage({ event: 'acked', ...PATIENT });
    await publish('', 'q', 'two');
    channel.ack(extra);
    expect((await mq.waitForMessage({ event: 'acked', count: 2, ...PATIENT })).body).toBe('one');
  });
});

describe('expectNoMessage says that it cannot know', () => {
  it("when the channel's events are forgotten, but not when only those of others are", async () => {
    const { mq, publish, flood } = await startAmqp({}, SMALL_TRACE);
    await flood();
    await mq.expectNoMessage({ channel: Q, ...NOW });
    await publish('', 'q', 'x');
    await flood();
    await expect(mq.expectNoMessage({ channel: Q, ...NOW })).rejects.toThrow(/Cannot know.*forgotten/);
    await expect(mq.waitForMessage({ channel: Q, ...NOW })).rejects.toThrow(/Cannot know.*forgotten/);
    expect((await mq.post('expect-no-message', `{"channel":"${Q}","timeoutMs":0}`)).status).toBe(412);
    expect((await mq.trace('same')).warnings).toEqual([expect.stringContaining('forgotten')]);
    await mq.expectNoMessage({ channel: Q, event: 'acked', ...NOW });
    await mq.reset({ keepResources: true });
    await mq.expectNoMessage({ channel: Q, ...NOW });
  });

  it('when a body is too large to keep or to parse, and the conditions need it', async () => {
    const { mq, publish } = await startAmqp({}, { trace: { memoryMaxBytes: 8_000_000 } });
    await publish('', 'q', `{"id":1,"list":[${'0,'.repeat(300_000)}0]}`);
    await expect(mq.expectNoMessage({ body: { id: 1 }, ...NOW })).rejects.toThrow(/Cannot know.*values/);
    expect((await mq.waitForMessage({ text: '"id":1', ...NOW })).json).toMatchObject({ id: 1 });
    await mq.expectNoMessage({ text: 'x', ...NOW });
    await publish('', 'q', 'x'.repeat(1_000_001));
    await expect(mq.expectNoMessage({ text: 'x', ...NOW })).rejects.toThrow(/Cannot know.*its content/);
    await mq.expectNoMessage({ event: 'acked', text: 'x', ...NOW });
  });

  it('but compares a large integer in a long body exactly', async () => {
    const { mq, publish } = await startAmqp();
    await publish('', 'q', `{"id":9007199254740993,"pad":"${'x'.repeat(200_000)}"}`);
    await mq.waitForMessage({ body: { id: 9007199254740993n }, ...NOW });
    await mq.expectNoMessage({ body: { id: 9007199254740992n }, ...NOW });
  });

  it('when a purge does not list every message', async () => {
    const { mq, channel, publish } = await startAmqp();
    await publish('', 'q', ...Array<string>(10_002).fill('x'));
    await channel.purgeQueue('q');
    for (const query of [{ text: 'y' }, { messageId: 'other' }, { count: 10_002 }])
      await expect(mq.expectNoMessage({ event: 'purged', ...query, ...NOW })).rejects.toThrow('Cannot know');
  });

  it('when the channel is not traced in full', async () => {
    const some = await startKit({ ...aws({ queues: ['a'] }), trace: { channels: 'sqs.*' } });
    await some.expectNoMessage({ channel: 'sqs.a*', ...NOW });
    for (const query of [{}, { channel: Q }, { channel: 'sqs.a', event: 'dead-lettered' }])
      await expect(some.expectNoMessage({ ...query, ...NOW })).rejects.toThrow(/Cannot know.*TRACE_CHANNELS/);
    const sampled = await startKit({ trace: { sampleRate: 0.5 } });
    await expect(sampled.expectNoMessage(NOW)).rejects.toThrow(/Cannot know.*TRACE_SAMPLE_RATE/);
  });

  it('when tracing was off for a while', async () => {
    const { mq, publish } = await startAmqp();
    await setTracing(mq, false);
    await publish('', 'q', 'x');
    await setTracing(mq, true);
    await expect(mq.expectNoMessage(NOW)).rejects.toThrow(/Cannot know.*was off/);
    await expect(mq.waitUntilIdle(NOW)).rejects.toThrow('1 ready');
    await mq.reset();
    await mq.expectNoMessage(NOW);
  });

  it('when the queue had messages before the start', async () => {
    const config = { ...aws({ queues: ['q'] }), store: storeOf('disk') };
    const first = await startKit(config);
    await first.send('q', 'x');
    await first.stop();
    const mq = await startKit(config);
    await expect(mq.expectNoMessage({ channel: 'sqs.q', ...NOW })).rejects.toThrow(
      /Cannot know.*before the broker started/,
    );
    await expect(mq.waitUntilIdle(NOW)).rejects.toThrow('1 ready');
  });

  it('when the message may have passed through the exchange from another', async () => {
    const { mq, channel, publish } = await startAmqp();
    await channel.bindExchange('amq.fanout', 'amq.direct', 'key');
    await channel.bindQueue('q', 'amq.fanout', '');
    const query = { channel: 'amqp.default.amq.fanout', ...NOW };
    await mq.expectNoMessage(query);
    await publish('amq.direct', 'key', 'x');
    await expect(mq.expectNoMessage(query)).rejects.toThrow(/Cannot know.*another exchange/);
  });
});

describe('a condition that could only pass is refused', () => {
  it.each([
    [{ body: { id: undefined } }, 'body.id: is undefined'],
    [{ body: { lines: [{ sku: undefined }] } }, 'body.lines.0.sku: is undefined'],
    [{ attributes: { region: undefined } }, 'attributes.region: is undefined'],
    [{ messageId: undefined }, 'messageId: is undefined'],
    [{ body: { id: NaN } }, 'NaN at body.id'],
    [{ body: { at: new Date(NaN) } }, 'invalid Date'],
    [{ chanel: 'sqs.orders' }, 'chanel'],
    [{ channel: 'orders.>' }, 'must be a channel name'],
  ])('case %#', async (query, message) => {
    const mq = await startKit();
    await expect(mq.expectNoMessage({ ...query, ...NOW })).rejects.toThrow(message);
    await expect(mq.waitForMessage({ ...query, ...NOW })).rejects.toThrow(message);
  });

  it('such as a channel without its prefix, an event that it never has, or a condition in the address', async () => {
    const mq = await startKit({
      connectors: {
        aws: { queues: ['orders'], topics: ['news'] },
        amqp: { queues: ['jobs'], exchanges: [{ name: 'events', type: 'topic' }] },
        pubSub: { topics: ['prices'], subscriptions: [{ name: 'billing', topic: 'prices' }] },
      },
    });
    for (const [channel, meant] of [
      ['orders', 'sqs.orders'],
      ['ord*', 'sqs.orders'],
      ['news', 'sns.news'],
      ['amqp.jobs', 'amqp.default.jobs'],
      ['events', 'amqp.default.events'],
      ['gcp.billing', 'gcp.sub.billing'],
    ]) {
      await expect(mq.expectNoMessage({ channel, ...NOW })).rejects.toThrow(`Did you mean ${meant}?`);
      await expect(mq.waitUntilIdle({ channel, ...PATIENT })).rejects.toThrow(`Did you mean ${meant}?`);
    }
    await expect(mq.expectNoMessage({ channel: 'gcp.prices', event: 'acked', ...NOW })).rejects.toThrow(
      'gcp.sub.billing',
    );
    expect((await mq.post('wait?channel=sqs.orders', '{}')).status).toBe(400);
  });

  it('but a wait may name a channel that is created later', async () => {
    const mq = await startKit(aws({ queues: ['orders'] }));
    await expect(mq.expectNoMessage({ channel: 'sqs.later', ...NOW })).rejects.toThrow('Nothing is named');
    const waiting = mq.waitForMessage({ channel: 'orders', ...PATIENT });
    await mq.post('../queues/orders/messages', '{"messages":[{"body":"x"}]}');
    expect((await waiting).channel).toBe('orders');
    await mq.expectNoMessage({ channel: 'orders', text: 'y', ...NOW });
  });
});

describe('waitUntilIdle', () => {
  it('includes the subscriptions of a topic', async () => {
    const pubSub = { topics: ['topic'], subscriptions: [{ name: 'sub', topic: 'topic' }] };
    const topics = [{ name: 't', subscriptions: ['q'] }, 'other'];
    const mq = await startKit({ connectors: { aws: { queues: ['q'], topics }, pubSub } });
    const { publisher, subscriber } = mq.gcp();
    await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'x' });
    await publisher.publish({ topic: topicName('topic'), messages: [{ data: Buffer.from('x') }] });
    await expect(mq.waitUntilIdle({ channel: 'sns.*', ...NOW })).rejects.toThrow('sqs.q: 1 ready');
    await expect(mq.waitUntilIdle({ channel: 'gcp.topic', ...NOW })).rejects.toThrow('gcp.sub.sub: 1 ready');
    await mq.waitUntilIdle({ channel: 'sns.other', ...PATIENT });
    await subscriber.deleteSubscription({ subscription: subscriptionName('sub') });
    await mq.waitUntilIdle({ channel: 'gcp.topic', ...PATIENT });
  });

  it('includes the queues behind an exchange, through other exchanges and its alternate', async () => {
    const { mq, channel, publish } = await startAmqp();
    await channel.assertExchange('first', 'direct', { alternateExchange: 'amq.direct' });
    await channel.bindExchange('amq.fanout', 'amq.direct', 'key');
    await channel.bindQueue('q', 'amq.fanout', '');
    await publish('first', 'key', 'x');
    await expect(mq.waitUntilIdle({ channel: 'amqp.default.first', ...NOW })).rejects.toThrow(
      `${Q}: 1 ready`,
    );
  });

  it('counts messages that the trace has forgotten or never had', async () => {
    for (const config of [SMALL_TRACE, { trace: { channels: 'other' } }]) {
      const { mq, publish, flood } = await startAmqp({}, config);
      await publish('', 'q', 'x');
      await flood();
      await expect(mq.waitUntilIdle({ channel: Q, ...NOW })).rejects.toThrow('1 ready');
    }
  });

  it('tells dead letters from messages that were sent to their queue', async () => {
    const { mq, channel, publish, take, flood } = await startAmqp(
      { 'x-dead-letter-exchange': 'amq.fanout' },
      SMALL_TRACE,
    );
    await channel.assertQueue('dead');
    await channel.bindQueue('dead', 'amq.fanout', '');
    await publish('', 'q', 'x');
    channel.reject(await take(), false);
    const dead = { channel: 'amqp.default.dead' };
    await mq.waitForMessage({ ...dead, ...PATIENT });
    await flood();
    await mq.waitUntilIdle({ ...dead, ...PATIENT });
    await publish('', 'dead', 'work');
    await expect(mq.waitUntilIdle({ ...dead, ...NOW })).rejects.toThrow('2 ready');
  });

  it('does not count the dead letters of SNS and Pub/Sub', async () => {
    const endpoint = await startEndpoint(500);
    const RedrivePolicy = { deadLetterTargetArn: 'arn:aws:sqs:us-east-1:000000000000:dead' };
    const topics = [{ name: 't', subscriptions: [{ url: endpoint.url, attributes: { RedrivePolicy } }] }];
    const deadLetterPolicy = { deadLetterTopic: topicName('dead'), maxDeliveryAttempts: 5 };
    const subscriptions = [
      { name: 'sub', topic: 'topic', deadLetterPolicy, pushConfig: { pushEndpoint: endpoint.url } },
      { name: 'dead', topic: 'dead' },
    ];
    const mq = await startKit({
      connectors: { aws: { queues: ['dead'], topics }, pubSub: { topics: ['topic', 'dead'], subscriptions } },
    });
    await expect.poll(() => endpoint.confirmed, { timeout: PATIENT.timeoutMs }).toBe(1);
    await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'x' });
    await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data: Buffer.from('x') }] });
    await mq.advance(DAY);
    for (const channel of ['sqs.dead', 'gcp.sub.dead'])
      await mq.waitForMessage({ channel, text: 'x', ...PATIENT });
    await mq.waitUntilIdle(PATIENT);
  });
});
