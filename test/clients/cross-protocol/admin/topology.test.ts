import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../../src/base/clock.ts';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { AdminApi, type TopologyJson } from '../../../support/protocol-helpers/admin-api.ts';
import { connect } from 'amqplib';
import { startServer } from '../../../support/broker/server.ts';

/** A broker whose time stands still. `tick` lets it take one round of samples. */
async function start(config: object = {}) {
  const clock = new ManualClock();
  const running = await startServer({
    alone: true,
    clock,
    config: { store: { engine: 'memory' }, ...config },
  });
  onTestFinished(() => running.stop(0));
  const api = new AdminApi(running);
  const lastAt = async (): Promise<unknown> =>
    (await api.call<{ points: { at: number }[] }>('GET', 'history')).points.at(-1)?.at;
  const sampled = async (): Promise<void> => {
    // A round schedules the next when it is complete, which may be at once.
    while ((await lastAt()) !== clock.now()) clock.advance(0);
  };
  const tick = async (ms = 5000): Promise<void> => {
    await sampled();
    clock.advance(ms);
    await sampled();
  };
  return { running, api, tick };
}

const edgesOf = ({ edges }: TopologyJson): readonly string[] =>
  edges.map(({ from, relation, label = '', to }) => `${from} ${relation}(${label}) ${to}`).sort();
const problemsOf = ({ nodes }: TopologyJson): Record<string, string> =>
  Object.fromEntries(nodes.flatMap(({ id, problems }) => problems.map(({ code }) => [id, code])));

describe('the topology', () => {
  it('joins the protocols, and shows a neighbourhood', async () => {
    const { api } = await start({
      triggers: [{ queue: 'mail', function: 'mailer' }],
      functions: [{ name: 'mailer', url: 'http://127.0.0.1:1/' }],
      connectors: { aws: { webhookAllow: '127.0.0.1' } },
    });
    await api.create('sqs-queue', { name: 'dead' });
    await api.create('sqs-queue', { name: 'mail', deadLetter: { queue: 'dead', maxReceiveCount: 3 } });
    await api.create('sns-topic', { name: 'orders' });
    await api.create('sns-subscription', {
      topic: 'orders',
      queue: 'mail',
      attributes: { FilterPolicy: { kind: ['new'] } },
    });
    await api.create('pubsub-topic', { name: 'clicks' });
    await api.create('pubsub-subscription', { name: 'eu-clicks', topic: 'clicks', filter: 'attributes:eu' });
    await api.create('alias', { alias: 'amqp.default.in', channel: 'sqs.mail' });
    await api.create('amqp-exchange', {
      name: 'shop',
      type: 'topic',
      arguments: { 'alternate-exchange': 'amq.fanout' },
    });
    await api.create('amqp-queue', { name: 'in' });
    await api.create('amqp-binding', { source: 'shop', destination: 'in', routingKey: 'order.#' });

    const all = await api.topology();
    expect(edgesOf(all)).toEqual([
      'alias:amqp.default.in alias() sqs-queue:mail',
      'amqp-exchange:%2F/shop alternate() amqp-exchange:%2F/amq%2Efanout',
      'amqp-exchange:%2F/shop binding(order.#) amqp-queue:%2F/in',
      'amqp-queue:%2F/in alias() alias:amqp.default.in',
      'pubsub-topic:clicks subscription(attributes:eu) pubsub-subscription:eu-clicks',
      'sns-topic:orders subscription({"kind":["new"]}) sqs-queue:mail',
      'sqs-queue:mail dead-letter() sqs-queue:dead',
      'sqs-queue:mail trigger() function:mailer',
    ]);
    expect(all).toMatchObject({ total: 10, nodes: { length: 10 }, truncated: false });
    expect(problemsOf(all)).toEqual({});
    const ids = async (query: string): Promise<unknown> =>
      (await api.topology(query)).nodes.map(({ id }) => id);
    expect(await ids('focus=sqs-queue:dead&depth=1')).toEqual(['sqs-queue:dead', 'sqs-queue:mail']);
    expect(await ids('search=EU-')).toEqual(['pubsub-subscription:eu-clicks', 'pubsub-topic:clicks']);
    await expect(api.topology('focus=sqs-queue:nothing')).rejects.toThrow('404');
  });

  it('marks what is probably wrong', async () => {
    const { running, api, tick } = await start();
    await api.create('sns-topic', { name: 'lost' });
    await api.create('sns-subscription', { topic: 'lost', queue: 'gone' });
    await api.create('sns-topic', { name: 'unheard' });
    await api.create('sqs-queue', { name: 'dead' });
    await api.create('sqs-queue', { name: 'work', deadLetter: { queue: 'dead', maxReceiveCount: 1 } });
    await api.create('amqp-queue', { name: 'work', arguments: { 'x-dead-letter-exchange': 'amq.fanout' } });
    await api.create('amqp-queue', { name: 'dead' });
    await api.create('amqp-binding', { source: 'amq.fanout', destination: 'dead' });
    await api.send('sqs.work', 2);
    await tick(60_000);
    for (const channel of ['sqs.dead', 'amqp.default.dead', 'sns.unheard']) await api.send(channel, 2);
    await tick();
    expect(problemsOf(await api.topology())).toEqual({
      'sns-topic:lost': 'missing-target',
      'sqs-queue:gone': 'missing',
      'sns-topic:unheard': 'unrouted',
      'sqs-queue:work': 'no-consumer',
      'sqs-queue:dead': 'dead-letters-growing',
      'amqp-queue:%2F/dead': 'dead-letters-growing',
    });

    await running.broker.receive({
      channel: 'sqs.work' as ChannelName,
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'auto' },
    });
    expect(problemsOf(await api.topology())).not.toHaveProperty(['sqs-queue:work']);
    await tick(360_000);
    expect(problemsOf(await api.topology())).toMatchObject({
      'sqs-queue:work': 'no-consumer',
      'sqs-queue:dead': 'dead-letters',
    });
  });
});

