import { polymq, startBroker, useBroker } from '../../connector-rules/support/brokers.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

interface Shown {
  readonly body: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly groupId?: string;
  readonly routingKey?: string;
}

const DECLARED = [{ name: 'declared', from: 'declared-in', to: 'declared-out' }];
const broker = useBroker({ TEST_API_ENABLE: 'true', TRACE_ENABLE: 'true', ROUTES: JSON.stringify(DECLARED) });
const folder = temporaryFolder();
afterAll(() => folder.remove());

const api = (): AdminApi => new AdminApi(broker());
const create = async (...all: readonly (readonly [string, Record<string, unknown>])[]): Promise<void> => {
  for (const [kind, definition] of all) await api().create(kind, definition);
};
const publish = (channel: string, body: string, more: object = {}) =>
  api().call<{ messageId: string }>('POST', `queues/${encodeURIComponent(channel)}/publish`, {
    body,
    ...more,
  });
const publishTo = (exchange: string, body: string, more: object = {}) =>
  api().call('POST', `${pathOf('amqp-exchange', `%2F/${exchange}`)}/publish`, { body, ...more });
const shown = async (channel: string): Promise<readonly Shown[]> =>
  (await api().call<{ messages: Shown[] }>('GET', `queues/${encodeURIComponent(channel)}/browse`)).messages;
const bodies = async (channel: string) => (await shown(channel)).map(({ body }) => body);
const poll = <T>(read: () => T) => expect.poll(read, { interval: 5 });
const problemOf = async (name: string, of = api()) =>
  ((await of.get('route', name))['problems'] as { message: string }[])[0]?.message;
const internalSubscriptions = (running: RunningBroker = broker()) =>
  running.broker.queues('').filter((name) => name.includes('polymq-route-'));

beforeEach(() => broker().testApi!.reset({}));

