import { connect, type ConsumeMessage, type Options } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { transactional, type AmqpClient } from '../../support/cluster/amqp-nodes.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const ORDERED = { 'x-group-mode': 'ordered', 'x-group-header': 'customer' };
const QUORUM = { 'x-queue-type': 'quorum' };
const DEAD_LETTERS = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' };
const CHANNEL = channelName('amqp.default.jobs');

/** The queue `jobs`, in which the message `a1` belongs to the customer `a`, and `1` to none. */
async function start(table: object | undefined, options: ServerOptions & { amqp?: object } = {}) {
  const { amqp, ...rest } = options;
  const server = await startServer({
    connectors: ['amqp'],
    ...rest,
    config: {
      ...options.config,
      connectors: { amqp: { managementEnable: true, managementPort: 0, ...amqp }, stomp: { enable: true } },
    },
  });
  const connection = (await connect(urlOf(server, 'amqp').replace('http', 'amqp'))).on(
    'error',
    () => undefined,
  );
  onTestFinished(async () => {
    await connection.close().catch(() => undefined);
    await server.stop(0);
  });
  const open = async () => (await connection.createConfirmChannel()).on('error', () => undefined);
  const channel = await open();
  await channel.assertQueue('dead');
  if (table !== undefined) await channel.assertQueue('jobs', { arguments: table });
  const held = new Map<string, ConsumeMessage>();
  const arrived: string[] = [];
  const send = async (texts: string, more: Options.Publish = {}) => {
    for (const text of texts.split(' ')) {
      const customer = /^\D+/.exec(text)?.[0];
      const headers = customer === undefined ? {} : { customer };
      channel.sendToQueue('jobs', Buffer.from(text), { persistent: true, messageId: text, headers, ...more });
    }
    await channel.waitForConfirms();
  };
  let marks = 0;
  return {
    server,
    connection,
    channel,
    open,
    held,
    send,
    consume: () =>
      channel.consume('jobs', (message) => {
        held.set(message!.content.toString(), message!);
        arrived.push(message!.content.toString());
      }),
    /** Waits for these deliveries, and for a later message without a group, to show that no others come. */
    expectNext: async (texts: string) => {
      const expected = texts.split(' ').filter(Boolean);
      await expect.poll(() => arrived.length).toBeGreaterThanOrEqual(expected.length);
      const mark = String(1000 + marks++);
      await send(mark);
      await expect.poll(() => arrived).toContain(mark);
      channel.ack(held.get(mark)!);
      await channel.checkQueue('jobs');
      expect(arrived.splice(0).sort()).toEqual([...expected, mark].sort());
    },
    getAll: async (queue: string) => {
      const texts: string[] = [];
      for (let got; (got = await channel.get(queue, { noAck: true }));) texts.push(got.content.toString());
      return texts;
    },
    policy: (definition?: object) =>
      fetch(`${urlOf(server, 'amqp-management')}/api/policies/%2F/groups`, {
        method: definition === undefined ? 'DELETE' : 'PUT',
        headers: { authorization: `Basic ${btoa('guest:guest')}` },
        ...(definition && { body: JSON.stringify({ pattern: '^jobs$', definition }) }),
      }),
  };
}

describe.each([
  ['a classic queue', {}, {}],
  ['a quorum queue', QUORUM, {}],
  ['a quorum queue of RabbitMQ 4.3', QUORUM, { rabbitmqVersion: '4.3' }],
])('%s with ordered groups', (_, type, amqp) => {
  it('gives one message of each group to its consumers, and a requeued one again', async () => {
    const { channel, held, send, consume, expectNext } = await start({ ...ORDERED, ...type }, { amqp });
    await Promise.all([consume(), consume()]);
    await send('a1 a2 b1 1 2');
    await send('a3 b2', { priority: 9 });
    await expectNext('a1 b1 1 2');
    channel.nack(held.get('a1')!);
    await expectNext('a1');
    channel.ack(held.get('a1')!);
    await expectNext('a2');
    channel.reject(held.get('a2')!, false);
    channel.ack(held.get('b1')!);
    await expectNext('a3 b2');
  });

  it('expires a message that waits for its group', async () => {
    const clock = new ManualClock();
    const rig = await start({ ...ORDERED, ...type, ...DEAD_LETTERS }, { amqp, clock, alone: true });
    await rig.consume();
    await rig.send('a1');
    await rig.send('a2', { expiration: 1000 });
    await rig.send('a3');
    await rig.expectNext('a1');
    clock.advance(1000);
    await expect.poll(() => rig.getAll('dead')).toEqual(['a2']);
    rig.channel.ack(rig.held.get('a1')!);
    await rig.expectNext('a3');
  });

  it('counts the waiting messages of all groups against its length limit', async () => {
    const rig = await start({ ...ORDERED, ...type, ...DEAD_LETTERS, 'x-max-length': 3 }, { amqp });
    await rig.consume();
    await rig.send('a1 b1');
    await rig.expectNext('a1 b1');
    for (const text of ['b2', 'a2', 'b3', 'a3', 'a4']) await rig.send(text);
    await expect.poll(async () => (await rig.channel.checkQueue('dead')).messageCount).toBe(2);
    expect(await rig.getAll('dead')).toEqual(['b2', 'a2']);
  });
});

