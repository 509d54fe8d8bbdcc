import { useBroker } from '../../connector-rules/support/brokers.ts';
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const DAY_MS = 86_400_000;
const broker = useBroker({
  TEST_API_ENABLE: 'true',
  CONNECTORS_MQTT_MAX_QUEUED_MESSAGES: '2',
  CONNECTORS_MQTT_EXCHANGE: 'amq.topic',
});

type Definition = readonly [string, Record<string, unknown>];

const api = (): AdminApi => new AdminApi(broker());
const poll = <T>(read: () => T) => expect.poll(read, { interval: 5 });
const stats = (name: string) => broker().broker.queueStats(channelName(name));
const problem = async () => JSON.stringify((await api().get('route', 'r'))['problems']);
const lease = (name: string) =>
  broker().broker.receive({
    channel: channelName(name),
    max: 10,
    waitMs: 0,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
  });

async function create(...all: readonly Definition[]): Promise<void> {
  for (const [kind, definition] of all)
    await (kind === 'alias' ? api().call('POST', 'aliases', definition) : api().create(kind, definition));
}

beforeEach(() => broker().testApi!.reset({}));

describe('a route loses nothing', () => {
  const BODIES = ['m1', 'm2', 'm3', 'm4', 'm5'];
  const QUEUE = 'amqp.default.q';
  const alias = (name: string): Definition => ['alias', { alias: name, channel: QUEUE }];
  const sns = (name: string): Definition[] => [
    alias(`sqs.${name}`),
    ['sqs-queue', { name }],
    ['sns-topic', { name }],
    ['sns-subscription', { topic: name, queue: name }],
  ];

  async function route(to: string, bodies = BODIES): Promise<void> {
    const messages = bodies.map((body) => ({ channel: channelName('in'), body: Buffer.from(body) }));
    await broker().broker.send(messages, { form: 'send', createMissing: true });
    await create(['route', { name: 'r', from: 'in', to, ...(to.startsWith('amqp.') && { key: 't' }) }]);
  }

  async function drain(queue: string, expected: readonly string[]): Promise<void> {
    const got: string[] = [];
    await poll(async () => {
      const tokens = await lease(queue);
      got.push(...tokens.map(({ message }) => Buffer.from(message.body).toString()));
      await broker().broker.settle({ tokens, settlement: { kind: 'ack' } });
      return got;
    }).toEqual(expected.map((body): unknown => expect.stringContaining(body)));
  }

  describe.each<[string, readonly Definition[]]>([
    [QUEUE, []],
    ['sqs.s', sns('s')],
    [
      'eventbridge.b',
      [
        ...sns('s'),
        ['eventbridge-bus', { name: 'b' }],
        [
          'eventbridge-rule',
          { bus: 'b', name: 'r', pattern: { source: ['polymq'] }, targets: [{ queue: 's' }] },
        ],
      ],
    ],
    ['sns.s', sns('s')],
    ['sns.s.fifo', sns('s.fifo')],
    [
      'amqp.default.x',
      [
        ['amqp-exchange', { name: 'x', type: 'fanout' }],
        ['amqp-binding', { source: 'x', destination: 'q' }],
      ],
    ],
    ['mqtt.t', [['amqp-binding', { source: 'amq.topic', destination: 'q', routingKey: 't' }]]],
    [
      'gcp.top',
      [
        alias('gcp.sub.sub'),
        ['pubsub-topic', { name: 'top' }],
        ['pubsub-subscription', { name: 'sub', topic: 'top' }],
      ],
    ],
  ])('in a queue that it reaches through %s', (to, definitions) => {
    it.each(['drop-head', 'reject-publish'])('when that is full (%s)', async (overflow) => {
      await create(
        ['amqp-queue', { name: 'q', arguments: { 'x-max-length': 2, 'x-overflow': overflow } }],
        ...definitions,
      );
      await route(to);
      if (overflow === 'drop-head' && definitions.some(([kind]) => kind === 'amqp-binding')) {
        // Behind an exchange, such a queue keeps the latest messages and holds nothing back.
        await poll(() => stats('in')?.bytes).toBe(0);
        return drain(QUEUE, BODIES.slice(-2));
      }
      await poll(problem).toMatch(/Its target .* is full/);
      expect(stats(QUEUE)).toMatchObject({ ready: 2, sent: 2 });
      await drain(QUEUE, BODIES);
    });

    it('when a message can never fit', async () => {
      await create(
        [
          'amqp-queue',
          {
            name: 'q',
            arguments: {
              'x-max-length-bytes': 2000,
              ...(to !== QUEUE && { 'x-overflow': 'reject-publish' }),
            },
          },
        ],
        ...definitions,
      );
      await route(to, ['large'.repeat(500), 'small']);
      await drain(QUEUE, ['small']);
      const [letter] = await lease('routes.r.dead-letters');
      expect(letter?.message.tags.get('polymq-reason')).toContain('at most 2000 bytes');
    });
  });

  it.each([
    ['t', 'mqtt.t'],
    ['$share/g/t', 'mqtt.t'],
    ['t', 'amqp.default.amq.topic'],
  ])('while the subscriber of %s is offline, through %s', async (filter, to) => {
    const url = `mqtt://127.0.0.1:${broker().address('mqtt').port}`;
    const client = await connectAsync(url, { clientId: 'reader', clean: false });
    onTestFinished(() => client.endAsync());
    const got: string[] = [];
    client.on('message', (_, payload) => got.push(payload.toString()));
    await client.subscribeAsync(filter, { qos: 1 });
    await client.endAsync();
    await route(to);
    await poll(problem).toMatch(/Its target .* is full/);
    client.reconnect();
    await poll(() => got).toEqual(BODIES);
  });
});

