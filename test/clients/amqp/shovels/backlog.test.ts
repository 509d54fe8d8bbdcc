import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../../src/base/clock.ts';
import { SHOVEL_KIND } from '../../../../src/connectors/amqp/model/shovels.ts';
import { RemoteSession } from '../../../../src/connectors/amqp/shovels/remote-session.ts';
import { SHOVEL_LIMITS } from '../../../../src/connectors/amqp/shovels/limits.ts';
import { Shovel } from '../../../../src/connectors/amqp/shovels/shovel.ts';
import { channelName } from '../../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../../src/journal/memory/index.ts';
import { startAmqpServer, type AmqpServer, type AmqpServerOptions } from '../amqp-server.ts';
import { call, get } from '../management-call.ts';

const HOUR_MS = 3_600_000;
const PATH = 'parameters/shovel/%2F/s';
/** The shovel waits until the queue is declared. */
const WAITING = {
  'src-uri': 'amqp://',
  'dest-uri': 'amqp://',
  'dest-queue': 'out',
  'dest-predeclared': true,
};
const EXPIRING = { 'src-exchange': 'amq.fanout', 'src-queue-args': { 'x-expires': 1000 } };

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000, interval: 10 });
const put = (server: AmqpServer, value: object) =>
  call(server, 'PUT', PATH, { value: { ...WAITING, ...value } });
const depthsOf = ({ broker }: AmqpServer, prefix = 'polymq-shovel-') =>
  broker.queues(`amqp.default.${prefix}`).map((queue) => broker.queueStats(queue)?.ready);
const bindingsOf = async (server: AmqpServer) =>
  ((await get(server, 'bindings')) as { source: string; routing_key: string }[]).flatMap((one) =>
    one.source === '' ? [] : `${one.source} ${one.routing_key}`,
  );

async function start(options: AmqpServerOptions = {}): Promise<AmqpServer> {
  const config = { managementEnable: true, managementPort: 0 };
  const server = await startAmqpServer({ alone: true, config, ...options });
  onTestFinished(() => server.stop());
  return server;
}

async function publish(server: AmqpServer, exchange: string, key: string): Promise<void> {
  const connection = await connect(server.url);
  const channel = await connection.createConfirmChannel();
  channel.publish(exchange, key, Buffer.from(key), { persistent: true });
  await channel.waitForConfirms();
  await connection.close();
}

async function openDestination(server: AmqpServer): Promise<void> {
  await call(server, 'PUT', 'queues/%2F/out', { durable: true });
  await call(server, 'DELETE', 'shovels/vhost/%2F/s/restart');
}

it("keeps a waiting shovel's backlog in this broker beyond the expiry of its queue", async () => {
  const clock = new ManualClock();
  const server = await start({ clock });
  await put(server, EXPIRING);
  await publish(server, 'amq.fanout', 'k');
  clock.advance(5000);
  await openDestination(server);
  await eventually(() => depthsOf(server, 'out')).toEqual([1]);
});

it('gives its queue in another broker no expiry', async () => {
  const [here, there] = [await start(), await start()];
  await put(here, { 'src-uri': there.url, 'src-exchange': 'amq.fanout' });
  await eventually(() => bindingsOf(there)).toHaveLength(1);
  expect(JSON.stringify(await get(there, 'queues'))).not.toContain('x-expires');
});

describe('a queue in another broker that an earlier release has given an expiry', () => {
  /** The queue has the messages `0` to `2`, and the shovel's definition no longer asks for its expiry. */
  async function upgraded() {
    const here = await start();
    const there = await start();
    const source = { 'src-uri': there.url, 'src-exchange': 'amq.fanout', 'src-prefetch-count': 1 };
    await put(here, { ...source, 'src-queue-args': { 'x-expires': 24 * HOUR_MS } });
    await eventually(() => bindingsOf(there)).toHaveLength(1);
    const [{ name }] = (await get(there, 'queues')) as [{ name: string }];
    for (const key of '01') await publish(there, 'amq.fanout', key);
    const checks = vi.spyOn(RemoteSession.prototype, 'hasUnwantedExpiry');
    onTestFinished(() => checks.mockRestore());
    await put(here, source);
    await eventually(() => checks.mock.settledResults).toContainEqual({ type: 'fulfilled', value: true });
    await publish(there, 'amq.fanout', '2');
    return { here, there, source, name };
  }

  async function expectMoved(here: AmqpServer, there: AmqpServer, bodies: string): Promise<void> {
    await eventually(() => depthsOf(here, 'out')).toEqual([3]);
    const moved = await here.broker.peek(channelName('amqp.default.out'), 10);
    expect(moved.map(({ message }) => Buffer.from(message.body).toString()).join('')).toBe(bodies);
    await eventually(async () => JSON.stringify(await get(there, 'queues'))).not.toContain('x-expires');
    expect(depthsOf(there)).toEqual([0]);
  }

  it('stays the queue that such a release would read while it has a backlog', async () => {
    const { here, there, name } = await upgraded();
    expect(here.broker.registry.list(SHOVEL_KIND)).toMatchObject([{ value: { copyQueue: name } }]);
    expect(depthsOf(there)).toEqual([3]);
  });

  it('is replaced, and its backlog is moved first, also after a change and a crash', async () => {
    const { here, there, source } = await upgraded();
    await put(here, { ...source, 'reconnect-delay': 2 });
    const image = here.journal.image();
    await here.stop();
    const after = await start({ journal: new MemoryJournal({ image }) });
    await openDestination(after);
    await expectMoved(after, there, '012');
  });

  it('stays while the connection of a failed host holds one of its messages', async () => {
    const { here, there, name } = await upgraded();
    const connection = await connect(there.url);
    const channel = await connection.createChannel();
    await channel.prefetch(1);
    await new Promise((resolve) => void channel.consume(name, resolve));
    await openDestination(here);
    await eventually(() => depthsOf(here, 'out')).toEqual([2]);
    const checks = vi.spyOn(RemoteSession.prototype, 'isDrained');
    onTestFinished(() => checks.mockRestore());
    await eventually(() => checks.mock.settledResults).toContainEqual({ type: 'fulfilled', value: false });
    await connection.close();
    await expectMoved(here, there, '120');
  });

  it('is deleted with the shovel, and so is the queue of an interrupted replacement', async () => {
    const { here, there, name } = await upgraded();
    await call(there, 'PUT', `queues/%2F/${name}-2`, { durable: true });
    await call(here, 'DELETE', PATH);
    await eventually(() => depthsOf(there)).toEqual([]);
  });
});

