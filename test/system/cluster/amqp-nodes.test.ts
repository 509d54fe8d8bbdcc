import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { scrape } from '../../clients/amqp/metrics-traffic.ts';
import type { BrokerProcess } from '../../support/broker/process.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import {
  AmqpNodes,
  clientOf,
  collect,
  hasQueue,
  manage,
  publish,
  statusOf,
  transactional,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

describe.skipIf(natsMissing !== undefined)('AMQP clients of three nodes', () => {
  let nodes: AmqpNodes;
  let a: BrokerProcess, b: BrokerProcess, c: BrokerProcess;
  beforeAll(async () => {
    nodes = new AmqpNodes(await startNats());
    [a, b, c] = await nodes.startThree({
      NATS_LEASE_MS: '10000',
      CONNECTORS_AMQP_RABBITMQ_METRICS: 'per-object',
    });
  });
  afterAll(() => nodes.stop());
  const three = (vhost = '') => Promise.all([clientOf(a, vhost), clientOf(b, vhost), clientOf(c, vhost)]);

  it('keep the queues of a virtual host that is not spread in one partition', async () => {
    await (await clientOf(b, 'together')).channel.assertQueue('q');
    expect((await statusOf(c, '?channel=amqp.together.q')).channel.partition).toBe(0);
  });

  it('show to a migration, wherever they consume or poll', async () => {
    const [x, y] = await three();
    const [consumed, polled, idle] = [
      await nodes.queueAt(c, x),
      await nodes.queueAt(c, x),
      await nodes.queueAt(c, x),
    ];
    await collect(y, consumed);
    await y.channel.get(polled);
    const answer = await fetch(`http://127.0.0.1:${b.port('api')}/api/v1/migrations/rabbitmq/counts`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ queues: [consumed, polled, idle].map((name) => ({ vhost: '/', name })) }),
    });
    expect(await answer.json()).toMatchObject({
      usage: [{ consumers: 1 }, { consumers: 0, isPolled: true }, { consumers: 0, isPolled: false }],
    });
  });

  it('give an exclusive queue to one of them, and delete it with that connection', async () => {
    const clients = await three();
    const outcomes = await Promise.all(
      clients.map(({ channel }) =>
        channel.assertQueue('sole', { exclusive: true }).then(
          () => 200,
          (error: unknown) => (error as { code: number }).code,
        ),
      ),
    );
    expect(outcomes.toSorted()).toEqual([200, 405, 405]);
    await clients[outcomes.indexOf(200)]!.connection.close();
    expect(await hasQueue(b, 'sole')).toBe(false);
  });

  it('count each other, and delete an auto-delete queue and its exchange with the last consumer', async () => {
    const [x, y, z] = await three();
    await y.channel.assertExchange('brief', 'fanout', { durable: false, autoDelete: true });
    await z.channel.assertQueue('brief', { durable: false, autoDelete: true });
    await x.channel.bindQueue('brief', 'brief', '');
    await Promise.all([collect(y, 'brief'), collect(z, 'brief')]);
    expect((await x.channel.checkQueue('brief')).consumerCount).toBe(2);
    await y.channel.close();
    await expect(x.channel.deleteQueue('brief', { ifUnused: true })).rejects.toThrow('in use');
    await z.channel.close();
    expect(await hasQueue(a, 'brief')).toBe(false);
    expect((await manage(b, 'exchanges/%2F/brief')).status).toBe(404);
  });

  it("appear once in RabbitMQ's metrics, with a queue on the node that leads it", async () => {
    const [x, y] = await three();
    const queue = await nodes.queueAt(c, x);
    const read = async () => {
      const all = await Promise.all(
        [a, b, c].map((node) => scrape(`http://127.0.0.1:${node.port('api')}/metrics`)),
      );
      return (key: string) => all.map((series) => series[`rabbitmq_${key}`]);
    };
    const received = 'global_messages_received_total{protocol="amqp091"}';
    const [onA = 0, ...others] = (await read())(received);
    await publish(x, '', queue, 'm');
    await collect(y, queue);
    await vi.waitFor(
      async () => {
        const valuesOf = await read();
        for (const name of ['consumers', 'exchange_messages_published_total'])
          expect(valuesOf(`queue_${name}{vhost="/",queue="${queue}"}`)).toEqual([undefined, undefined, 1]);
        expect(valuesOf(received)).toEqual([onA + 1, ...others]);
      },
      { timeout: 20_000, interval: 100 },
    );
  });

  it('delete a spread queue with if-empty only if it is', async () => {
    const [x, y, z] = await three();
    const queue = await nodes.queueAt(c, z);
    await publish(z, '', queue, 'm');
    await expect(x.channel.deleteQueue(queue, { ifEmpty: true })).rejects.toThrow('not empty');
    await z.channel.purgeQueue(queue);
    await y.channel.deleteQueue(queue, { ifEmpty: true });
    expect(await hasQueue(c, queue)).toBe(false);
  });

  it('have one active consumer, in the order of their arrival', async () => {
    const [x, y, z] = await three();
    const queue = await nodes.queueAt(c, x, { arguments: { 'x-single-active-consumer': true } });
    const first = await collect(y, queue);
    const second = await collect(z, queue);
    for (const body of ['1', '2']) await publish(x, '', queue, body);
    await expect.poll(() => first).toEqual(['1', '2']);
    await y.channel.close();
    await publish(x, '', queue, '3');
    await expect.poll(() => second).toEqual(['3']);
  });

  it("share a channel's prefetch between a local queue and a remote one", async () => {
    const y = await clientOf(b);
    const [near, far] = [await nodes.queueAt(b, y), await nodes.queueAt(c, y)];
    await y.channel.prefetch(1, true);
    await publish(y, '', near, 'near');
    await publish(y, '', far, 'far');
    await y.channel.consume(near, (message) => y.channel.nack(message!));
    const got = await collect(y, far);
    await expect.poll(() => got).toEqual(['far']);
    await y.connection.close();
  });

  it("get each queue's messages in order under a shared prefetch", async () => {
    const x = await clientOf(a);
    const queues = [await nodes.queueAt(a, x), await nodes.queueAt(b, x), await nodes.queueAt(c, x)];
    const bodies = Array.from({ length: 300 }, (_, i) => String(i));
    for (const queue of queues) for (const body of bodies) x.channel.sendToQueue(queue, Buffer.from(body));
    await x.channel.waitForConfirms();
    await x.channel.prefetch(4, true);
    const got = queues.map((): string[] => []);
    let acknowledged = 0;
    for (const [i, queue] of queues.entries())
      await x.channel.consume(queue, (message) => {
        const count = got[i]!.push(String(message?.content));
        setTimeout(() => {
          x.channel.ack(message!);
          acknowledged++;
        }, count % 5);
      });
    await expect.poll(() => acknowledged, { timeout: 100_000 }).toBe(3 * bodies.length);
    expect(got).toEqual([bodies, bodies, bodies]);
  });

  it("get one channel's confirms while another's queue does not answer", async () => {
    const y = await clientOf(b);
    const [near, far] = [await nodes.queueAt(b, y), await nodes.queueAt(c, y)];
    const other = { ...y, channel: await y.connection.createConfirmChannel() };
    const order: string[] = [];
    // Both publishes arrive in one read.
    for (const { pid } of [b, c]) process.kill(pid, 'SIGSTOP');
    const slow = publish(other, '', far, 'm').then(() => order.push(far));
    const fast = publish(y, '', near, 'm').then(() => order.push(near));
    await statusOf(a);
    process.kill(b.pid, 'SIGCONT');
    await fast.finally(() => process.kill(c.pid, 'SIGCONT'));
    await slow;
    expect(order).toEqual([near, far]);
  });

  it('send direct replies, and get a mandatory one back once the requester has left', async () => {
    const [, y, z] = await three();
    const replies: string[] = [];
    const replyTo = 'amq.rabbitmq.reply-to';
    await y.channel.consume(replyTo, (message) => replies.push(String(message?.content)), { noAck: true });
    await y.channel.assertQueue('calls');
    y.channel.sendToQueue('calls', Buffer.from('call'), { replyTo });
    const name = await new Promise<string>(
      (resolve) => void z.channel.consume('calls', (message) => resolve(message?.properties.replyTo)),
    );
    for (const body of ['1', '2', '3']) z.channel.sendToQueue(name, Buffer.from(body));
    await expect.poll(() => replies).toEqual(['1', '2', '3']);
    await y.connection.close();
    z.channel.sendToQueue(name, Buffer.from('late'), { mandatory: true });
    await once(z.channel, 'return');
  });

  it('dead-letter by a policy through a transient exchange into another partition', async () => {
    const [x, y] = await three();
    const source = await nodes.queueAt(c, x);
    const dead = await nodes.queueAt(b, x, { exclusive: true });
    await y.channel.assertExchange('dead', 'fanout', { durable: false });
    await x.channel.bindQueue(dead, 'dead', '');
    const definition = { 'message-ttl': 0, 'dead-letter-exchange': 'dead' };
    await manage(b, 'policies/%2F/dead', 'PUT', { pattern: `^${source}$`, definition });
    const got = await collect(x, dead);
    await publish(y, '', source, 'expired');
    await expect.poll(() => got).toEqual(['expired']);
  });

  it('commit to several partitions, but acknowledge in only one', async () => {
    const [x, y] = await three();
    const from = await nodes.queueAt(a, x);
    const to = await nodes.queueAt(c, x);
    const stream = await nodes.queueAt(b, x, { arguments: { 'x-queue-type': 'stream' } });
    const counts = () =>
      Promise.all([from, to, stream].map(async (one) => (await x.channel.checkQueue(one)).messageCount));
    for (const body of ['1', '2']) await publish(x, '', from, body);
    const tx = await transactional(y);
    await tx.acknowledgeNext(from);
    for (const queue of [to, stream]) tx.channel.sendToQueue(queue, Buffer.from('1'));
    await tx.commit();
    await expect.poll(counts).toEqual([1, 1, 1]);
    for (const queue of [from, to]) await tx.acknowledgeNext(queue);
    tx.channel.sendToQueue(stream, Buffer.from('2'));
    await expect(tx.commit()).rejects.toThrow('different partitions');
    await expect.poll(counts).toEqual([1, 1, 1]);
  });

  it('filter a queue that another node leads', async () => {
    const x = await clientOf(a);
    const queue = await nodes.queueAt(c, x);
    for (const color of ['blue', 'red'])
      x.channel.sendToQueue(queue, Buffer.from(color), { headers: { color } });
    const filter = new Map([['jms-selector', of.string("color = 'red'")]]);
    const link = await (await LinkClient.connect(b.port('amqp'))).receiver(`/queues/${queue}`, { filter });
    expect((await link.grant(1).next()).text).toBe('red');
  });

  it("reach each other's dynamic nodes and durable subscriptions in KubeMQ's dialect", async () => {
    const [y, z] = await Promise.all([
      LinkClient.connect(b.port('amqp')),
      LinkClient.connect(c.port('amqp')),
    ]);
    const durable = { name: 'audit', expiryPolicy: 'never' };
    await y.receiver('events-store/log', durable);
    await expect(z.receiver('events-store/log', durable)).rejects.toThrow('in use');
    const mailbox = await y.receiver(undefined, { dynamic: true });
    const sender = await z.sender(mailbox.answer?.source?.address);
    expect(await sender.send('reply')).toMatchObject({ kind: 'accepted' });
    expect((await mailbox.grant(1).next()).text).toBe('reply');
    await mailbox.close();
    expect(await sender.send('late')).toMatchObject({ kind: 'rejected' });
  });

  it('are listed, counted, limited and closed through any node', async () => {
    const [x, y, z] = await three('shop');
    await x.channel.assertQueue('orders');
    await collect(z, 'orders');
    for (const client of [x, y, z]) await publish(client, '', 'orders', 'm');
    for (const node of [a, b, c, a]) {
      expect((await manage(node, 'vhosts/shop/connections')).body).toHaveLength(3);
      expect((await manage(node, 'vhosts/shop')).body.message_stats.publish).toBe(3);
      expect((await manage(node, 'queues/shop/orders')).body).toMatchObject({
        consumers: 1,
        consumer_details: [{ active: true }],
      });
    }
    const name = (await manage(b, 'consumers/shop')).body[0].channel_details.connection_name;
    await manage(b, `connections/${encodeURIComponent(name)}`, 'DELETE');
    await expect.poll(() => z.closed).toContain('Closed via management plugin');
    await manage(b, 'vhost-limits/shop/max-connections', 'PUT', { value: 2 });
    const attempt = () =>
      clientOf(c, 'shop').then(
        ({ connection }) => connection.close(),
        () => 'refused',
      );
    await expect.poll(attempt).toBe('refused');
    await manage(c, 'vhosts/shop', 'DELETE');
    await expect.poll(() => y.closed).toContain('is deleted');
    expect((await manage(a, 'vhosts/shop')).status).toBe(404);
  });

  it('have a shovel run where its source is led', async () => {
    const x = await clientOf(a);
    const from = await nodes.queueAt(c, x);
    const to = await nodes.queueAt(b, x);
    const value = { 'src-uri': 'amqp://', 'src-queue': from, 'dest-uri': 'amqp://', 'dest-queue': to };
    await manage(b, 'parameters/shovel/%2F/move', 'PUT', { value });
    const got = await collect(x, to);
    await publish(x, '', from, 'm');
    await expect.poll(() => got).toEqual(['m']);
    await expect
      .poll(async () => (await manage(a, 'shovels')).body)
      .toMatchObject([{ forwarded: 1, remaining: 'unlimited' }]);
    const runs = async (node: BrokerProcess) =>
      (await (await fetch(`http://127.0.0.1:${node.port('api')}/metrics`)).text()).includes('shovel="move"');
    expect(await Promise.all([a, b, c].map(runs))).toEqual([false, false, true]);
  });
});