describe('the history', () => {
  it('has the depths, ages and rates from before it is asked for, until a reset', async () => {
    const { running, api, tick } = await start({ testApi: { enable: true } });
    const channel = 'jobs' as ChannelName;
    await api.send(channel, 10);
    await tick();
    const tokens = await running.broker.receive({
      channel,
      max: 10,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    await running.broker.settle({ tokens: tokens.slice(5), settlement: { kind: 'ack' } });
    await tick();
    await tick();
    const points = [
      { ready: 0, inFlight: 0, oldestAgeMs: 0, inRate: 0, outRate: 0 },
      { ready: 10, inFlight: 0, oldestAgeMs: 5000, inRate: 2, outRate: 0 },
      { ready: 0, inFlight: 5, oldestAgeMs: 10_000, inRate: 0, outRate: 1 },
      { ready: 0, inFlight: 5, oldestAgeMs: 15_000, inRate: 0, outRate: 0 },
    ];
    expect(await api.get('native-queue', 'jobs', '/history')).toMatchObject({ intervalMs: 5000, points });
    expect(await api.call('GET', 'history')).toMatchObject({ points });

    await api.call('POST', 'test/reset', { keepResources: true });
    await tick();
    expect(await api.call('GET', 'history')).toMatchObject({ points: [points[0], points[0]] });
  });

  it("sums Kafka's records, stored events and live events apart from the queues", async () => {
    const { running, api, tick } = await start();
    const endpoint = { port: (listener: string) => running.address(listener).port };
    await tick();
    for (const [protocol, count] of [
      [kafka, 10],
      [eventsStore, 5],
      [native, 20],
    ] as const) {
      const client = await protocol.connect(endpoint);
      await client.create('clicks');
      await client.send(
        'clicks',
        Array.from({ length: count }, () => ({ body: 'x', record: { timestamp: '1' } })),
      );
      await client.close();
    }
    const event = {
      id: '',
      clientId: 'a',
      channel: 'news' as ChannelName,
      metadata: '',
      tags: [],
      body: Buffer.from('x'),
    };
    for (let i = 0; i < 5; i++) running.broker.live.publish(event);
    await tick();
    await tick();
    const { points } = await api.call<{ points: object[] }>('GET', 'history');
    expect(points.slice(-2)).toMatchObject([
      { inRate: 4, logRate: 3, liveRate: 1 },
      { inRate: 0, logRate: 0, liveRate: 0 },
    ]);
  });

  it('has the publish rates of topics and exchanges', async () => {
    const { running, api, tick } = await start();
    await api.create('sns-topic', { name: 'topic' });
    await api.create('pubsub-topic', { name: 'topic' });
    await api.send('sns.topic', 5);
    await api.send('gcp.topic', 10);
    const connection = await connect(`amqp://127.0.0.1:${running.address('amqp').port}`);
    const channel = await connection.createConfirmChannel();
    for (let i = 0; i < 15; i++) channel.publish('amq.topic', 'key', Buffer.from('x'));
    await channel.waitForConfirms();
    await connection.close();
    await tick();
    expect(await api.call('GET', 'resources?sort=inRate&order=desc&max=3')).toMatchObject({
      resources: [
        { name: 'amq.topic', stats: { inRate: 3 } },
        { kind: 'pubsub-topic', stats: { inRate: 2 } },
        { kind: 'sns-topic', stats: { inRate: 1 } },
      ],
    });
    await tick();
    expect(await api.get('sns-topic', 'topic', '/history')).toMatchObject({
      points: [{ inRate: 0 }, { inRate: 1 }, { inRate: 0 }],
    });
  });
});
