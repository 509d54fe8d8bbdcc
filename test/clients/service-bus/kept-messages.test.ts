import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { metricsOf, useServer } from '../../support/broker/server.ts';
import { Namespace } from './namespace.ts';
import { text, WirePeer } from './wire-peer.ts';

const warnings: string[] = [];
const log: Log = { ...silentLog, warn: (message) => void warnings.push(message), child: () => log };
const server = useServer({
  connectors: ['service-bus'],
  alone: true,
  log,
  config: { testApi: { enable: true } },
});
const namespace = new Namespace(server);
const IDLE = { autoDeleteOnIdle: 'PT5M' };
const channelOf = (path: string) => channelName(`servicebus.${path.toLowerCase()}`);
const depthOf = (path: string) => server().broker.queueStats(channelOf(path))?.ready;

it('does not delete an entity that forwards, or its topic, as idle', async () => {
  const target = await namespace.create('queue');
  const topic = await namespace.create('topic', IDLE);
  await namespace.create('subscription', { ...IDLE, topic, forwardTo: target });
  const source = await namespace.create('queue', { ...IDLE, forwardTo: topic });
  for (let i = 0; i < 3; i++) await namespace.advance(240_000);
  await namespace.client().createSender(source).sendMessages({ body: 'x' });
  await expect.poll(() => depthOf(target)).toBe(1);
});

it('counts no drop when a forwarding target is full', async () => {
  const target = await namespace.create('queue');
  const source = await namespace.create('queue', { forwardTo: target });
  await server().broker.change([
    { do: 'update-queue', channel: channelOf(target), settings: { maxLengthBytes: 1 } },
  ]);
  await namespace.client().createSender(source).sendMessages({ body: 'too much' });
  await expect.poll(() => depthOf(`${source}/$Transfer/$DeadLetterQueue`)).toBe(1);
  expect(await metricsOf(server())).toMatch(/reason="queue-full"\S* 0/);
});

it.each([
  [true, 'partitionKey', 2],
  [true, 'sessionId', 2],
  [false, 'partitionKey', 1],
])('detects duplicates (partitioned: %s) with another %s', async (enablePartitioning, field, kept) => {
  const name = await namespace.create('queue', { enablePartitioning, requiresDuplicateDetection: true });
  const sender = namespace.client().createSender(name);
  for (const key of ['a', 'b', 'a']) await sender.sendMessages({ messageId: '1', body: key, [field]: key });
  expect(depthOf(name)).toBe(kept);
});

it('serves a connection with two links to $cbs', async () => {
  const peer = await WirePeer.connect(namespace.port);
  await peer.sender('$cbs');
  expect(await peer.putToken(await namespace.create('queue'), 'any')).toBeLessThan(300);
});

it('refuses a send over HTTP', async () => {
  const name = await namespace.create('queue');
  const answer = await fetch(`http://127.0.0.1:${namespace.port}/${name}/messages`, {
    method: 'POST',
    body: 'x',
  });
  expect([answer.ok, depthOf(name)]).toEqual([false, 0]);
});

it("compares and shows .NET's decimals", async () => {
  const topic = await namespace.create('topic');
  const name = await namespace.create('subscription', {
    topic,
    rules: [{ name: 'r', sqlFilter: 'total > 100', action: 'SET twice = total * 2' }],
  });
  const peer = await WirePeer.connect(namespace.port);
  const total = {
    type: 'decimal128',
    value: Buffer.from('0c3c00000000000000000000000c0b61', 'hex'),
  } as const;
  await peer.send(await peer.sender(topic), text('x', { applicationProperties: { total } }));
  const [copy] = await server().broker.peek(channelOf(`${topic}/subscriptions/${name}`), 1);
  expect(Object.fromEntries(copy!.message.tags)).toMatchObject({ total: '7893.45', twice: '15786.9' });
});

it("warns when rhea may have merged settlements, which the manual's advice prevents", async () => {
  const name = await namespace.create('queue');
  const client = namespace.client();
  await client.createSender(name).sendMessages([1, 2, 3, 4].map((body) => ({ body })));
  const receiver = client.createReceiver(name);
  const [a, b, c, d] = await receiver.receiveMessages(4);
  await Promise.all([
    receiver.completeMessage(a!),
    setImmediate().then(() => receiver.deadLetterMessage(b!)),
  ]);
  expect([depthOf(`${name}/$deadletterqueue`), warnings]).toEqual([1, []]);
  await Promise.all([receiver.completeMessage(c!), receiver.deadLetterMessage(d!)]);
  expect(warnings).toEqual([expect.stringContaining('rhea')]);
});

it('counts what a topic drops', async () => {
  const topic = await namespace.create('topic');
  const sender = namespace.client().createSender(topic);
  await sender.sendMessages({ body: 'x' });
  await namespace.create('subscription', { topic, status: 'Disabled' });
  await namespace.create('subscription', {
    topic,
    deadLetteringOnFilterEvaluationExceptions: false,
    rules: [{ name: 'r', sqlFilter: '1 / n = 1' }],
  });
  await sender.sendMessages({ body: 'x', applicationProperties: { n: 0 } });
  const metrics = await metricsOf(server());
  for (const reason of ['unrouted', 'inactive-subscriber', 'undeliverable'])
    expect(metrics).toMatch(new RegExp(`^polymq_messages_dropped_total{.*"${reason}".*} 1$`, 'm'));
});
