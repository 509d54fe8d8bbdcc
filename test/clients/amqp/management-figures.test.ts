import { connect, type GetMessage } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';

async function start() {
  const clock = new ManualClock(1_800_000_000_000);
  const amqp = { managementEnable: true, managementPort: 0 };
  const config = { store: { engine: 'memory' }, connectors: { amqp } } as const;
  const server = await startServer({ clock, connectors: ['amqp'], alone: true, config });
  const connection = await connect(`amqp://127.0.0.1:${server.address('amqp').port}?heartbeat=0`);
  onTestFinished(async () => {
    await connection.close();
    await server.stop(0);
  });
  const call = (method: string, path: string) =>
    fetch(`${urlOf(server, 'amqp-management')}/api/${path}`, { method });
  const get = async <T>(path: string): Promise<T> => (await call('GET', path)).json() as T;
  return { clock, channel: await connection.createConfirmChannel(), call, get };
}

// The expected numbers are RabbitMQ 4.2's after such traffic.
it('counts each kind of publish and delivery where RabbitMQ does', async () => {
  const { channel, get } = await start();
  await channel.assertExchange('x', 'direct');
  for (const queue of ['a', 'b']) {
    await channel.assertQueue(queue);
    await channel.bindQueue(queue, 'x', 'k');
  }
  for (let n = 0; n < 10; n++) channel.publish('x', 'k', Buffer.alloc(100));
  for (const mandatory of [false, false, true]) channel.publish('x', 'none', Buffer.alloc(1), { mandatory });
  await channel.waitForConfirms();
  const take = async () => (await channel.get('a')) as GetMessage;
  await channel.get('a', { noAck: true });
  channel.ack(await take());
  channel.reject(await take(), true);
  await channel.checkQueue('a');
  await take();
  await channel.prefetch(2);
  await channel.consume('a', () => undefined);
  await channel.consume('b', () => undefined, { noAck: true });
  await expect
    .poll(() => get('queues/%2F/b'))
    .toMatchObject({ message_stats: { deliver_no_ack: 10, ack: 0 } });
  await channel.get('b');
  const deliveries = { get: 3, get_no_ack: 1, deliver: 2, redeliver: 1, ack: 1 };
  expect(await get('queues/%2F/a')).toMatchObject({
    messages_ready: 5,
    messages_unacknowledged: 3,
    message_bytes: 800,
    message_bytes_ready: 500,
    message_bytes_unacknowledged: 300,
    message_stats: { publish: 10, deliver_get: 6, ...deliveries },
  });
  expect(await get('exchanges/%2F/x')).toMatchObject({ message_stats: { publish_in: 13, publish_out: 20 } });
  await channel.deleteQueue('b');
  const publishes = { publish: 13, confirm: 13, drop_unroutable: 2, return_unroutable: 1 };
  const totals = { message_stats: { ...publishes, ...deliveries, deliver_get: 16, get_empty: 1 } };
  expect(await get('channels')).toMatchObject([totals]);
  expect(await get('vhosts/%2F')).toMatchObject(totals);
  const churn = { connection_created: 1, channel_closed: 0, queue_created: 2, queue_deleted: 1 };
  expect(await get('overview')).toMatchObject({ ...totals, churn_rates: churn });
});

it('samples lengths and counters from the first request on', async () => {
  const { clock, channel, call, get } = await start();
  await channel.assertQueue('q');
  const first = clock.now();
  await get('overview');
  for (let n = 0; n < 10; n++) channel.sendToQueue('q', Buffer.alloc(1));
  await channel.waitForConfirms();
  for (const step of [() => get('overview'), () => channel.purgeQueue('q')]) {
    await step();
    clock.advance(5000);
    await channel.checkQueue('q');
  }
  const samples = (...values: number[]) =>
    values.map((sample, i) => ({ sample, timestamp: first + 10_000 - i * 5000 }));
  const lengths = { messages_details: { rate: -2, samples: samples(0, 10, 0), avg: 10 / 3 } };
  const query = '?lengths_age=60&lengths_incr=5&msg_rates_age=10&msg_rates_incr=5';
  const stats = { message_stats: { publish_details: { rate: 0, samples: samples(10, 10, 0), avg_rate: 1 } } };
  await expect.poll(() => get(`queues/%2F/q${query}`)).toMatchObject({ ...lengths, ...stats });
  expect(await get(`queues${query}`)).toMatchObject([lengths]);
  expect(await get(`overview${query}`)).toMatchObject({ queue_totals: lengths, ...stats });
  expect((await call('GET', 'queues?lengths_age=501&lengths_incr=1')).status).toBe(400);
});

it('shows a healthy node within all its limits', async () => {
  const { clock, get } = await start();
  clock.advance(7000);
  const [node] = await get<[Record<string, number>]>('nodes');
  expect(node['uptime']).toBe(7000);
  for (const [smaller, larger] of [
    ['mem_used', 'mem_limit'],
    ['disk_free_limit', 'disk_free'],
    ['fd_used', 'fd_total'],
    ['sockets_used', 'sockets_total'],
    ['proc_used', 'proc_total'],
  ] as const) {
    expect(node[smaller]).toBeGreaterThan(0);
    expect(node[smaller]).toBeLessThan(node[larger]!);
  }
});

it("answers a rebalance and a refused delete in RabbitMQ's way", async () => {
  const { channel, call } = await start();
  expect((await call('POST', 'rebalance/queues')).status).toBe(204);
  await channel.assertQueue('q');
  await channel.consume('q', () => undefined);
  const refusal = await call('DELETE', 'queues/%2F/q?if-unused=true');
  expect(await refusal.json()).toEqual({ error: 'bad_request', reason: "queue 'q' in vhost '/' in use" });
});