describe('an idle queue', () => {
  const QUEUES = ['amqp.default.q', 'gcp.sub.sub', 'servicebus.q'];
  const routeFrom = (from: string, more: object) => create(['route', { from, to: 'out', ...more }]);
  const advance = () => api().call('POST', 'test/clock', { advanceMs: 0.75 * DAY_MS });
  const existing = () => QUEUES.filter((queue) => stats(queue) !== undefined);

  beforeEach(() =>
    create(
      ['native-queue', { name: 'out' }],
      ['amqp-queue', { name: 'q', arguments: { 'x-expires': DAY_MS } }],
      ['pubsub-topic', { name: 'top' }],
      [
        'pubsub-subscription',
        { name: 'sub', topic: 'top', expirationPolicy: { ttl: '86400s' }, messageRetentionDuration: '600s' },
      ],
      ['servicebus-queue', { name: 'q', autoDeleteOnIdle: 'P1D' }],
    ),
  );

  it('stays while another protocol polls it, and then expires', async () => {
    for (let round = 0; round < 3; round++) {
      for (const queue of QUEUES) await lease(queue);
      await advance();
    }
    expect(existing()).toEqual(QUEUES);
    await advance();
    await poll(existing).toEqual([]);
  });

  it.each<[string, (queue: string) => Promise<void>]>([
    ['runs', (queue) => routeFrom(queue, {})],
    ['is paused', (queue) => routeFrom(queue, { paused: true })],
    ['waits for its target', (queue) => routeFrom(queue, { to: 'sqs.missing' })],
    [
      'names an alias',
      async (channel) => {
        await create(['alias', { alias: `other.${channel}`, channel }]);
        await routeFrom(`other.${channel}`, { paused: true });
      },
    ],
  ])('is in use while it has a route that %s', async (_, use) => {
    for (const queue of QUEUES) await use(queue);
    for (let round = 0; round < 3; round++) await advance();
    expect(existing()).toEqual(QUEUES);
    const connection = await connect(`amqp://127.0.0.1:${broker().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = (await connection.createChannel()).on('error', () => undefined);
    await expect(channel.deleteQueue('q', { ifUnused: true })).rejects.toThrow('in use');
  });
});

it('if-empty counts an unacknowledged message, and not one that was just acknowledged', async () => {
  await create(['amqp-queue', { name: 'q' }]);
  await api().send('amqp.default.q');
  const connection = await connect(`amqp://127.0.0.1:${broker().address('amqp').port}`);
  onTestFinished(() => connection.close());
  const holder = await connection.createChannel();
  const other = (await connection.createChannel()).on('error', () => undefined);
  await holder.get('q');
  await expect(other.deleteQueue('q', { ifEmpty: true })).rejects.toThrow('not empty');
  holder.ackAll();
  await expect(holder.deleteQueue('q', { ifEmpty: true })).resolves.toEqual({ messageCount: 0 });
});

describe('a waiting route keeps its backlog', () => {
  const wait = (from: string) => create(['route', { name: 'r', from, to: 'sqs.later' }]);

  async function expectArrival(): Promise<void> {
    await create(['sqs-queue', { name: 'later' }]);
    await poll(() => stats('sqs.later')?.ready).toBe(1);
  }

  it('when its topic would expire', async () => {
    await create(['servicebus-topic', { name: 't', autoDeleteOnIdle: 'PT10M' }]);
    await wait('servicebus.t');
    await api().call('POST', 'queues/servicebus.t/publish', { body: 'x' });
    await api().call('POST', 'test/clock', { advanceMs: DAY_MS });
    await expectArrival();
  });

  it('when the last consumer of its auto-delete queue leaves', async () => {
    const connection = await connect(`amqp://127.0.0.1:${broker().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    await channel.assertQueue('q', { autoDelete: true });
    await wait('amqp.default.q');
    await channel.cancel((await channel.consume('q', () => undefined)).consumerTag);
    channel.sendToQueue('q', Buffer.from('x'));
    await expectArrival();
  });

  it('when a client tries to detach its subscription', async () => {
    await create(['pubsub-topic', { name: 'top' }]);
    await wait('gcp.top');
    await api().call('POST', 'queues/gcp.top/publish', { body: 'x' });
    const id = broker().broker.queues('gcp.sub.')[0]!.slice('gcp.sub.'.length);
    const url = `http://127.0.0.1:${broker().address('gcp').port}/v1/projects/p/subscriptions/${id}:detach`;
    expect(await (await fetch(url, { method: 'POST' })).text()).toContain('belongs to a route');
    await expectArrival();
  });
});
