import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConsumeMessage } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { DAY, PATIENT, startEndpoint, startKit, storeOf, topicArn } from './rig.ts';

const eventually = (check: () => void) => vi.waitFor(check, { timeout: PATIENT.timeoutMs, interval: 5 });
const data = Buffer.from('x');

const DECLARED = {
  aliases: [{ alias: 'second-name', channel: 'sqs.orders' }],
  connectors: {
    aws: {
      queues: [{ name: 'orders', attributes: { VisibilityTimeout: 3600 } }, 'gone', 'f.fifo'],
      topics: [{ name: 'events', subscriptions: ['gone'] }],
    },
    pubSub: {
      topics: ['topic'],
      subscriptions: [{ name: 'sub', topic: 'topic', retainAckedMessages: true }],
    },
    amqp: {
      exchanges: [{ name: 'x', type: 'fanout' }],
      queues: [
        'work',
        { name: 'transient', durable: false },
        { name: 'stream', arguments: { 'x-queue-type': 'stream' } },
      ],
      bindings: ['work', 'transient', 'stream'].map((destination) => ({ source: 'x', destination })),
    },
  },
};

type Kit = Awaited<ReturnType<typeof startKit>>;

async function admin(mq: Kit, path: string, body?: object) {
  const request = body && {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const response = await fetch(`http://127.0.0.1:${mq.ports['api']}/api/v1/${path}`, request);
  expect(response.ok).toBe(true);
  return JSON.parse(await response.text());
}

/** Every channel with its settings and the number of its messages, and every alias. */
async function stateOf(mq: Kit) {
  const [{ queues }, { logs }, { aliases }] = await Promise.all(
    ['queues', 'logs', 'aliases'].map((path) => admin(mq, path)),
  );
  const channels = [...queues, ...logs].map(
    ({ channel, settings, ready = 0, delayed = 0, inFlight = 0, events = 0 }) => ({
      channel,
      settings,
      messages: [ready, delayed, inFlight, events].reduce((sum: number, count: number) => sum + count),
    }),
  );
  return { channels, aliases };
}

describe.each(['memory', 'disk'])('a reset on a %s store', (engine) => {
  it('removes what a test made and brings back what it changed or deleted', async () => {
    const mq = await startKit({ ...DECLARED, store: storeOf(engine) });
    const [channel, { publisher, subscriber }] = [await mq.amqp(), mq.gcp()];
    const before = await stateOf(mq);

    await mq.sqs.createQueue({ QueueName: 'extra' });
    await mq.sqs.setQueueAttributes({ ...mq.queue('orders'), Attributes: { MessageRetentionPeriod: '600' } });
    await mq.sqs.deleteQueue(mq.queue('gone'));
    await mq.sns.deleteTopic({ TopicArn: topicArn('events') });
    await mq.sns.createTopic({ Name: 'extra' });
    await subscriber.deleteSubscription({ subscription: subscriptionName('sub') });
    await publisher.deleteTopic({ topic: topicName('topic') });
    await publisher.createTopic({ name: topicName('extra') });
    await channel.deleteQueue('work');
    await channel.assertQueue('work', { maxLength: 0 });
    await channel.deleteQueue('transient');
    await channel.deleteExchange('x');
    await channel.assertExchange('x', 'direct', { durable: false });
    await channel.assertQueue('extra', { durable: false });
    const native = new NativeClient(`127.0.0.1:${mq.ports['native-grpc']}`);
    onTestFinished(() => native.close());
    await native.sendEvent({ Channel: 'native-log', Store: true, Body: data });
    await native.send({ Channel: 'native-queue', Body: data });
    await admin(mq, 'aliases', { alias: 'third-name', channel: 'sqs.extra' });
    await mq.reset();

    expect(await stateOf(mq)).toEqual(before);
    expect((await mq.sns.listTopics({})).Topics).toEqual([{ TopicArn: topicArn('events') }]);
    await expect(publisher.getTopic({ topic: topicName('extra') })).rejects.toMatchObject({ code: 5 });
    await mq.sns.publish({ TopicArn: topicArn('events'), Message: 'x' });
    await publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
    channel.publish('x', 'any', data);
    await channel.waitForConfirms();
    const filled = (await stateOf(mq)).channels.filter(({ messages }) => messages > 0);
    expect(filled.map((one) => one.channel).sort()).toEqual([
      'amqp.default.stream',
      'amqp.default.transient',
      'amqp.default.work',
      'gcp.sub.sub',
      'gcp.topic',
      'sqs.gone',
    ]);
  });

  it.each([false, true])(
    'leaves no message, deduplication id, trace or fault (keepResources: %s)',
    async (keepResources) => {
      const mq = await startKit({ ...DECLARED, store: storeOf(engine) });
      const channel = await mq.amqp();
      const before = await stateOf(mq);
      const fifo = { MessageGroupId: 'g', MessageDeduplicationId: 'same' };
      const { MessageId } = await mq.send('orders', 'in flight');
      await mq.receive('orders');
      await mq.send('orders', 'ready');
      await mq.send('orders', 'delayed', { DelaySeconds: 900 });
      await mq.send('f.fifo', 'first', fifo);
      await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
      channel.publish('x', '', data);
      await channel.waitForConfirms();
      await mq.addFault({ channel: 'sqs.*', kind: 'error' });

      await mq.reset({ keepResources });
      expect(await stateOf(mq)).toEqual(before);
      expect(await mq.trace(MessageId)).toEqual({ events: [] });
      await mq.expectNoMessage({ event: 'purged', timeoutMs: 0 });
      await mq.send('f.fifo', 'second', fifo);
      expect(await mq.receive('f.fifo')).toEqual(['second']);
    },
  );
});

describe('a reset', () => {
  it('with keepResources gives connected consumers their prefetch back, and accepts their late acknowledgements', async () => {
    const mq = await startKit();
    const channel = await mq.amqp();
    await channel.assertQueue('made-by-test');
    await channel.prefetch(1);
    const got: (ConsumeMessage | null)[] = [];
    await channel.consume('made-by-test', (message) => got.push(message));
    const { publisher, subscriber } = mq.gcp();
    await publisher.createTopic({ name: topicName('topic') });
    await subscriber.createSubscription({ name: subscriptionName('sub'), topic: topicName('topic') });
    const stream = subscriber.streamingPull();
    onTestFinished(() => stream.on('error', () => undefined).cancel());
    let pulled = 0;
    stream.on('data', ({ receivedMessages }) => (pulled += Number(receivedMessages.length)));
    stream.write({
      subscription: subscriptionName('sub'),
      streamAckDeadlineSeconds: 600,
      maxOutstandingMessages: 1,
    });

    for (const round of [1, 2]) {
      channel.sendToQueue('made-by-test', data);
      await publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
      await eventually(() => expect([got.length, pulled]).toEqual([round, round]));
      await mq.reset({ keepResources: true });
    }
    for (const message of got) channel.ack(message!);
    expect(await channel.checkQueue('made-by-test')).toMatchObject({ consumerCount: 1, messageCount: 0 });
  });

  it('drops the retries of a webhook, and keeps its confirmation', async () => {
    const endpoint = await startEndpoint(500);
    const mq = await startKit({
      connectors: { aws: { topics: [{ name: 't', subscriptions: [endpoint.url] }] } },
    });
    await eventually(() => expect(endpoint.confirmed).toBe(1));
    await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'old' });
    await eventually(() => expect(endpoint.posts).not.toEqual([]));
    await mq.reset();
    endpoint.status = 200;
    await mq.sns.publish({ TopicArn: topicArn('t'), Message: 'new' });
    await mq.advance(DAY);
    const messages = endpoint.posts.map(({ body }) => JSON.parse(body).Message);
    expect(messages.slice(messages.indexOf('new'))).toEqual(['new']);
    await mq.sns.subscribe({ TopicArn: topicArn('t'), Protocol: 'http', Endpoint: `${endpoint.url}other` });
    await eventually(() => expect(endpoint.confirmed).toBe(2));
  });

  it('keeps the clock, and renews a declared subscription that has expired', async () => {
    const subscriptions = [{ name: 'sub', topic: 'topic', expirationPolicy: { ttl: '2678400s' } }];
    const mq = await startKit({ connectors: { pubSub: { topics: ['topic'], subscriptions } } });
    const { subscriber } = mq.gcp();
    const get = () => subscriber.getSubscription({ subscription: subscriptionName('sub') });
    await mq.advance(32 * DAY);
    await expect(get()).rejects.toMatchObject({ code: 5 });
    await mq.reset();
    expect(mq.now()).toBeGreaterThan(Date.now() + 31 * DAY);
    await mq.advance(DAY);
    await expect(get()).resolves.toBeDefined();
  });

  it('removes what an earlier run left in a disk store, and that lasts', async () => {
    const config = { ...DECLARED, store: storeOf('disk') };
    const first = await startKit(config);
    const declared = await stateOf(first);
    await first.sqs.createQueue({ QueueName: 'leftover' });
    await first.send('orders', 'x');
    await first.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data }] });
    await first.stop();
    const second = await startKit(config);
    await second.reset();
    expect(await stateOf(second)).toEqual(declared);
    await second.stop();
    expect(await stateOf(await startKit(config))).toEqual(declared);
  });

  it.skipIf(process.platform === 'win32')('keeps what init scripts made', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const create = 'fetch(process.env.AWS_ENDPOINT_URL + "/?Action=CreateQueue&QueueName=scripted")';
    writeFileSync(join(folder.path, 'init.sh'), `#!/bin/sh\n"${process.execPath}" -e '${create}'\n`, {
      mode: 0o755,
    });
    const mq = await startKit({ initScripts: { path: folder.path } });
    await mq.sqs.deleteQueue(mq.queue('scripted'));
    await mq.reset();
    expect((await mq.sqs.listQueues({})).QueueUrls).toEqual([expect.stringMatching(/\/scripted$/)]);
  });
});