describe('a route', () => {
  it('passes a key on as the group, ordering key, session, routing key and record key', async () => {
    await create(
      ['kafka-topic', { name: 'start', partitions: 3 }],
      ['sns-topic', { name: 'one.fifo' }],
      ['pubsub-topic', { name: 'two' }],
      ['amqp-exchange', { name: 'three', type: 'direct' }],
      ['servicebus-topic', { name: 'four' }],
      ['native-queue', { name: 'five' }],
      ['kafka-topic', { name: 'six' }],
      ['servicebus-queue', { name: 'end', requiresSession: true }],
      ['amqp-queue', { name: 'bound' }],
      ['amqp-binding', { source: 'three', destination: 'bound', routingKey: 'k1' }],
    );
    const chain = ['kafka.start', 'sns.one.fifo', 'gcp.two', 'amqp.default.three', 'servicebus.four', 'five'];
    for (const [i, to] of [...chain.slice(1), 'kafka.six', 'servicebus.end'].entries())
      await create(['route', { from: chain[i] ?? 'kafka.six', to }]);
    const { messageId } = await publish('kafka.start', 'a', {
      properties: { key: 'k1' },
      attributes: { n: '1' },
    });
    await publish('kafka.start', 'b', { properties: { key: 'k1' } });

    await poll(() => shown('servicebus.end')).toMatchObject([
      { body: 'a', groupId: 'k1' },
      { body: 'b', groupId: 'k1' },
    ]);
    expect((await shown('servicebus.end'))[0]?.attributes).toEqual({ n: '1' });
    expect(await bodies('amqp.default.bound')).toEqual(['a', 'b']);
    const tree = await polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', messageId);
    const roots = tree.split('\n').filter((line) => /^\w.*\(message /.test(line));
    expect(roots, tree).toHaveLength(1);
    expect(tree).toContain('servicebus.end  (message');
  });

  it('gives a FIFO queue a group for a message without a key, and for a key that SQS does not allow', async () => {
    await create(['kafka-topic', { name: 't' }], ['sqs-queue', { name: 'q.fifo' }]);
    await create(['route', { name: 'r', from: 'kafka.t', to: 'sqs.q.fifo' }]);
    await publish('kafka.t', 'same');
    await poll(() => bodies('sqs.q.fifo')).toHaveLength(1);
    await publish('kafka.t', 'same', { properties: { key: 'a b' } });
    await poll(() => shown('sqs.q.fifo')).toMatchObject([
      { groupId: 'r' },
      { groupId: expect.stringMatching(/^[\da-f]{64}$/), attributes: { 'polymq-key': 'a b' } },
    ]);
  });

  it('filters by attributes and key, and can be updated', async () => {
    await create(['amqp-exchange', { name: 'x', type: 'topic' }], ['sqs-queue', { name: 'q' }]);
    const filter = { attributes: { region: ['eu', 'uk'] }, key: 'order.*' };
    await create(['route', { name: 'r', from: 'amqp.default.x', to: 'sqs.q', filter }]);
    await publishTo('x', 'us', { routingKey: 'order.new', attributes: { region: 'us' } });
    await publishTo('x', 'refund', { routingKey: 'refund', attributes: { region: 'eu' } });
    await publishTo('x', 'uk', { routingKey: 'order.new', attributes: { region: 'uk' } });
    await broker().testApi!.waitForMessage({ channel: 'sqs.q', text: 'uk' });
    expect(await broker().testApi!.waitForMessage({ event: 'filtered', body: 'us' })).toMatchObject({
      reason: 'the filter of route r needs region = eu or uk, and the message has region = us',
    });
    await api().call('PATCH', pathOf('route', 'r'), { filter: {} });
    await publishTo('x', 'all');
    await poll(() => bodies('sqs.q')).toEqual(['uk', 'all']);
  });

  it('dead-letters what the target cannot take, goes on, and deletes the dead letters with itself', async () => {
    await create(['native-queue', { name: 'in' }], ['sqs-queue', { name: 'q' }]);
    await publish('in', '/w==', { bodyEncoding: 'base64', attributes: { n: '1' } });
    await publish('in', 'text');
    await create(['route', { name: 'r', from: 'in', to: 'sqs.q' }]);
    await poll(() => bodies('sqs.q')).toEqual(['text']);
    await poll(() => shown('routes.r.dead-letters')).toMatchObject([
      { attributes: { n: '1', 'polymq-reason': expect.stringContaining('UTF-8') } },
    ]);
    await api().call('POST', 'queues/sqs.q/purge', {});
    await broker().testApi!.waitUntilIdle({});
    const metrics = await (await fetch(`${urlOf(broker(), 'api')}/metrics`)).text();
    expect(metrics).toContain('polymq_route_messages_total{route="r",outcome="dead-lettered"} 1');
    await api().call('DELETE', pathOf('route', 'r'));
    expect(broker().broker.queues('routes.')).toEqual([]);
  });

  it.each(['drop-head', 'reject-publish'])(
    'waits for a missing target, and a full one (%s)',
    async (overflow) => {
      await create(
        ['kafka-topic', { name: 't' }],
        ['route', { name: 'r', from: 'kafka.t', to: 'amqp.default.q' }],
      );
      for (const body of ['1', '2', '3']) await publish('kafka.t', body);
      await poll(() => problemOf('r')).toBe(
        "The route 'r' waits. Its target 'amqp.default.q' does not exist.",
      );
      await expect(broker().testApi!.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow("route 'r' has 3 left");
      expect((await api().topology()).edges).toContainEqual(
        expect.objectContaining({ from: 'kafka-topic:t', relation: 'route', backlog: 3 }),
      );
      await create(['amqp-queue', { name: 'q', arguments: { 'x-max-length': 2, 'x-overflow': overflow } }]);
      await poll(() => problemOf('r')).toContain('is full');
      expect(await bodies('amqp.default.q')).toEqual(['1', '2']);
      await api().call('POST', 'queues/amqp.default.q/purge', {});
      await poll(() => bodies('amqp.default.q')).toEqual(['3']);
      await poll(() => problemOf('r')).toBeUndefined();
    },
  );

  it('waits for a full queue behind an exchange, and repeats nothing to the other queues', async () => {
    const limited = (name: string, overflow: string) =>
      ['amqp-queue', { name, arguments: { 'x-max-length': 1, 'x-overflow': overflow } }] as const;
    await create(['native-queue', { name: 'in' }], ['amqp-exchange', { name: 'x', type: 'fanout' }]);
    await create(
      ['amqp-queue', { name: 'all' }],
      limited('full', 'reject-publish'),
      limited('last', 'drop-head'),
    );
    for (const destination of ['all', 'full', 'last'])
      await create(['amqp-binding', { source: 'x', destination }]);
    for (const body of ['1', '2']) await publish('in', body);
    await create(['route', { name: 'r', from: 'in', to: 'amqp.default.x' }]);
    await poll(() => problemOf('r')).toContain('full');
    expect(await bodies('amqp.default.all')).toEqual(['1']);
    await api().call('POST', 'queues/amqp.default.full/purge', {});
    await poll(() => bodies('amqp.default.full')).toEqual(['2']);
    expect(await bodies('amqp.default.all')).toEqual(['1', '2']);
    expect(await bodies('amqp.default.last')).toEqual(['2']);
  });

  it("dead-letters a message that is larger than its target's whole capacity", async () => {
    await create(
      ['native-queue', { name: 'in' }],
      ['amqp-queue', { name: 'q', arguments: { 'x-max-length-bytes': 4 } }],
    );
    for (const body of ['large', 'fits']) await publish('in', body);
    await create(['route', { name: 'r', from: 'in', to: 'amqp.default.q' }]);
    await poll(() => bodies('amqp.default.q')).toEqual(['fits']);
    await poll(() => shown('routes.r.dead-letters')).toMatchObject([
      { body: 'large', attributes: { 'polymq-reason': expect.stringContaining('at most 4 bytes') } },
    ]);
  });

  it.each([
    ['sqs-queue', 'sqs.from'],
    ['sns-topic', 'sns.from'],
    ['kafka-topic', 'kafka.from'],
    ['native-log', 'from'],
  ])('is named in the trace of a message that waits for it at a %s', async (kind, from) => {
    await create([kind, { name: 'from' }], ['route', { name: 'r', from, to: 'kafka.to' }]);
    const { messageId } = await publish(from, 'x');
    const tree = () => polymq({ POLYMQ_API: urlOf(broker(), 'api') }, 'trace', messageId);
    const lines = async (start: RegExp) =>
      (await tree())
        .split('\n')
        .map((line) => line.replace(/^[^a-z]+/, ''))
        .filter((line) => start.test(line));
    await poll(() => lines(/^(stuck|waiting)/)).toEqual([
      "stuck  the route 'r' waits. Its target 'kafka.to' does not exist.",
    ]);
    await create(['kafka-topic', { name: 'to' }]);
    await poll(() => lines(/^moved/)).toEqual([expect.stringMatching(/to kafka.to, .*by route r$/)]);
    // Only the copy in the target waits.
    expect(await lines(/^(stuck|waiting)/)).toEqual(['waiting  no consumer group subscribes to the topic']);
  });

  it.each([
    ['servicebus.eu/orders', { name: 'eu/orders' }],
    ['mqtt.~session.a/b', { name: 'a/b', kind: 'mqtt-session' }],
    ['mqtt.~share.g~a/+', { name: 'g/a/+', kind: 'mqtt-shared-subscription' }],
    ['eu/100%25', { name: 'eu/100%25' }],
  ])('has its missing source %s in the topology', async (from, node) => {
    await create(['route', { name: 'r', from, to: 'b' }]);
    expect((await api().topology()).nodes).toContainEqual(
      expect.objectContaining({ ...node, missing: true }),
    );
  });

  it('reads a Service Bus dead-letter queue, which cannot be its target', async () => {
    const queue = { name: 'q', defaultMessageTimeToLive: 'PT1M', deadLetteringOnMessageExpiration: true };
    const deadLetters = 'servicebus.q/$deadletterqueue';
    await create(['servicebus-queue', queue], ['native-queue', { name: 'out' }]);
    await create(['route', { name: 'r', from: deadLetters, to: 'out' }]);
    expect(await problemOf('r')).toBeUndefined();
    await publish('servicebus.q', 'late');
    await api().call('POST', 'test/clock', { advanceMs: 61_000 });
    await poll(() => bodies('out')).toEqual(['late']);
    await expect(api().create('route', { from: 'out', to: deadLetters })).rejects.toThrow(
      /^400 .*takes no messages/,
    );
  });

  it('can lead back to its exchange with another key, and to the queue of the same name', async () => {
    await create(['amqp-exchange', { name: 'x', type: 'direct' }], ['amqp-queue', { name: 'x' }]);
    const ends = { from: 'amqp.default.x', to: 'amqp.default.x', fromKind: 'amqp-exchange' };
    await create([
      'route',
      { ...ends, name: 'back', toKind: 'amqp-exchange', filter: { key: 'old' }, key: 'new' },
    ]);
    await create(['route', { ...ends, name: 'on', filter: { key: 'new' } }]);
    await publishTo('x', 'a', { routingKey: 'old' });
    await poll(() => bodies('amqp.default.x')).toEqual(['a']);
  });

  it('still runs if it was stored with ends that are now refused', async () => {
    await create(['native-queue', { name: 'a' }], ['route', { name: 'first', from: 'x', to: 'y' }]);
    const value = { id: 'old', createdAt: 0, definition: { name: 'r', from: 'a', to: 'a' } };
    await broker().broker.change([{ do: 'put', kind: 'polymq.route', key: 'r', value }]);
    await publish('a', 'x');
    await poll(() => bodies('routes.r.dead-letters')).toEqual(['x']);
    await api().call('DELETE', pathOf('route', 'r'));
  });

  it.each([
    ['queues', ['native-queue', { name: 'a' }], 'a'],
    ['an event bus', ['eventbridge-bus', { name: 'a' }], 'eventbridge.a'],
  ] as const)('ends a loop through %s after 16 hops', async (_, resource, a) => {
    await create(resource, ['sqs-queue', { name: 'b' }]);
    await create(
      ['route', { name: 'there', from: 'sqs.b', to: a }],
      ['route', { name: 'back', from: a, to: 'sqs.b' }],
    );
    await publish('sqs.b', '{}');
    await poll(() => shown('routes.there.dead-letters')).toMatchObject([
      { attributes: { 'polymq-reason': expect.stringContaining('has passed 16 routes') } },
    ]);
  });

  it('keeps a message that goes round dead-letter queues, and waits', async () => {
    await create(['native-queue', { name: 'a' }], ['sqs-queue', { name: 'b' }]);
    await create(
      ['route', { name: 'first', from: 'a', to: 'sqs.b' }],
      ['route', { name: 'one', from: 'routes.first.dead-letters', to: 'sqs.b' }],
    );
    await publish('a', '\0');
    await poll(() => bodies('routes.one.dead-letters').catch(() => [])).toHaveLength(1);
    await api().call('DELETE', pathOf('route', 'first'));
    await create(['route', { name: 'first', from: 'routes.one.dead-letters', to: 'sqs.b' }]);
    await poll(() => problemOf('first')).toMatch(/has passed 32 routes/);
    await api().call('PATCH', pathOf('route', 'first'), { paused: true });
    await poll(() => bodies('routes.one.dead-letters')).toEqual(['\0']);
  });

  it('delivers what a deleted source has left, removes its internal subscription, and follows a new source', async () => {
    await create(['pubsub-topic', { name: 'top' }], ['route', { name: 'r', from: 'gcp.top', to: 'sqs.q' }]);
    expect((await api().topology()).nodes.filter(({ id }) => id.includes('polymq-route'))).toEqual([]);
    await publish('gcp.top', 'old');
    await api().call('DELETE', pathOf('pubsub-topic', 'top'));
    await create(['sqs-queue', { name: 'q' }]);
    await poll(() => bodies('sqs.q')).toEqual(['old']);
    await poll(() => internalSubscriptions()).toEqual([]);
    await create(['pubsub-topic', { name: 'top' }]);
    await poll(() => internalSubscriptions()).toHaveLength(1);
    await publish('gcp.top', 'new');
    await poll(() => bodies('sqs.q')).toEqual(['old', 'new']);
  });

  it('reads new partitions, and a topic that is created again from its start', async () => {
    await create(['native-queue', { name: 'q' }], ['route', { from: 'kafka.t', to: 'q' }]);
    await create(['kafka-topic', { name: 't' }]);
    await publish('kafka.t', '1');
    await api().call('PATCH', pathOf('kafka-topic', 't'), { partitions: 2 });
    await publish('kafka.t', '2', { properties: { partition: '1' } });
    await poll(async () => (await bodies('q')).sort()).toEqual(['1', '2']);
    await api().call('DELETE', pathOf('kafka-topic', 't'));
    await create(['kafka-topic', { name: 't' }]);
    await publish('kafka.t', '3');
    await poll(async () => (await bodies('q')).sort()).toEqual(['1', '2', '3']);
  });

  it('removes its position from a log when it is deleted', async () => {
    await create(['native-log', { name: 'log' }], ['native-queue', { name: 'q' }]);
    await create(['route', { name: 'r', from: 'log', to: 'q' }]);
    const { broker: core } = broker();
    const durable = `route r ${core.registry.get<{ id: string }>('polymq.route', 'r')?.value.id}`;
    await publish('log', 'first');
    await poll(() => bodies('q')).toEqual(['first']);
    await api().call('DELETE', pathOf('route', 'r'));
    await publish('log', 'second');
    const reader = core.subscribe({ channel: channelName('log'), start: { from: 'first' }, durable });
    expect(await reader.next(10)).toHaveLength(2);
    reader.close();
  });

  it('is refused if it can never work', async () => {
    await create(['pubsub-topic', { name: 'top' }], ['pubsub-subscription', { name: 'sub', topic: 'top' }]);
    await create(['native-queue', { name: 'a' }], ['route', { from: 'a', to: 'b' }]);
    await create(['native-queue', { name: 'self' }]);
    await api().call('POST', 'aliases', { alias: 'other-name', channel: 'self' });
    for (const [definition, error] of [
      [{ from: 'a', to: 'b' }, /^409 The route 'a-to-b' exists/],
      [{ from: 'a', to: 'c' }, /'a-to-b' already moves the messages of queue 'a'/],
      [{ from: 'x', to: 'gcp.sub.sub' }, /^400 .* takes no messages/],
      [{ from: 'gcp.top', to: 'gcp.top' }, /^400 .*back to its source/],
      [{ from: 'self', to: 'self', key: 'k' }, /^400 .*back to its source/],
      [{ from: 'self', to: 'other-name' }, /^400 .*back to its source/],
      [{ from: 'later', to: 'later' }, /^400 .*back to its source/],
      [{ from: 'mqtt.~state', to: 'b' }, /^400 .*internal/],
      [{ from: 'x', to: 'mqtt.~state' }, /^400 .*internal/],
      [{ from: 'sqs.polymq-route-0123456789abcdef', to: 'b' }, /^400 .*internal/],
      [{ from: 'x', to: 'mqtt.~session.x' }, /^400 .*takes no messages/],
      [{ from: 'mqtt.$share/g/a/+', to: 'b' }, /^400 .*mqtt.~share.g~a\/\+/],
      [{ from: 'x' }, /^400 .*to is missing/],
      [{ from: 'x y', to: 'b' }, /^400 .*white space/],
      [{ from: 'x', to: 'b', toKind: 'nothing' }, /^400 There are no resources of the kind/],
    ] as const)
      await expect(api().create('route', definition)).rejects.toThrow(error);
  });

  it('is managed with the command line', async () => {
    const run = (...args: string[]) => polymq({ POLYMQ_API: urlOf(broker(), 'api') }, ...args);
    await create(['native-queue', { name: 'a' }]);
    await publish('a', 'x');
    await run(
      'resources',
      'create',
      'route',
      'r',
      '--set',
      'from=a',
      '--set',
      'to=b',
      '--set',
      'filter.attributes.n=1',
    );
    expect(await run('topology')).toContain('-> queue b [route n = 1] (0/s, backlog 1)');
    expect(await run('resources', 'list', '--kind', 'route')).toContain('BACKLOG');
    await run('resources', 'delete', 'route', 'r');
    expect(await api().names('kind=route')).toEqual(['declared']);
  });

  it('is kept by a reset if it is declared, and removed with its internal subscription otherwise', async () => {
    for (const body of ['first', 'second']) {
      await create(
        ['sns-topic', { name: 'declared' }],
        ['native-queue', { name: 'declared-in' }],
        ['native-queue', { name: 'declared-out' }],
      );
      await create(['route', { from: 'sns.declared', to: 'missing' }]);
      await publish('declared-in', body);
      await poll(() => bodies('declared-out')).toEqual([body]);
      await broker().testApi!.reset({});
      expect(await api().names('kind=route')).toEqual(['declared']);
      expect(internalSubscriptions()).toEqual([]);
    }
  });
});

describe('routes', () => {
  it('are read from the configuration file', async () => {
    const file = join(folder.path, 'polymq.yaml');
    writeFileSync(
      file,
      `routes:
  - { from: 'mqtt.sensors/+/temperature', to: kafka.temperatures }
  - { from: kafka.orders, to: sns.orders, filter: { attributes: { region: eu } } }
`,
    );
    const { config } = await readConfig({ flags: new Map(), environment: {}, files: [file] });
    const running = await startBroker({
      ROUTES: JSON.stringify(config.routes),
      CONNECTORS_KAFKA_TOPICS: 'orders,temperatures',
      CONNECTORS_AWS_TOPICS: 'orders',
    });
    expect(await new AdminApi(running).names('kind=route')).toEqual([
      'kafka.orders-to-sns.orders',
      expect.stringMatching(/^mqtt.sensors-temperature-to-kafka.temperatures-\w{6}$/),
    ]);
    expect(config.routes[1]?.filter).toEqual({ attributes: { region: 'eu' } });
  });

  it('need read access to the source and write access to the target, also later', async () => {
    const running = await startBroker({
      AUTHORIZATION_ENABLE: 'true',
      AUTHORIZATION_POLICY_DATA: JSON.stringify([
        { ClientID: 'admin', Channel: '.*', Queues: true, EventsStore: true, Read: true, Write: true },
        { ClientID: 'ann', Channel: '^sns.in$', Queues: true, Read: true },
        { ClientID: 'ann', Channel: '^(out|kafka.later)$', Queues: true, Write: true },
      ]),
    });
    const [admin, ann, bob] = ['admin', 'ann', 'bob'].map((id) => new AdminApi(running, id)) as [
      AdminApi,
      AdminApi,
      AdminApi,
    ];
    await admin.create('sns-topic', { name: 'in' });
    await admin.create('native-queue', { name: 'out' });
    await expect(ann.create('route', { from: 'out', to: 'out' })).rejects.toThrow(/^403/);
    await expect(ann.create('route', { from: 'sns.in', to: 'sns.in' })).rejects.toThrow(/^403/);
    await ann.create('route', { name: 'r', from: 'sns.in', to: 'out' });
    await admin.call('POST', 'queues/sns.in/publish', { body: 'x' });
    await poll(() => running.broker.queueStats(channelName('out'))?.ready).toBe(1);
    expect(await bob.names('kind=route')).toEqual([]);
    await expect(bob.call('DELETE', pathOf('route', 'r'))).rejects.toThrow(/^404/);
    await expect(ann.call('PATCH', pathOf('route', 'r'), { to: 'other' })).rejects.toThrow(/^403/);

    // Her rule covers a queue of this name, and it turns out to be a log.
    await ann.call('PATCH', pathOf('route', 'r'), { to: 'kafka.later' });
    await admin.create('kafka-topic', { name: 'later' });
    await poll(() => problemOf('r', ann)).toContain('Its owner ann may not write its target');
    expect(internalSubscriptions(running)).toHaveLength(1);
  });
});
