import { startBroker, useBroker } from '../../connector-rules/support/brokers.ts';
import { connect } from 'amqplib';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { clientsAt } from '../../clients/eventbridge/rig.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { TAPPED, internalSubscriptionsAtCreation } from '../../support/broker/late-topics.ts';

const broker = useBroker({ TEST_API_ENABLE: 'true', NAMESPACES_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());
const poll = <T>(read: () => T) => expect.poll(read, { interval: 5, timeout: 20_000 });
const ready = (queue: string, running = broker()) => running.broker.queueStats(channelName(queue))?.ready;
const publish = (kind: string, id: string, of = api()) =>
  of.call('POST', `${pathOf(kind, id)}/publish`, { body: '{}' });
const problemOf = async (of = api()) =>
  ((await of.get('route', 'r'))['problems'] as { message: string }[])[0]?.message;
const internalSubscriptionCount = () => broker().broker.registry.count('polymq.route-tap');

async function openChannel(vhost = '') {
  const connection = await connect(`amqp://127.0.0.1:${broker().address('amqp').port}/${vhost}`);
  onTestFinished(() => connection.close());
  return connection.createConfirmChannel();
}

/** Returns a function that starts a broker on one store, after it has stopped the previous one. */
function restartable(): (routes: readonly object[]) => Promise<RunningBroker> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  let running: RunningBroker | undefined;
  return async (routes) => {
    await running?.stop(0);
    const store = { STORE_ENGINE: 'disk', STORE_PATH: folder.path };
    return (running = await startBroker({
      ...store,
      TEST_API_ENABLE: 'true',
      ROUTES: JSON.stringify(routes),
    }));
  };
}

beforeEach(async () => {
  await broker().testApi!.reset({});
  await api().create('native-queue', { name: 'out' });
});

describe('a route that exists before its source', () => {
  const elsewhere = { name: 't', accountId: '111122223333', region: 'eu-west-1' };
  it.each([
    ...TAPPED,
    { ...TAPPED[0], from: 'sns.@111122223333/eu-west-1/t', definition: elsewhere },
    { ...TAPPED[1], from: 'eventbridge.@111122223333/eu-west-1/t', definition: elsewhere },
    { ...TAPPED[2], from: 'gcp.@other/top', definition: { name: 'top', project: 'other' } },
  ])(
    'has its internal subscription in the change that creates $from, each time',
    async ({ kind, from, definition, registryKind, message }) => {
      await api().create('route', { name: 'r', from, to: 'out' });
      const counts = internalSubscriptionsAtCreation(broker(), registryKind);
      for (const round of [1, 2]) {
        const { id } = await api().create(kind, definition);
        await api().call('POST', `${pathOf(kind, id)}/publish`, message);
        await poll(() => ready('out')).toBe(round);
        // The route has not replaced the internal subscription with one of its own.
        expect(broker().broker.registry.list('polymq.route-tap')).toMatchObject([{ version: 1 }]);
        await api().call('DELETE', pathOf(kind, id));
        await poll(internalSubscriptionCount).toBe(0);
      }
      expect(counts).toEqual([1, 1]);
      expect(broker().broker.queues('').join()).not.toContain('polymq-route-');
    },
  );

  it.each([true, false])(
    'keeps what is published right after each declaration while it is paused (durable: %s)',
    async (durable) => {
      await api().create('route', { name: 'r', from: 'amqp.default.x', to: 'out', paused: true });
      const channels = [await openChannel(), await openChannel()];
      for (let round = 0; round < 3; round++) {
        await Promise.all(
          channels.map(async (channel) => {
            const declared = channel.assertExchange('x', 'direct', { durable });
            channel.publish('x', 'k', Buffer.from('m'));
            await Promise.all([declared, channel.waitForConfirms()]);
          }),
        );
        await channels[0]!.deleteExchange('x');
      }
      await api().call('PATCH', pathOf('route', 'r'), { paused: false });
      await poll(internalSubscriptionCount).toBe(0);
      expect(ready('out')).toBe(6);
    },
  );

  it('gets the first message of a virtual host that a connection creates', async () => {
    await api().create('route', { from: 'amqp.fresh.amq.topic', to: 'out' });
    (await openChannel('fresh')).publish('amq.topic', 'k', Buffer.from('m'));
    await poll(() => ready('out')).toBe(1);
  });

  it('gets the events of the default bus, which nobody creates', async () => {
    await api().create('route', { from: 'eventbridge.default', to: 'out' });
    const clients = clientsAt(broker().address('aws').port);
    onTestFinished(() => clients.close());
    await clients.put('default');
    await poll(() => ready('out')).toBe(1);
    expect(internalSubscriptionCount()).toBe(1);
  });

  it('notices a queue and a log that their first message creates', async () => {
    for (const from of ['queue', 'log']) await api().create('route', { from, to: 'out' });
    const body = Buffer.from('m');
    await broker().broker.send([{ channel: channelName('queue'), body }], {
      form: 'send',
      createMissing: true,
    });
    await broker().broker.append([{ channel: channelName('log'), body }], { createMissing: true });
    await poll(() => ready('out')).toBe(2);
  });

  it("asks no right to the internal subscription of the topic's creator", async () => {
    const rights = { Queues: true, EventsStore: true, Read: true, Write: true };
    const running = await startBroker({
      AUTHORIZATION_ENABLE: 'true',
      AUTHORIZATION_POLICY_DATA: JSON.stringify([
        { ClientID: 'ann', Channel: '.*\\.(t|top|t.fifo)$', ...rights },
        { ClientID: 'root', Channel: '.*', ...rights },
      ]),
    });
    for (const { from } of TAPPED) await new AdminApi(running, 'root').create('route', { from, to: 'out' });
    for (const { kind, definition } of TAPPED) await new AdminApi(running, 'ann').create(kind, definition);
    expect(running.broker.registry.list('polymq.route-tap')).toMatchObject(
      TAPPED.map(() => ({ version: 1 })),
    );
  });
});