it('groups by the routing key by default', async () => {
  const { channel } = await start({ 'x-group-mode': 'ordered' });
  await channel.bindQueue('jobs', 'amq.topic', '#');
  for (const text of ['a1', 'a2', 'b1']) channel.publish('amq.topic', `orders.${text[0]}`, Buffer.from(text));
  await channel.waitForConfirms();
  const got = [await channel.get('jobs'), await channel.get('jobs'), await channel.get('jobs')];
  expect(got.map((one) => one && one.content.toString())).toEqual(['a1', 'b1', false]);
});

it('compares keys as text, and long keys in full', async () => {
  const { send, consume, expectNext } = await start(ORDERED);
  const long = 'k'.repeat(1000);
  const keys = [7, '7', Buffer.from('7'), `${long}1`, `${long}1`, `${long}2`, null, null];
  for (const [i, customer] of keys.entries()) await send(`m${i}`, { headers: { customer } });
  await consume();
  await expectNext('m0 m3 m5 m6 m7');
});

it('refuses publishes at its limit although a consumer has credit', async () => {
  const { send, consume, expectNext, channel } = await start({
    ...ORDERED,
    'x-max-length': 2,
    'x-overflow': 'reject-publish',
  });
  await consume();
  await send('a1');
  await expectNext('a1');
  await expect(send('a2 a3 a4 a5')).rejects.toThrow('nacked');
  expect(await channel.checkQueue('jobs')).toMatchObject({ messageCount: 2 });
});

it('waits for a delayed retry, and goes on after the delivery limit', async () => {
  const clock = new ManualClock();
  const retries = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 1000, 'x-delivery-limit': 1 };
  const rig = await start({ ...ORDERED, ...QUORUM, ...DEAD_LETTERS, ...retries }, { clock, alone: true });
  await rig.consume();
  await rig.send('a1 a2');
  await rig.expectNext('a1');
  rig.channel.reject(rig.held.get('a1')!);
  await rig.expectNext('');
  clock.advance(1000);
  await rig.expectNext('a1');
  rig.channel.reject(rig.held.get('a1')!);
  await rig.expectNext('a2');
  expect(await rig.getAll('dead')).toEqual(['a1']);
});

it('frees a group when its acknowledgement is committed, and keeps its order when a channel closes', async () => {
  const { connection, send, consume, expectNext } = await start(ORDERED);
  await send('a1 a2 b1 b2');
  const { channel: worker, commit } = await transactional({ connection } as AmqpClient);
  const [a1] = [await worker.get('jobs'), await worker.get('jobs')];
  worker.ack(a1 as ConsumeMessage);
  await consume();
  await expectNext('');
  await commit();
  await expectNext('a2');
  await worker.close();
  await expectNext('b1');
});

it('keeps the order of messages that were held when the policy came, whichever returns first', async () => {
  const { send, open, policy, getAll } = await start(
    { ...QUORUM, 'x-delivery-limit': 20 },
    { amqp: { rabbitmqVersion: '4.3' } },
  );
  await send('a1 a2 a3');
  const workers = [await open(), await open()];
  for (const worker of workers) await worker.get('jobs');
  await policy({ 'group-mode': 'ordered', 'group-header': 'customer' });
  for (const worker of workers.reverse()) await worker.close();
  const got: string[] = [];
  await expect.poll(async () => got.push(...(await getAll('jobs')))).toBe(3);
  expect(got).toEqual(['a1', 'a2', 'a3']);
});

it('puts a delayed message at the end of its group when it is due', async () => {
  const { server, send, channel, getAll } = await start(ORDERED);
  await send('a1', { headers: { customer: 'a', 'x-delay': 500 } });
  await send('a2');
  const first = (await channel.get('jobs')) as ConsumeMessage;
  await expect.poll(() => server.broker.queueStats(CHANNEL)).toMatchObject({ delayed: 0, ready: 1 });
  channel.nack(first);
  // On a slow machine, a1 was due before a2 came.
  expect((await getAll('jobs'))[0]).toBe(first.content.toString());
});

