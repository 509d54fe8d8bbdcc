import { once } from 'node:events';
import { connect as connectTcp, createServer, type AddressInfo, type Socket } from 'node:net';
import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { SystemClock } from '../../../../src/base/clock.ts';
import { RemoteSession } from '../../../../src/connectors/amqp/shovels/remote-session.ts';
import { UNROUTABLE } from '../../../../src/connectors/amqp/shovels/session.ts';
import { parseUri } from '../../../../src/connectors/amqp/shovels/uri.ts';
import { encodeProperties } from '../../../../src/connectors/amqp/wire/properties.ts';
import { channelName } from '../../../../src/core/channel-name.ts';
import { table } from '../../../support/protocol-helpers/amqp-frames.ts';
import { startAmqpServer, type AmqpServer } from '../amqp-server.ts';
import { call, get } from '../management-call.ts';

let server: AmqpServer;
let connection: ChannelModel;
let channel: ConfirmChannel;

beforeAll(async () => {
  server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  connection = await connect(server.url);
  channel = await connection.createConfirmChannel();
});
afterAll(async () => {
  await connection.close();
  await server.stop();
});

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000, interval: 10 });
const statsOf = (queue: string) => server.broker.queueStats(channelName(`amqp.default.${queue}`));
const statusOf = async (name: string) =>
  ((await get(server, 'shovels')) as { name: string }[]).find((one) => one.name === name);

async function put(name: string, value: object): Promise<void> {
  const path = `parameters/shovel/%2F/${name}`;
  await call(server, 'PUT', path, {
    value: { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'reconnect-delay': 0.01, ...value },
  });
  onTestFinished(async () => {
    await call(server, 'DELETE', path);
  });
}

/** The same broker under another address. `platform` has six letters, and replaces the name by which it introduces itself. */
async function proxy(platform = 'Polymq') {
  const sockets: Socket[] = [];
  const state = {
    isUp: true,
    uri: '',
    queueChecks: 0,
    cut: () => sockets.splice(0).forEach((one) => one.destroy()),
  };
  const listener = createServer((client) => {
    if (!state.isUp) return void client.destroy();
    const broker = connectTcp(server.port, '127.0.0.1');
    for (const one of [client, broker]) sockets.push(one.setNoDelay().on('error', () => undefined));
    client.pipe(broker).on('data', (bytes: Buffer) => {
      // channel.close-ok, which ends a shovel's check of its queue.
      if (bytes.includes(Buffer.of(0, 20, 0, 41))) state.queueChecks++;
      client.write(bytes.toString('latin1').replace('Polymq', platform), 'latin1');
    });
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  onTestFinished(() => void listener.close());
  state.uri = `amqp://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  return state;
}

it.each(['down', 'unbound'])(
  "does not use up the source's delivery limit while the destination is %s",
  async (name) => {
    const [from, to] = [await proxy('Erlang'), await proxy()];
    await channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 2 } });
    await put(name, {
      'src-uri': from.uri,
      'src-queue': name,
      'dest-uri': to.uri,
      'dest-exchange': 'amq.direct',
    });
    await eventually(() => statusOf(name)).toMatchObject({ state: 'running' });
    if (name === 'down') {
      to.isUp = false;
      to.cut();
      await eventually(() => statusOf(name)).toMatchObject({ state: 'terminated' });
    }
    for (const body of 'abc') channel.sendToQueue(name, Buffer.from(body));
    await eventually(() => statsOf(name)?.inFlight).toBe(3);
    await eventually(() => statusOf(name)).toMatchObject({ reason: expect.any(String) });
    for (let cuts = 1; cuts <= 4; cuts++) {
      from.cut();
      await eventually(() => from.queueChecks).toBeGreaterThan(cuts);
      await statusOf(name);
    }
    expect(statsOf(name)).toMatchObject({ ready: 3, delivered: 3 });
    await channel.assertQueue(`${name}-target`);
    await channel.bindQueue(`${name}-target`, 'amq.direct', name);
    to.isUp = true;
    await eventually(() => statusOf(name)).toMatchObject({ forwarded: 3, pending: 0 });
    // The message that showed when the destination worked again arrives twice.
    expect(statsOf(`${name}-target`)?.ready).toBe(name === 'down' ? 3 : 4);
  },
);

it.each(['local', 'remote'])('takes nothing from a %s source during an outage', async (name) => {
  const to = await proxy();
  await channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } });
  await put(name, {
    'src-uri': name === 'local' ? 'amqp://' : (await proxy()).uri,
    'src-queue': name,
    'dest-uri': to.uri,
    'dest-queue': `${name}-target`,
  });
  for (const forwarded of [1, 2]) {
    await eventually(() => statusOf(name)).toMatchObject({ state: 'running' });
    to.isUp = false;
    to.cut();
    await eventually(() => statusOf(name)).toMatchObject({ state: 'terminated' });
    channel.sendToQueue(name, Buffer.from('x'));
    await channel.waitForConfirms();
    // The consumer stays, so that the queue is not deleted as unused.
    expect(await channel.checkQueue(name)).toMatchObject({ messageCount: 1, consumerCount: 1 });
    to.isUp = true;
    await eventually(() => statusOf(name)).toMatchObject({ forwarded });
  }
});

const CIRCLING = { reason: expect.stringContaining('circle') };

it.each([
  ['itself', { 'dest-queue': 'itself' }],
  ['original-route', {}],
  ['binding', { 'dest-exchange': 'amq.topic' }],
])('moves nothing back to its source: %s', async (name, destination) => {
  await channel.assertQueue(name);
  await channel.bindQueue(name, 'amq.topic', name);
  channel.sendToQueue(name, Buffer.from('x'));
  await channel.waitForConfirms();
  await put(name, { 'src-queue': name, ...destination });
  await eventually(() => statusOf(name)).toMatchObject(CIRCLING);
  expect(statsOf(name)?.sent).toBe(1);
});

it('does not close a circle of shovels, unless it ends by itself', async () => {
  await put('forth', { 'src-queue': 'a', 'dest-queue': 'b' });
  await eventually(() => statusOf('forth')).toMatchObject({ state: 'running' });
  await put('back', { 'src-queue': 'b', 'dest-queue': 'a' });
  channel.sendToQueue('a', Buffer.from('x'));
  await eventually(() => statusOf('back')).toMatchObject(CIRCLING);
  await put('back', { 'src-queue': 'b', 'dest-queue': 'a', 'src-delete-after': 1 });
  await eventually(() => statusOf('forth')).toMatchObject({ forwarded: 2 });
});

it.each([
  ['Erlang', 'x-delayed-message', 1000, undefined],
  ['Erlang', 'x-delayed-message', 0, UNROUTABLE],
  ['Erlang', 'topic', 1000, UNROUTABLE],
  ['Erlang', 'direct', 1000, UNROUTABLE],
  ['Polymq', 'x-delayed-message', 1000, UNROUTABLE],
])(
  'judges a return from %s by the exchange type %s and the delay %i',
  async (platform, type, delay, expected) => {
    await channel.assertExchange(type, type, { arguments: { 'x-delayed-type': 'direct' } });
    const login = {
      remote: parseUri((await proxy(platform)).uri).remote!,
      vhost: '/',
      name: 'test',
      allowed: 'loopback',
    };
    const session = await RemoteSession.open(login, new SystemClock(), new AbortController().signal);
    const message = {
      exchange: type,
      routingKey: 'k',
      body: Buffer.from('x'),
      properties: encodeProperties({ headers: table({ 'x-delay': delay }) }),
    };
    expect(await new Promise((resolve) => session.publish(message, resolve))).toBe(expected);
    await session.close();
  },
);
