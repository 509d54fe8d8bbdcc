import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { metricsOf, startServer, type ServerOptions } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

async function start(options: ServerOptions = {}) {
  const running: RunningBroker = await startServer({ connectors: ['mqtt'], alone: true, ...options });
  onTestFinished(() => running.stop(0));
  const api = new AdminApi(running);
  return {
    running,
    api,
    open: RawMqtt.open.bind(RawMqtt, running.address('mqtt').port),
    advance: (seconds: number) => api.call('POST', 'test/clock', { advanceMs: seconds * 1000 }),
  };
}

const TESTED = { testApi: { enable: true }, trace: { enable: true } };

describe('a store that was copied while clients were connected', () => {
  it('has the sessions, the retained messages, the wills and both sides of QoS 2', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const before = await start({ folder: join(folder.path, 'first') });
    const will = { topic: 'gone', payload: Buffer.from('will'), qos: 1, retain: true } as const;
    const [reader, writer] = [
      await before.open(persistent('reader')),
      await before.open({ ...persistent('writer'), will }),
    ];
    await reader.subscribe('data', { qos: 2 });
    await (await before.open()).subscribe('$share/g/data');
    for (const payload of ['released', 'sent']) await writer.publish('data', payload, { qos: 2 });
    writer.send(writer.publishOf('data', 'half', { qos: 2, messageId: 7 }));
    await writer.expect({ cmd: 'pubrec' });
    for (const messageId of [1, 2, 3]) await reader.expect({ messageId });
    reader.send({ cmd: 'pubrec', messageId: 1 });
    await reader.expect({ cmd: 'pubrel' });
    for (const payload of ['x', '']) await writer.publish('deleted', payload, { retain: true });
    await writer.publish('kept', 'value', { retain: true });
    cpSync(join(folder.path, 'first'), join(folder.path, 'copy'), {
      recursive: true,
      filter: (path) => !/\/lock-[^/]*$|\.socket$/.test(path),
    });

    const after = await start({ folder: join(folder.path, 'copy') });
    await (
      await after.open(persistent('writer'))
    ).publish('data', 'half', { qos: 2, messageId: 7, dup: true });
    const resumed = await after.open(persistent('reader'));
    await resumed.expect({ cmd: 'pubrel', messageId: 1 });
    await resumed.expect({ payload: 'sent', messageId: 2, dup: true });
    await resumed.expect({ payload: 'half', messageId: 3, dup: true });
    expect(await resumed.rest()).toEqual([]);
    const late = await after.open();
    await late.subscribe('#', { qos: 0 });
    expect(await late.rest()).toMatchObject([{ topic: 'gone' }, { topic: 'kept' }]);
    expect(await after.api.names('kind=mqtt-shared-subscription')).toEqual([]);
  });
});

describe('a broker that was frozen', () => {
  it.each([3000, 60_000])(
    'reads the pings that waited for %i ms, and closes only the silent client',
    async (ms) => {
      const clock = new ManualClock();
      const { open } = await start({ clock });
      const pinging = await open({ keepalive: 2 });
      const silent = await open({ keepalive: 2 });
      pinging.send({ cmd: 'pingreq' });
      clock.freeze(ms);
      await pinging.expect({ cmd: 'pingresp' });
      clock.advance(1000);
      await silent.expect({ cmd: 'disconnect', reasonCode: 0x8d });
      expect(await pinging.rest()).toEqual([]);
    },
  );
});