it.each([ORDERED, {}])('purges a message that waits for its delayed retry, with %o', async (groups) => {
  const retries = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 600_000 };
  const { server, send, channel, getAll } = await start({ ...groups, ...QUORUM, ...retries });
  await send('a1 a2');
  await send('b1', { headers: { 'x-delay': 600_000 } });
  channel.reject((await channel.get('jobs')) as ConsumeMessage);
  expect(await channel.purgeQueue('jobs')).toEqual({ messageCount: 2 });
  await send('a3');
  expect(await getAll('jobs')).toEqual(['a3']);
  expect(server.broker.queueStats(CHANNEL)).toMatchObject({ delayed: 1 });
});

it('keeps a held dead letter through a purge, and shows no due time for it', async () => {
  const { server, send, channel } = await start({
    ...ORDERED,
    ...QUORUM,
    'x-dead-letter-exchange': 'missing',
    'x-dead-letter-strategy': 'at-least-once',
    'x-overflow': 'reject-publish',
  });
  await send('a1');
  channel.reject((await channel.get('jobs')) as ConsumeMessage, false);
  await expect.poll(() => server.broker.queueStats(CHANNEL)).toMatchObject({ heldDeadLetters: 1 });
  expect(await channel.purgeQueue('jobs')).toEqual({ messageCount: 0 });
  const found = await new AdminApi(server).call('POST', `queues/${CHANNEL}/search`, { state: 'delayed' });
  expect(found).toMatchObject({ messages: [{ messageId: 'a1' }] });
  expect(JSON.stringify(found)).not.toContain('delayedUntil');
});

it('says in a failed wait what the message waits for', async () => {
  const config = { trace: { enable: true }, testApi: { enable: true } };
  const { server, send, consume, expectNext } = await start(ORDERED, { config });
  await consume();
  await send('a1 a2');
  await expectNext('a1');
  const query = { channel: CHANNEL, messageId: 'a2', event: 'delivered', timeoutMs: 1 };
  const failure = await fetch(`${urlOf(server, 'api')}/api/v1/test/wait`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(query),
  });
  expect(await failure.text()).toContain("its message group 'a' is blocked by message a1");
});

it('serves a quiet group before the rest of a flood in the fair mode', async () => {
  const { channel, held, send, consume } = await start({ ...ORDERED, 'x-group-mode': 'fair' });
  await send(`${Array.from({ length: 200 }, (_, i) => `a${i}`).join(' ')} b1 b2`);
  await channel.prefetch(5);
  await consume();
  await expect.poll(() => [...held.keys()].sort()).toEqual(['a0', 'a1', 'a2', 'b1', 'b2']);
});

it('applies a policy, its change and its removal to the messages that wait or are held', async () => {
  const { channel, held, send, consume, expectNext, policy } = await start({});
  await send('a1 a2 b1 b2 a3');
  const a1 = await channel.get('jobs');
  expect((await policy({ 'group-mode': 'ordered', 'group-header': 'customer' })).status).toBe(201);
  await consume();
  await expectNext('b1');
  // All messages have the same routing key.
  await policy({ 'group-mode': 'ordered' });
  channel.ack(a1 as ConsumeMessage);
  expect(await channel.get('jobs')).toBe(false);
  channel.ack(held.get('b1')!);
  await expect.poll(() => held.has('a2')).toBe(true);
  expect(await channel.checkQueue('jobs')).toMatchObject({ messageCount: 2 });
  await policy();
  await expectNext('a2 b2 a3');
});

it('keeps the groups through a restart', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const before = await start(ORDERED, { folder: folder.path, alone: true });
  await before.consume();
  await before.send('a1 a2 b1 b2');
  await before.expectNext('a1 b1');
  before.channel.ack(before.held.get('b1')!);
  await before.expectNext('b2');
  await before.connection.close();
  await before.server.stop(0);
  const after = await start(undefined, { folder: folder.path, alone: true });
  await after.consume();
  await after.expectNext('a1 b2');
});