it('renews a queue that expires in another broker while it waits for its destination', async () => {
  const [clock, remoteClock] = [new ManualClock(), new ManualClock()];
  const [here, there] = [await start({ clock }), await start({ clock: remoteClock })];
  const binds = vi.spyOn(RemoteSession.prototype, 'bind');
  const checks = vi.spyOn(RemoteSession.prototype, 'countReady');
  onTestFinished(() => [binds, checks].forEach((spy) => spy.mockRestore()));
  await put(here, {
    'src-uri': `${there.url}?heartbeat=0`,
    'src-exchange': 'amq.fanout',
    'src-queue-args': { 'x-expires': 1.5 * HOUR_MS },
  });
  await eventually(() => binds.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  await publish(there, 'amq.fanout', 'k');
  for (const hours of [1, 2]) {
    remoteClock.advance(HOUR_MS);
    clock.advance(HOUR_MS);
    await eventually(() => checks.mock.settledResults[hours]).toEqual({ type: 'fulfilled', value: 1 });
  }
});

it.each(['local', 'remote'])('keeps its backlog when its %s exchange or key changes', async (place) => {
  const here = await start();
  const source = place === 'local' ? here : await start();
  const uri = place === 'local' ? 'amqp://' : source.url;
  for (const [exchange, key] of [
    ['amq.direct', 'a'],
    ['amq.direct', 'b'],
    ['amq.topic', 'b'],
    ['amq.direct', 'a'],
  ] as const) {
    await put(here, { 'src-uri': uri, 'src-exchange': exchange, 'src-exchange-key': key });
    await eventually(() => bindingsOf(source)).toEqual([`${exchange} ${key}`]);
    await publish(source, exchange, key);
  }
  await openDestination(here);
  await eventually(() => depthsOf(here, 'out')).toEqual([4]);
});

it.each([0, 1])(
  'leaves a backlog of %i behind only if it has one, when its source becomes a queue',
  async (depth) => {
    const clock = new ManualClock();
    const server = await start({ clock });
    await put(server, EXPIRING);
    if (depth > 0) await publish(server, 'amq.fanout', 'k');
    await put(server, { 'src-queue': 'in' });
    clock.advance(5000);
    await publish(server, 'amq.fanout', 'k');
    expect(depthsOf(server)).toEqual(depth > 0 ? [1] : []);
    expect(server.logged.join().includes('former source remains')).toBe(depth > 0);
  },
);

it("does not use up a held message's last delivery in a crash", async () => {
  const before = await start();
  const queue = { durable: true, arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } };
  await call(before, 'PUT', 'queues/%2F/in', queue);
  await publish(before, '', 'in');
  const value = {
    'src-uri': 'amqp://',
    'src-queue': 'in',
    'dest-uri': 'amqp://',
    'dest-exchange': 'amq.fanout',
  };
  await call(before, 'PUT', PATH, { value });
  await eventually(() => before.broker.queueStats(channelName('amqp.default.in'))?.inFlight).toBe(1);
  await call(before, 'PUT', 'queues/%2F/out', { durable: true });
  const after = await start({ journal: new MemoryJournal({ image: before.journal.image() }) });
  await call(after, 'POST', 'bindings/%2F/e/amq.fanout/q/out', {});
  await eventually(() => depthsOf(after, 'out')).toEqual([1]);
});

it("does not use up the last delivery of another broker's messages when it stops", async () => {
  const here = await start();
  const there = await start();
  const queue = { durable: true, arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } };
  await call(there, 'PUT', 'queues/%2F/in', queue);
  await put(here, { 'src-uri': there.url, 'src-queue': 'in', 'dest-predeclared': false });
  await eventually(() => get(here, 'shovels')).toMatchObject([{ state: 'running' }]);
  vi.spyOn(SHOVEL_LIMITS as { stopStepMs: number }, 'stopStepMs', 'get').mockReturnValue(HOUR_MS);
  const stops = vi.spyOn(Shovel.prototype, 'stop');
  // The stop waits for the first message's confirm, and the second one comes meanwhile.
  here.faults.holdCommits = true;
  await publish(there, '', 'in');
  await eventually(() => here.broker.stats().messages).toBe(1);
  const restarted = call(here, 'DELETE', 'shovels/vhost/%2F/s/restart');
  await eventually(() => stops).toHaveBeenCalled();
  await publish(there, '', 'in');
  here.faults.holdCommits = false;
  here.journal.commit();
  await restarted;
  await eventually(() => depthsOf(here, 'out')).toEqual([2]);
});
