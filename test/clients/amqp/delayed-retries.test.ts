import { connect, type GetMessage } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { RELEASED } from '../../../src/transport/amqp10/delivery-state.ts';
import { as, of } from '../../../src/transport/amqp10/types/value.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

const retries = (type: string) => ({
  'x-delayed-retry-type': type,
  'x-delayed-retry-min': 1000,
  'x-delayed-retry-max': 2500,
});

/** A quorum queue `jobs` with one message. */
async function start(table: object) {
  const clock = new ManualClock();
  const amqp = { managementEnable: true, managementPort: 0 };
  const server = await startServer({
    clock,
    connectors: ['amqp'],
    alone: true,
    config: { store: { engine: 'memory' }, connectors: { amqp } },
  });
  const { port } = server.address('amqp');
  const [connection, links] = [await connect(`amqp://127.0.0.1:${port}`), await LinkClient.connect(port)];
  onTestFinished(async () => {
    await Promise.all([connection.close(), links.close()]);
    await server.stop(0);
  });
  const channel = await connection.createChannel();
  await channel.assertQueue('jobs', { arguments: { 'x-queue-type': 'quorum', ...table } });
  await (await links.sender('/queues/jobs')).send('job');
  const stats = () => server.broker.queueStats(channelName('amqp.default.jobs'))!;
  return {
    server,
    clock,
    connection,
    channel,
    links,
    get: async () => (await channel.get('jobs')) as GetMessage,
    /** Waits for the requeue, and moves the clock in steps of 500 ms until the message is ready. */
    delay: async () => {
      await expect.poll(() => stats().inFlight).toBe(0);
      let ms = 0;
      for (; stats().delayed > 0; ms += 500) {
        clock.advance(500);
        await channel.checkQueue('jobs');
      }
      return ms;
    },
  };
}

it.each([
  ['all', [1000, 1000, 2000, 2000, 2500]],
  ['failed', [0, 1000, 2000, 0, 2500]],
  ['returned', [1000, 0, 0, 2000, 0]],
  ['disabled', [0, 0, 0, 0, 0]],
])('with the type %s, delays a nack, two rejects, a nack and a reject by %j', async (type, expected) => {
  const { channel, get, delay } = await start(retries(type));
  const delays: number[] = [];
  for (const method of ['nack', 'reject', 'reject', 'nack', 'reject'] as const) {
    const message = await get();
    expect(message.fields.redelivered).toBe(delays.length > 0);
    if (method === 'nack') channel.nack(message, false, true);
    else channel.reject(message, true);
    delays.push(await delay());
  }
  expect(delays).toEqual(expected);
  const counts =
    type === 'disabled' ? { 'x-delivery-count': 5 } : { 'x-delivery-count': 3, 'x-acquired-count': 5 };
  expect((await get()).properties.headers).toEqual(counts);
});

it('counts a closed channel as a failure, and only failures towards the delivery limit', async () => {
  const { connection, channel, get, delay } = await start({ ...retries('failed'), 'x-delivery-limit': 1 });
  for (let n = 0; n < 3; n++) {
    channel.nack(await get(), false, true);
    await delay();
  }
  const other = await connection.createChannel();
  await other.get('jobs');
  await other.close();
  expect(await delay()).toBe(1000);
  channel.reject(await get(), true);
  await delay();
  expect(await get()).toBe(false);
});

it("takes a policy's type and an operator's larger minimum, and checks policies", async () => {
  const { server, channel, get, delay } = await start({ 'x-delayed-retry-type': 'disabled' });
  const put = async (path: string, definition: object): Promise<string> => {
    const body = JSON.stringify({ pattern: '', definition });
    return (
      await fetch(`${urlOf(server, 'amqp-management')}/api/${path}/%2F/p`, { method: 'PUT', body })
    ).text();
  };
  expect(await put('policies', { 'delayed-retry-type': 'all' })).toContain('min is required');
  expect(await put('policies', { 'delayed-retry-min': 2, 'delayed-retry-max': 1 })).toContain(
    'must not be smaller',
  );
  await put('policies', { 'delayed-retry-type': 'all', 'delayed-retry-min': 500 });
  await put('operator-policies', { 'delayed-retry-min': 1500 });
  channel.reject(await get(), true);
  expect(await delay()).toBe(1500);
});

it('delays a release over AMQP 1.0 without counting it as a failure', async () => {
  const { links, delay } = await start(retries('all'));
  const receiver = await links.receiver('/queues/jobs');
  const [first] = await receiver.take(1);
  expect(first!.annotations.has('x-acquired-count')).toBe(false);
  first!.settle(RELEASED);
  expect(await delay()).toBe(1000);
  const [second] = await receiver.take(1);
  expect([
    as.integer(second!.annotations.get('x-acquired-count')),
    second!.header.deliveryCount ?? 0,
  ]).toEqual([1, 0]);
});

it.each([
  { table: retries('all'), typed: of.timestamp, deliveryFailed: true },
  { table: {}, typed: of.long, deliveryFailed: false },
])(
  'waits until the x-opt-delivery-time of an outcome, with $table',
  async ({ table, typed, deliveryFailed }) => {
    const { clock, links, delay } = await start(table);
    const receiver = await links.receiver('/queues/jobs');
    const annotations = new Map([['x-opt-delivery-time', typed(clock.now() + 4000)]]);
    (await receiver.take(1))[0]!.settle({ kind: 'modified', annotations, deliveryFailed });
    expect(await delay()).toBe(4000);
    expect((await receiver.take(1))[0]!.header.deliveryCount ?? 0).toBe(Number(deliveryFailed));
  },
);

it('flags and counts the returns of a dead letter like those of any message', async () => {
  const { channel, get } = await start({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' });
  await channel.assertQueue('dead', { arguments: { 'x-queue-type': 'quorum', ...retries('failed') } });
  channel.reject(await get(), false);
  for (const acquired of [undefined, 1, 2]) {
    await expect.poll(async () => (await channel.checkQueue('dead')).messageCount).toBe(1);
    const message = (await channel.get('dead')) as GetMessage;
    expect(message.fields.redelivered).toBe(acquired !== undefined);
    expect(message.properties.headers?.['x-acquired-count']).toBe(acquired);
    channel.nack(message, false, true);
  }
});