describe('with the test API', () => {
  it('moves message expiry, will delays and session expiry with the clock, but not keep-alive', async () => {
    const { open, advance, api } = await start({ config: TESTED });
    const [watcher, publisher] = [await open({ keepalive: 60 }), await open()];
    await watcher.subscribe('gone');
    const will = {
      topic: 'gone',
      payload: Buffer.from('will'),
      qos: 1,
      properties: { willDelayInterval: 1000 },
    } as const;
    const away = await open({ ...persistent('away'), will });
    await away.subscribe('data', { qos: 2 });
    await away.drop();
    for (const qos of [1, 2] as const)
      await publisher.publish('data', 'short', {
        qos,
        retain: true,
        properties: { messageExpiryInterval: 300 },
      });
    await publisher.publish('data', 'long', { properties: { messageExpiryInterval: 2000 } });
    await advance(500);
    const back = await open({ ...persistent('away'), will });
    expect((await back.receive({ payload: 'long' })).properties?.messageExpiryInterval).toBeLessThanOrEqual(
      1500,
    );
    expect(await api.names('kind=mqtt-retained')).toEqual([]);
    await back.drop();
    await advance(700);
    expect(await watcher.rest()).toEqual([]);
    await advance(300);
    await watcher.receive({ payload: 'will' });
    await advance(3600);
    expect((await open(persistent('away'))).connack).toMatchObject({ sessionPresent: false });
  });

  it('keeps sessions and messages while expiry is suspended', async () => {
    const clock = new ManualClock();
    const { open, api } = await start({ clock });
    const away = await open(persistent('away'));
    await away.subscribe('data', { qos: 2 });
    await away.drop();
    await (
      await open()
    ).publish('data', 'kept', { qos: 2, retain: true, properties: { messageExpiryInterval: 300 } });
    Object.assign(clock, { expirySuspendedAt: clock.now() });
    clock.advance(7_200_000);
    expect(await api.names('kind=mqtt-retained')).toEqual(['data']);
    await (await open(persistent('away'))).receive({ payload: 'kept' });
  });

  it('keeps the subscriptions of connected clients in a reset, and restores what is declared', async () => {
    const mqtt = {
      retained: [{ name: 'config', payload: 'on' }],
      sessions: [{ name: 'declared', subscriptions: [{ filter: 'data' }] }],
    };
    const { open, api } = await start({ config: { ...TESTED, connectors: { mqtt } } });
    const [own, member, publisher] = [await open(), await open(), await open()];
    await own.subscribe('data');
    await member.subscribe('$share/g/data');
    await (await open(persistent('away'))).disconnect();
    await publisher.publish('data', 'before', { retain: true });
    for (const client of [own, member]) await client.expect({ payload: 'before' });
    await api.call('POST', 'test/reset', {});
    await publisher.publish('data', 'after');
    for (const client of [own, member, await open(persistent('declared'))])
      await client.receive({ payload: 'after' });
    expect(await api.names('kind=mqtt-retained')).toEqual(['config']);
    expect((await open(persistent('away'))).connack).toMatchObject({ sessionPresent: false });
  });

  it('publishes through the admin API, and lets a wait see a QoS 0 delivery', async () => {
    const { open, api } = await start({ config: TESTED });
    const subscriber = await open({ clientId: 'screen' });
    await subscriber.subscribe('a b/+', { qos: 0 });
    const path = `resources/mqtt-topic/${encodeURIComponent('a b/c')}/publish`;
    await api.call('POST', path, {
      body: 'hello',
      attributes: { colour: 'red' },
      properties: { retain: 'true' },
    });
    await subscriber.receive({
      topic: 'a b/c',
      payload: 'hello',
      properties: { userProperties: { colour: 'red' } },
    });
    await api.call('POST', 'test/wait', {
      channel: 'mqtt.~session.screen',
      event: 'delivered',
      attributes: { colour: 'red' },
    });
    await api.call('POST', 'test/wait', { channel: 'mqtt.a%20b/c', text: 'hello' });
    await api.call('POST', 'test/idle', { timeoutMs: 10_000 });
    expect(await api.names('kind=mqtt-topic&sort=name')).toEqual(['a b/+', 'a b/c']);
    await expect(api.call('POST', 'resources/mqtt-topic/%23/publish', { body: 'x' })).rejects.toThrow(
      /wildcard/,
    );
  });
});