describe('a backlog that has waited for a missing topic', () => {
  const WAITS = 'has no subscription, binding or rule yet';
  const rule = { bus: 'top', name: 'all', pattern: { source: ['polymq'] }, targets: [{ queue: 'sub' }] };
  const subscription = { topic: 'top', name: 'sub' };

  async function fill(admin: AdminApi): Promise<void> {
    await admin.create('native-queue', { name: 'in' });
    await publish('native-queue', 'in', admin);
  }

  it.each([
    ['sns.top', 'sns-topic', 'sns-subscription', { topic: 'top', queue: 'sub' }, 'sqs.sub'],
    ['eventbridge.top', 'eventbridge-bus', 'eventbridge-rule', rule, 'sqs.sub'],
    ['gcp.top', 'pubsub-topic', 'pubsub-subscription', subscription, 'gcp.sub.sub'],
    [
      'amqp.default.top',
      'amqp-exchange',
      'amqp-binding',
      { source: 'top', destination: 'sub' },
      'amqp.default.sub',
    ],
    [
      'servicebus.top',
      'servicebus-topic',
      'servicebus-subscription',
      subscription,
      'servicebus.top/subscriptions/sub',
    ],
    ['sns.top', 'sns-topic', 'route', { from: 'sns.top', to: 'out' }, 'out'],
  ])('stays until %s, a new %s, has its first %s', async (...row) => {
    const [to, kind, subscriberKind, subscriber, queue] = row;
    for (const one of ['sqs-queue', 'amqp-queue']) await api().create(one, { name: 'sub' });
    await api().create('route', { name: 'r', from: 'in', to });
    await fill(api());
    await api().create(kind, { name: 'top' });
    await poll(() => problemOf()).toContain(WAITS);
    await api().create(subscriberKind, subscriber);
    await poll(() => ready(queue)).toBe(1);
  });

  it('stays after a restart, until the route is paused and resumed', async () => {
    const start = restartable();
    let admin = new AdminApi(await start([]));
    await admin.create('route', { name: 'r', from: 'in', to: 'sns.top' });
    await fill(admin);
    await admin.create('sns-topic', { name: 'top' });
    await poll(() => problemOf(admin)).toContain(WAITS);
    const running = await start([]);
    admin = new AdminApi(running);
    await poll(() => problemOf(admin)).toContain(WAITS);
    for (const paused of [true, false]) await admin.call('PATCH', pathOf('route', 'r'), { paused });
    await poll(() => ready('in', running)).toBe(0);
  });

  it('is the only case in which a topic without subscriptions stops a route', async () => {
    await api().create('route', { name: 'r', from: 'in', to: 'sns.top' });
    await api().create('sns-topic', { name: 'top' });
    await fill(api());
    await poll(() => ready('in')).toBe(0);
  });
});

