import { connect, type ChannelModel, type ConfirmChannel, type GetMessage, type Options } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { useObservedServer } from './observed-server.ts';

const o = useObservedServer([{ alias: 'amqp.default.bridge', channel: 'sqs.bridge' }]);
const Body = Buffer.from('hello');
let connection: ChannelModel;
let channel: ConfirmChannel;
let native: NativeClient;

beforeAll(async () => {
  connection = await connect(`amqp://127.0.0.1:${o.running.address('amqp').port}`);
  channel = await connection.createConfirmChannel();
  native = new NativeClient(`127.0.0.1:${o.running.address('native-grpc').port}`, 'app');
});
afterAll(async () => {
  native.close();
  await connection.close();
});

/** Resolves with the id under which the publish was reported, whether or not it was confirmed. */
async function publish(
  exchange: string,
  key: string,
  options: Options.Publish = {},
): Promise<string | undefined> {
  await new Promise((resolve) => channel.publish(exchange, key, Body, options, resolve));
  return options.messageId ?? o.journeys.all.findLast(({ event }) => event === 'published')?.messageId;
}

describe('message events of AMQP', () => {
  it('follow a message without an id through two exchanges, a rejection and a dead-letter exchange', async () => {
    await channel.assertExchange('outer', 'topic');
    await channel.bindExchange('amq.fanout', 'outer', 'order.*');
    await channel.assertQueue('dead');
    await channel.assertQueue('work', {
      durable: false,
      deadLetterExchange: '',
      deadLetterRoutingKey: 'dead',
    });
    await channel.assertQueue('audit');
    for (const queue of ['work', 'audit']) await channel.bindQueue(queue, 'amq.fanout', '');
    const id = await publish('outer', 'order.created', { headers: { region: 'eu', count: 2 } });
    const message = (await channel.get('work')) as GetMessage;
    expect(message.properties.messageId).toBeUndefined();
    channel.reject(message, false);
    await o.journeys.reaches(id, [
      'published amqp.default.outer',
      'enqueued amqp.default.work < amqp.default.outer',
      'enqueued amqp.default.audit < amqp.default.outer',
      'delivered amqp.default.work',
      'nacked amqp.default.work: rejected without requeue',
      'dead-lettered amqp.default.work > amqp.default.dead: the consumer rejected it',
      'enqueued amqp.default.dead < amqp.default.work',
    ]);
    for (const { attributes } of o.journeys.of(id).slice(0, 4))
      expect(attributes).toEqual({ region: 'eu', count: '2' });
  });

  it('report a message before its early delivery to a waiting consumer', async () => {
    await channel.assertQueue('waited');
    await channel.consume('waited', (message) => message && channel.ack(message), { consumerTag: 'worker' });
    const id = await publish('', 'waited', { messageId: 'm-1', persistent: true });
    await o.journeys.reaches(
      id,
      ['published', 'enqueued', 'delivered', 'acked'].map((event) => `${event} amqp.default.waited`),
    );
    expect(o.journeys.of(id).at(-1)?.consumer).toBe('worker');
  });

  it('say why a message reached no queue', async () => {
    await channel.assertExchange('events', 'topic');
    await channel.assertExchange('first', 'direct', { alternateExchange: 'events' });
    await channel.assertExchange('front', 'fanout');
    await channel.bindExchange('events', 'front', '');
    const why = async (...args: Parameters<typeof publish>): Promise<unknown> =>
      o.journeys.lines(await publish(...args))[1];
    expect([
      await why('events', 'order.created'),
      await why('amq.headers', '', { headers: { a: 'b' } }),
      await why('', 'missing', { mandatory: true }),
      await why('first', 'k'),
      await why('front', 'k'),
    ]).toEqual([
      "dropped amqp.default.events: no binding of exchange 'events' matches key 'order.created'",
      `dropped amqp.default.amq.headers: no binding of exchange 'amq.headers' matches headers {"a":"b"}`,
      "dropped amqp.default.missing: the default exchange has no queue named 'missing'; returned to the publisher (mandatory)",
      "dropped amqp.default.first: no binding of exchange 'first' matches key 'k', and its alternate exchange 'events' routed it to no queue",
      "dropped amqp.default.front: no binding of exchange 'events' matches key 'k' (routed there from exchange 'front')",
    ]);
  });

  it('say once why a dead letter waits in its queue', async () => {
    await channel.assertQueue('held', {
      arguments: {
        'x-queue-type': 'quorum',
        'x-dead-letter-strategy': 'at-least-once',
        'x-overflow': 'reject-publish',
        'x-dead-letter-exchange': '',
        'x-dead-letter-routing-key': 'narrow',
      },
    });
    await publish('', 'held', { messageId: 'held-0' });
    await publish('', 'held', { messageId: 'held-1' });
    for (const _ of [0, 1]) channel.reject((await channel.get('held')) as GetMessage, false);
    const start = ['published', 'enqueued', 'delivered', 'nacked'].map((event): unknown =>
      expect.stringContaining(event),
    );
    const waits = 'the consumer rejected it; it waits in this queue, because';
    const unrouted = `dead-lettered amqp.default.held: ${waits} its dead-letter exchange routes it to no queue`;
    await o.journeys.reaches('held-1', [...start, unrouted]);
    await channel.assertQueue('narrow', { maxLength: 1, arguments: { 'x-overflow': 'reject-publish' } });
    const full = `dead-lettered amqp.default.held: ${waits} amqp.default.narrow is full`;
    await o.journeys.reaches('held-1', [...start, unrouted, full]);
    await channel.get('narrow', { noAck: true });
    await o.journeys.reaches('held-1', [
      ...start,
      unrouted,
      full,
      'dead-lettered amqp.default.held > amqp.default.narrow: the consumer rejected it',
      'enqueued amqp.default.narrow < amqp.default.held',
    ]);
  });

  it.each([
    [
      'drop-head',
      0,
      'the queue is full (max-length 1) and it was the oldest message, and the queue has no dead-letter target',
    ],
    ['reject-publish', 1, 'the queue is full (max-length 1) and refuses new messages'],
  ])('report the overflow of a queue with %s', async (overflow, lost, reason) => {
    await channel.assertQueue(overflow, { maxLength: 1, arguments: { 'x-overflow': overflow } });
    for (const i of [0, 1]) await publish('', overflow, { messageId: `${overflow}-${i}` });
    expect(o.journeys.lines(`${overflow}-${lost}`)).toContain(`dropped amqp.default.${overflow}: ${reason}`);
    expect(o.journeys.of(`${overflow}-${lost}`)[0]?.event).toBe('published');
  });

  it('follow a delayed message into a stream and to its reader', async () => {
    await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
    await channel.bindQueue('stream', 'amq.direct', 's');
    await channel.prefetch(10);
    await channel.consume('stream', () => undefined, { arguments: { 'x-stream-offset': 'first' } });
    const id = await publish('amq.direct', 's', { headers: { 'x-delay': 1 } });
    await o.journeys.reaches(id, [
      'published amqp.default.amq.direct',
      'enqueued amqp.default.stream',
      'delivered amqp.default.stream',
    ]);
  });

  it('follow a message through an alias to an SQS consumer', async () => {
    const url = await o.sdk.queues.create({}, 'bridge');
    await channel.assertQueue('bridge');
    await channel.bindQueue('bridge', 'amq.topic', '#');
    const id = await publish('amq.topic', 'k');
    const [message] = await o.sdk.queues.receive(url);
    expect(message?.MessageId).toBe(id);
    expect(o.journeys.lines(id)).toEqual([
      'published amqp.default.amq.topic',
      'enqueued sqs.bridge < amqp.default.amq.topic',
      'delivered sqs.bridge',
    ]);
  });
});