describe('limits', () => {
  it('drop for a slow or absent subscriber alone, and refuse what would grow without end', async () => {
    const mqtt = {
      maxQueuedMessages: 2,
      maxBufferedBytes: 1024,
      maxRetainedMessages: 1,
      maxSubscriptions: 1,
      maxSessions: 4,
    };
    const { open, running } = await start({ config: { connectors: { mqtt } } });
    const [away, slow, quick, publisher] = [
      await open(persistent('away')),
      await open(),
      await open(),
      await open(),
    ];
    for (const client of [away, slow, quick])
      await client.subscribe('data', { qos: client === slow ? 0 : 1 });
    await away.disconnect();
    slow.socket.pause();
    const count = 40;
    for (let i = 0; i < count; i++) {
      await publisher.publish('data', Buffer.alloc(1_000_000, 'x'), {
        properties: { contentType: String(i) },
      });
      await quick.receive({ properties: { contentType: String(i) } });
    }
    slow.socket.resume();
    expect((await slow.rest()).length).toBeLessThan(count);
    const back = await open(persistent('away'));
    for (const contentType of ['0', '1']) await back.receive({ properties: { contentType } });
    expect(await back.rest()).toEqual([]);
    // The alert PolymqMessagesDropped watches this reason.
    expect(await metricsOf(running)).toMatch(/messages_dropped_total\{reason="queue-full"\S* [1-9]/);
    expect(await quick.subscribe('more')).toBe(0x97);
    expect(await publisher.subscribe(`${'+/'.repeat(200)}+`)).toBe(0x8f);
    await publisher.publish('one', 'x', { retain: true });
    expect(await publisher.publish('two', 'x', { retain: true })).toBe(0x97);
    expect((await open()).connack).toMatchObject({ reasonCode: 0x97 });
  });

  it('remove replaced retained messages from the store', async () => {
    const { open, running } = await start();
    const client = await open();
    client.send(
      ...Array.from({ length: 3000 }, (_, i) =>
        client.publishOf('value', String(i), { qos: 0, retain: true }),
      ),
    );
    await client.subscribe('value');
    await client.receive({ payload: '2999' });
    await expect
      .poll(() => running.broker.queueStats(channelName('mqtt.~state'))?.ready)
      .toBeLessThanOrEqual(512);
  });
});

describe('access', () => {
  it('checks passwords, filters, each topic that a filter matches, wills, and who owns a session', async () => {
    const rule = (ClientID: string, Channel: string) => ({
      ClientID,
      Channel,
      Queues: true,
      Read: true,
      Write: true,
    });
    const policyData = JSON.stringify([rule('admin', '.*'), rule('ann', 'mqtt\\.(ann/.*|#)')]);
    const users = ['admin', 'ann'].map((name) => ({ name, password: `${name}'s` }));
    const { open } = await start({
      config: { authorization: { enable: true, policyData }, connectors: { mqtt: { users } } },
    });
    const as = (username: string, password = `${username}'s`) => ({
      username,
      password: Buffer.from(password),
    });
    for (const login of [{}, as('ann', 'wrong'), as('nobody'), { username: 'ann' }])
      expect((await open(login)).connack).toMatchObject({ reasonCode: 0x86 });
    const [admin, ann] = [await open({ ...as('admin'), ...persistent('own') }), await open(as('ann'))];
    for (const options of [{ clientId: 'own' }, { will: { topic: 'secret', payload: Buffer.from('x') } }])
      expect((await open({ ...as('ann'), ...options })).connack).toMatchObject({ reasonCode: 0x87 });
    await admin.publish('secret', 'retained', { retain: true });
    expect([
      await ann.subscribe('secret'),
      await ann.subscribe('$share/g/secret'),
      await ann.subscribe('#'),
    ]).toEqual([0x87, 0x87, 1]);
    expect(await ann.publish('secret', 'x')).toBe(0x87);
    for (const qos of [0, 1] as const) await admin.publish('secret', 'live', { qos });
    await admin.publish('ann/1', 'mine');
    await ann.receive({ payload: 'mine' });
  });
});

describe("KubeMQ's mapping", () => {
  it('keeps a will until the store has room for it', async () => {
    const [journal, log] = [new MemoryJournal(), warningLog()];
    const config = { connectors: { mqtt: { mapping: 'kubemq' as const } } };
    const { open, running } = await start({ journal, log, config });
    const client = await open({ will: { topic: 'queues/wills', payload: Buffer.from('gone'), qos: 1 } });
    journal.faults.lowSpace = true;
    await client.drop();
    await expect.poll(() => log.lines.join()).toContain('Failed to publish an MQTT will');
    journal.faults.lowSpace = false;
    await expect.poll(() => running.broker.queueStats(channelName('wills'))?.ready).toBe(1);
  });

  it('connects topics with queues, logs, events and queries', async () => {
    const { open, running } = await start({ config: { connectors: { mqtt: { mapping: 'kubemq' } } } });
    const [client, publisher] = [await open({ clientId: 'me' }), await open()];
    const refused = ['queues/a/b', 'store/+', 'events/a//b', '$reply/other/#', 'commands/x'];
    const codes: unknown[] = [];
    for (const filter of refused) codes.push(await client.subscribe(filter));
    expect(codes).toEqual([0x83, 0xa2, 0x8f, 0x87, 0x83]);
    expect(await publisher.publish('queues//b', 'x')).toBe(0x90);
    await publisher.publish('queues/a/b', 'job', { properties: { userProperties: { colour: 'red' } } });
    expect((await running.broker.peek(channelName('a.b'), 1))[0]?.message.tags.get('colour')).toBe('red');
    await client.subscribe('$share/g/queues/a/b');
    await client.receive({ topic: 'queues/a/b', payload: 'job', qos: 1 });
    for (const filter of ['events/x/#', 'store/s', '$reply/me/#']) await client.subscribe(filter);
    await publisher.publish('x/y', 'event');
    await client.receive({ topic: 'events/x/y', payload: 'event' });
    await publisher.publish('store/s', 'stored');
    await client.receive({ topic: 'store/s', payload: 'stored' });
    const { live } = running.broker;
    const reply = {
      clientId: '',
      metadata: '',
      tags: new Map(),
      executed: true,
      error: '',
      stamp: 0n,
      trace: Buffer.alloc(0),
      isCached: false,
    };
    live.serve({
      kind: 'queries',
      channel: channelName('q'),
      group: '',
      sink: { open: true, take: ({ replyTo, body }) => live.reply(replyTo, { ...reply, body }) },
    });
    const correlationData = Buffer.from('7');
    client.send(
      client.publishOf('queries/q', 'echo', {
        qos: 0,
        properties: { responseTopic: '$reply/me/1', correlationData },
      }),
    );
    await client.receive({ topic: '$reply/me/1', payload: 'echo', properties: { correlationData } });
    expect(running.broker.queueStats(channelName('a.b'))).toMatchObject({ ready: 0, inFlight: 0 });
  });
});

describe('the names of topics in the admin API', () => {
  it('suggests a topic in place of a native channel only if the topic has had a message', async () => {
    const { api, open } = await start({ connectors: ['mqtt', 'native'] });
    await api.create('native-queue', { name: 'jobs' });
    expect(await api.call('GET', 'channels/jobs')).not.toHaveProperty('warnings');
    await (await open()).publish('jobs', 'x');
    expect(await api.call('GET', 'channels/jobs')).toMatchObject({
      warnings: [expect.stringContaining("Did you mean 'mqtt.jobs'")],
    });
  });

  it('refuses a route with an end that can never work', async () => {
    const { api } = await start({ connectors: ['mqtt', 'native'] });
    const route = (from: string, to: string) => api.create('route', { from, to });
    await expect(route('in', 'mqtt.a/#')).rejects.toThrow(/^400 .*contains a wildcard/);
    await expect(route('in', 'mqtt.a+')).rejects.toThrow(/^400 .*contains a wildcard/);
    await expect(route('mqtt.a/#/b', 'out')).rejects.toThrow(/^400 .*not the last level/);
    await route('mqtt.a/#', 'mqtt.b');
    await api.create('native-queue', { name: 'mqtt.c+' });
    await route('mqtt.c+', 'out');
  });
});