it('orders the deliveries of AMQP 1.0 and STOMP, and ends a drain while all groups are busy', async () => {
  const { server, send } = await start(ORDERED);
  await send('a1 a2 a3 b1');
  const links = await LinkClient.connect(server.address('amqp').port);
  const stomp = await RawStomp.open(server.address('stomp').port);
  onTestFinished(async () => {
    stomp.socket.destroy();
    await links.close();
  });
  const receiver = await links.receiver('/queues/jobs');
  const drained = await receiver.drain();
  expect(drained.map(({ text }) => text)).toEqual(['a1', 'b1']);
  stomp.send('CONNECT', ['accept-version:1.2', 'host:/']);
  stomp.send('SUBSCRIBE', ['id:1', 'destination:/amq/queue/jobs', 'ack:client-individual']);
  stomp.send('SEND', ['destination:/amq/queue/jobs', 'customer:a'], 'a4');
  stomp.send('SEND', ['destination:/amq/queue/jobs', 'customer:c'], 'c1');
  await stomp.next();
  expect((await stomp.next()).body.toString()).toBe('c1');
  drained[0]!.settle();
  expect((await stomp.next()).body.toString()).toBe('a2');
});

it("takes the arguments from STOMP's headers, so that /queue/NAME can repeat the declaration", async () => {
  const { server, send } = await start(ORDERED);
  await send('a1 a2 b1');
  const stomp = await RawStomp.open(server.address('stomp').port);
  onTestFinished(() => void stomp.socket.destroy());
  const table = Object.entries(ORDERED).map((entry) => entry.join(':'));
  stomp.send('CONNECT', ['accept-version:1.2', 'host:/']);
  stomp.send('SUBSCRIBE', ['id:1', 'destination:/queue/jobs', 'ack:client-individual', ...table]);
  await stomp.next();
  expect([(await stomp.next()).body.toString(), (await stomp.next()).body.toString()]).toEqual(['a1', 'b1']);
});

it('names the group and the message that it waits for', async () => {
  const { server, send, consume, expectNext } = await start(ORDERED, { config: { trace: { enable: true } } });
  await consume();
  await send('a1 a2');
  await expectNext('a1');
  const api = new AdminApi(server);
  const blocked = {
    code: 'group-blocked',
    groupId: 'a',
    blockingMessageId: 'a1',
    sentence: expect.stringContaining("its message group 'a' is blocked by message a1"),
  };
  expect(await api.call('GET', 'trace?messageId=a2')).toMatchObject({ waiting: [blocked] });
  expect(await api.call('GET', 'trace?messageId=a1')).toMatchObject({
    events: expect.arrayContaining([
      expect.objectContaining({ event: 'delivered', reason: "in message group 'a'" }),
    ]),
  });
  expect(await api.call('GET', `queues/${CHANNEL}/messages`)).toMatchObject({ messages: [{ blocked }] });
  expect(await api.call('POST', `queues/${CHANNEL}/search`, {})).toMatchObject({
    messages: [{ groupId: 'a', blocked }],
  });
});

it.each([
  [{ 'x-group-mode': 'sorted' }, "it must be 'ordered' or 'fair', not 'sorted'"],
  [{ 'x-group-mode': 1 }, 'unacceptable_type'],
  [{ 'x-group-header': 'customer' }, 'it has no effect without x-group-mode'],
  [{ ...ORDERED, 'x-group-header': '' }, 'the name of a header has 1 to 255 bytes'],
  [{ ...ORDERED, 'x-max-priority': 5 }, 'cannot have both message groups and x-max-priority'],
  [{ ...ORDERED, 'x-queue-type': 'stream' }, 'of queue type rabbit_stream_queue'],
])('refuses the arguments %j', async (table, text) => {
  const { channel } = await start(undefined);
  await expect(channel.assertQueue('jobs', { arguments: table })).rejects.toThrow(text);
});

it('refuses a second declaration with other groups, and an invalid policy', async () => {
  const { channel, policy } = await start({});
  for (const definition of [{ 'group-mode': 'sorted' }, { 'group-header': 'customer' }])
    expect((await policy(definition)).status).toBe(400);
  await expect(channel.assertQueue('jobs', { arguments: ORDERED })).rejects.toThrow(
    "inequivalent arg 'x-group-mode'",
  );
});

it('refuses groups in strict mode', async () => {
  const { channel, policy } = await start(undefined, { config: { strict: { enable: true } } });
  expect(await (await policy({ 'group-mode': 'fair' })).text()).toContain('rabbitmq-message-groups');
  await expect(channel.assertQueue('jobs', { arguments: ORDERED })).rejects.toThrow(
    'rabbitmq-message-groups',
  );
});

it.each([
  [false, 0],
  [true, 1],
])(
  'warns of groups only where it stands in for RabbitMQ: with the test API %s, %i times',
  async (enable, count) => {
    const log = warningLog();
    await start(ORDERED, { log, config: { testApi: { enable } } });
    expect(log.lines.filter((line) => line.includes('x-group-mode'))).toHaveLength(count);
  },
);