describe("a route's end", () => {
  it.each([
    ['amqp.default.x', 'amqp-exchange', 'amqp-queue'],
    ['amqp.default.x', 'amqp-queue', 'amqp-exchange'],
    ['x', 'native-log', 'native-queue'],
    ['x', 'native-queue', 'native-log'],
  ])('%s stays the %s when a %s gets its name', async (from, kind, rival) => {
    await api().create('route', { name: 'r', from, to: 'out' });
    const { id } = await api().create(kind, { name: 'x' });
    await api().create(rival, { name: 'x' });
    await publish(rival, id);
    await api().call('DELETE', pathOf(kind, id));
    await api().call('PATCH', pathOf('route', 'r'), { key: 'edited' });
    expect(await problemOf()).toContain(`The route uses the ${kind} of that name, not the ${rival}.`);
    expect(ready('out')).toBe(0);
    await api().create(kind, { name: 'x' });
    await publish(kind, id);
    await poll(() => ready('out')).toBe(1);
  });

  it('stays an MQTT topic when a native queue gets its name', async () => {
    await api().create('route', { name: 'r', from: 'mqtt.x', to: 'out' });
    await api().create('native-queue', { name: 'mqtt.x' });
    await publish('native-queue', 'mqtt.x');
    await api().call('PATCH', pathOf('route', 'r'), { key: 'edited' });
    await publish('mqtt-topic', 'x');
    await poll(() => [ready('out'), ready('mqtt.x')]).toEqual([1, 1]);
  });

  it('follows an alias that is pointed at another kind', async () => {
    await api().create('sqs-queue', { name: 'q' });
    await api().create('native-queue', { name: 'in' });
    await api().create('route', { from: 'in', to: 'alias' });
    for (const target of ['out', 'sqs.q']) {
      await broker().broker.change([
        { do: 'set-alias', alias: channelName('alias'), channel: channelName(target) },
      ]);
      await api().send('in');
      await poll(() => ready(target)).toBe(1);
    }
  });

  it('keeps its kind across a restart, and names it in its definition once that is needed', async () => {
    const start = restartable();
    const route = { name: 'r', from: 'amqp.default.x', to: 'y' };
    let admin = new AdminApi(await start([]));
    await admin.create('route', route);
    await admin.create('amqp-exchange', { name: 'x', durable: false });
    await admin.create('native-log', { name: 'y' });
    expect((await admin.get('route', 'r'))['definition']).toEqual(route);
    await admin.create('amqp-queue', { name: 'x' });
    await admin.create('native-queue', { name: 'y' });
    await publish('amqp-queue', '%2F/x', admin);

    const running = await start([]);
    admin = new AdminApi(running);
    await admin.call('PATCH', pathOf('route', 'r'), { key: 'edited' });
    await admin.create('amqp-exchange', { name: 'x', durable: false });
    await publish('amqp-exchange', '%2F/x', admin);
    await poll(() => running.broker.logStats(channelName('y'))?.events).toBe(1);
    expect([ready('amqp.default.x', running), ready('y', running)]).toEqual([1, 0]);
    expect((await admin.get('route', 'r'))['definition']).toMatchObject({
      fromKind: 'amqp-exchange',
      toKind: 'native-log',
    });
  });
});

describe("a route's start in the future", () => {
  const HOUR_MS = 3_600_000;
  const inAnHour = () => new Date(Date.now() + HOUR_MS).toISOString();

  it('leaves out all earlier records, also after a restart and in a later partition', async () => {
    const start = restartable();
    const route = { name: 'r', from: 'kafka.t', to: 'out', start: inAnHour() };
    const first = await start([]);
    await new AdminApi(first).create('route', route);
    await new AdminApi(first).create('kafka-topic', { name: 't', partitions: 1 });
    await publish('kafka-topic', 't', new AdminApi(first));

    const running = await start([route]);
    const admin = new AdminApi(running);
    await admin.call('PATCH', pathOf('kafka-topic', 't'), { partitions: 2 });
    const append = (text: string) =>
      running.broker.append(
        running.broker.logs('kafka.t').map((channel) => ({ channel, body: Buffer.from(text) })),
      );
    await append('early');
    await running.testApi!.advance({ advanceMs: HOUR_MS });
    await append('due');
    await admin.create('native-queue', { name: 'out' });
    const bodies = async () =>
      (await running.broker.peek(channelName('out'), 10)).map(({ message }) =>
        Buffer.from(message.body).toString(),
      );
    await poll(bodies).toEqual(['due', 'due']);
  });

  it('skips nothing of a route that had begun before it was set', async () => {
    const start = restartable();
    const route = { name: 'r', from: 'log', to: 'out' };
    const admin = new AdminApi(await start([route]));
    await admin.create('native-log', { name: 'log' });
    await publish('native-log', 'log', admin);
    const running = await start([{ ...route, start: inAnHour() }]);
    await new AdminApi(running).create('native-queue', { name: 'out' });
    await poll(() => ready('out', running)).toBe(1);
  });
});