describe('message events of the native API', () => {
  it('follow a queue message under the id that its sender got', async () => {
    const { MessageID } = await native.send({ Channel: 'jobs', Body, Tags: { a: 'b' } });
    await native.receive('jobs');
    expect(o.journeys.of(MessageID)).toMatchObject([
      { event: 'published', resource: 'jobs', client: 'app', attributes: { a: 'b' } },
      { event: 'enqueued' },
      { event: 'delivered', consumer: 'app', body: 'hello' },
      { event: 'acked' },
    ]);
  });

  it('follow stored events, and report a live event that nobody listens to', async () => {
    const stored = await native.sendEvent({ Channel: 'history', Body, Store: true });
    native.subscribe({ Channel: 'history' });
    await o.journeys.reaches(stored.EventID, ['published history', 'enqueued history', 'delivered history']);
    const live = await native.sendEvent({ Channel: 'news', Body });
    expect(o.journeys.lines(live.EventID)).toEqual([
      'published news',
      'dropped news: the channel has no subscribers',
    ]);
  });

  it('follow a live event to its subscriber, and a query to its response', async () => {
    native.listen({ Channel: 'ticks' });
    const served = native.serve({ Channel: 'prices' });
    const { live } = o.running.broker;
    const listened = (): boolean =>
      live
        .activity('events')
        .concat(live.activity('queries'))
        .filter(({ subscribers }) => subscribers > 0).length === 2;
    await expect.poll(listened, { timeout: 15_000 }).toBe(true);
    const { EventID } = await native.sendEvent({ Channel: 'ticks', Body });
    expect(o.journeys.of(EventID)).toMatchObject([
      { event: 'published' },
      { event: 'delivered', consumer: 'app' },
    ]);
    const asked = native.ask({ Channel: 'prices', RequestID: 'r-1', Body, Timeout: 60_000 });
    for (const request of await served.has(1)) await native.respond(request);
    await asked;
    expect(o.journeys.of('r-1').map(({ resourceKind }) => resourceKind)).toEqual([
      'queries',
      'queries',
      'queries',
    ]);
    expect(o.journeys.lines('r-1')).toEqual(['published prices', 'delivered prices', 'acked prices']);
  });
});
