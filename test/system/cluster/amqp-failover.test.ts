import type { Message } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import {
  AmqpNodes,
  clientOf,
  collect,
  hasQueue,
  manage,
  PATIENTLY,
  publish,
  statusOf,
  transactional,
  untilServingItself,
  type AmqpClient,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import type { ClusterStatus } from '../../../src/ops/cluster-status.ts';
import { thinned } from '../../support/harness/switches.ts';

/** A job that is requeued once is dead-lettered. */
const RUNS_ONCE = {
  'x-queue-type': 'quorum',
  'x-single-active-consumer': true,
  'x-delivery-limit': 0,
  'x-dead-letter-exchange': '',
  'x-dead-letter-routing-key': 'failed',
};

/** Publishes rising numbers, several at a time. The function that it returns ends that, and rejects if one was not confirmed. */
function keepPublishing({ channel }: AmqpClient, exchange: string): () => Promise<string[]> {
  const sent: string[] = [];
  const send = () => {
    channel.publish(exchange, '', Buffer.from(String(sent.length)));
    sent.push(String(sent.length));
  };
  const timer = setInterval(send, 100);
  channel.once('close', () => clearInterval(timer));
  return async () => {
    clearInterval(timer);
    send();
    await channel.waitForConfirms();
    return sent;
  };
}

describe.skipIf(natsMissing !== undefined)('AMQP in a cluster', () => {
  let nodes: AmqpNodes;
  beforeEach(async () => {
    nodes = new AmqpNodes(await startNats());
  });
  afterEach(() => nodes.stop());

  const ENDS = [
    ["the controller's leader is killed", 0, 'SIGKILL'],
    ["a queue's leader is killed", 1, 'SIGKILL'],
    ["the controller's leader stops", 0, 'SIGTERM'],
  ] as const;

  it.each(thinned(ENDS, 3, 1))('keeps the clients of another node when %s', async (_, index, signal) => {
    const all = await nodes.startThree({ NATS_LEASE_MS: '4000' });
    const victim = all[index];
    const healthy = all[2];
    const [lost, sender, reader] = await Promise.all([
      clientOf(victim),
      clientOf(healthy),
      clientOf(healthy),
    ]);
    await lost.channel.assertExchange('numbers', 'fanout', { durable: false });
    await lost.channel.assertQueue('own', { exclusive: true });
    for (const queue of ['abandoned', 'shared', 'unused'])
      await lost.channel.assertQueue(queue, { autoDelete: true, durable: false });
    await Promise.all([collect(lost, 'abandoned'), collect(lost, 'shared'), collect(reader, 'shared')]);
    for (const [client, queue] of [
      [lost, 'expiring'],
      [reader, 'in-use'],
    ] as const) {
      await client.channel.assertQueue(queue, { expires: 3_000 });
      await collect(client, queue);
    }
    const received: string[][] = [];
    for (const leader of all) {
      const queue = await nodes.queueAt(leader, reader, { exclusive: true });
      await reader.channel.bindQueue(queue, 'numbers', '');
      received.push(await collect(reader, queue));
    }
    const moving = await nodes.queueAt(victim, sender);
    const held = await nodes.queueAt(healthy, sender);
    for (const queue of [moving, held]) await publish(sender, '', queue, 'work');
    await lost.channel.get(held);
    const tx = await transactional(reader);
    await tx.acknowledgeNext(moving);
    tx.channel.sendToQueue('unused', Buffer.from('result'));
    await sender.channel.assertQueue('failed');
    const once = await nodes.queueAt(victim, sender, { arguments: RUNS_ONCE });
    const worker = await clientOf(healthy);
    const jobs = { active: [] as Message[], standby: [] as Message[] };
    await worker.channel.prefetch(1);
    await worker.channel.consume(once, (message) => jobs.active.push(message!));
    await (await clientOf(all[1 - index]!)).channel.consume(once, (message) => jobs.standby.push(message!));
    for (const job of ['first', 'second']) await publish(sender, '', once, job);
    await expect.poll(() => jobs.active, PATIENTLY).toHaveLength(1);
    const stomp = await RawStomp.open(healthy.port('stomp'));
    await stomp.call('CONNECT', ['accept-version:1.2']);
    await stomp.call('SUBSCRIBE', ['id:1', 'destination:/topic/news']);
    const link = await (await LinkClient.connect(healthy.port('amqp'))).sender('/exchanges/amq.topic/news');
    const finish = keepPublishing(sender, 'numbers');
    await expect.poll(() => received[index]?.length, PATIENTLY).toBeGreaterThan(1);

    const polled = await nodes.queueAt(victim, sender);

    await victim.kill(signal);

    const queueUrl = `http://127.0.0.1:${healthy.port('api')}/api/v1/queues/amqp.default.${polled}`;
    const headers = { 'content-type': 'application/json' };
    const poll = fetch(`${queueUrl}/receive`, { method: 'POST', headers, body: '{}' });
    // The declaration waits until the cluster has given up on the queue's owner.
    await (await clientOf(healthy)).channel.assertQueue('own', { exclusive: true });
    const sent = await finish();
    expect(await (await poll).json()).toEqual({ messages: [] });
    for (const bodies of received) await expect.poll(() => [...new Set(bodies)], PATIENTLY).toEqual(sent);
    await expect.poll(() => hasQueue(healthy, 'abandoned'), PATIENTLY).toBe(false);
    expect(await hasQueue(healthy, 'shared')).toBe(true);
    await expect.poll(() => hasQueue(healthy, 'expiring'), PATIENTLY).toBe(false);
    expect(await hasQueue(healthy, 'in-use')).toBe(true);
    await tx.commit();
    const counts = () =>
      Promise.all(
        [moving, held, 'unused'].map(async (one) => (await sender.channel.checkQueue(one)).messageCount),
      );
    await expect.poll(counts, PATIENTLY).toEqual([0, 1, 1]);
    worker.channel.ack(jobs.active[0]!);
    await expect
      .poll(() => jobs.active.map(({ content }) => String(content)), PATIENTLY)
      .toEqual(['first', 'second']);
    expect(jobs.standby).toEqual([]);
    expect((await sender.channel.checkQueue('failed')).messageCount).toBe(0);
    expect(await link.send('still here')).toMatchObject({ kind: 'accepted' });
    expect((await stomp.next()).body.toString()).toBe('still here');
    expect([sender.closed, reader.closed]).toEqual([undefined, undefined]);
  });

  it.each(thinned(['4', '1'], 2))(
    "does not count what a stopping node's own clients hold towards a delivery limit, with %s partitions",
    async (NATS_PARTITIONS) => {
      const stopping = await nodes.start({ NATS_PARTITIONS });
      const worker = await clientOf(stopping);
      await worker.channel.assertQueue('failed');
      await worker.channel.assertQueue('once', {
        arguments: { ...RUNS_ONCE, 'x-single-active-consumer': false },
      });
      await publish(worker, '', 'once', 'job');
      await worker.channel.get('once');
      await stopping.kill('SIGTERM');
      const { channel } = await clientOf(await nodes.start({ NATS_PARTITIONS }));
      expect(await channel.get('once')).toMatchObject({ fields: { redelivered: true } });
    },
  );

  it("keeps a relay's original if its node stops while the copy's queue has no leader", async () => {
    const lease = { NATS_LEASE_MS: '60000' };
    const staying = await nodes.start(lease);
    // A node with partitions could offer one to the failed node, and would then run until the copy is stored.
    const [failed, stopping] = await Promise.all([
      nodes.start(lease),
      nodes.start({ ...lease, NATS_GATEWAY: 'true' }),
    ]);
    await untilServingItself(stopping);
    const ledBy = ({ node, partitions = [] }: ClusterStatus) =>
      partitions.filter(({ owner }) => owner === node);
    await expect.poll(() => statusOf(failed).then(ledBy), PATIENTLY).not.toEqual([]);
    const client = await clientOf(staying);
    const source = await nodes.queueAt(staying, client);
    const target = await nodes.queueAt(failed, client);
    await publish(client, '', source, 'job');
    const relay = await (await clientOf(stopping)).connection.createChannel();
    const original = (await relay.get(source)) as Message;
    await failed.kill();
    relay.sendToQueue(target, original.content, { persistent: true });
    relay.ack(original);
    await stopping.kill('SIGTERM');
    await expect
      .poll(() => client.channel.get(source), PATIENTLY)
      .toMatchObject({ content: original.content });
  });

  it('does not count what a shovel holds when it moves to another node', async () => {
    const staying = await nodes.start();
    const stopping = await nodes.start();
    const client = await clientOf(staying);
    await expect
      .poll(async () => (await statusOf(stopping)).partitions?.map(({ owner }) => owner), PATIENTLY)
      .toContain((await statusOf(stopping)).node);
    await client.channel.assertQueue('failed');
    await client.channel.assertQueue('full', {
      arguments: { 'x-max-length': 0, 'x-overflow': 'reject-publish' },
    });
    const source = await nodes.queueAt(stopping, client, { arguments: RUNS_ONCE });
    await publish(client, '', source, 'job');
    const value = { 'src-uri': 'amqp://', 'src-queue': source, 'dest-uri': 'amqp://', 'dest-queue': 'full' };
    await manage(staying, 'parameters/shovel/%2F/waiting', 'PUT', { value });
    const held = async () => (await manage(staying, `queues/%2F/${source}`)).body.messages_unacknowledged;
    await expect.poll(held, PATIENTLY).toBe(1);
    await stopping.kill('SIGTERM');
    await expect.poll(held, PATIENTLY).toBe(1);
    expect((await client.channel.checkQueue('failed')).messageCount).toBe(0);
  });

  it('routes by a binding that was confirmed while its node was frozen', async () => {
    const a = await nodes.start();
    const frozen = await nodes.start({ NATS_GATEWAY: 'true' });
    await untilServingItself(frozen);
    const [reader, sender] = await Promise.all([clientOf(a), clientOf(frozen)]);
    const link = await (await LinkClient.connect(frozen.port('amqp'))).sender('/exchanges/amq.fanout');
    await link.send('unroutable');
    await reader.channel.assertQueue('late');
    process.kill(frozen.pid, 'SIGSTOP');
    await reader.channel.bindQueue('late', 'amq.fanout', '');
    const sent = Promise.all([publish(sender, 'amq.fanout', '', 'm'), link.send('m')]);
    await reader.channel.checkQueue('late');
    process.kill(frozen.pid, 'SIGCONT');
    await sent;
    expect((await reader.channel.checkQueue('late')).messageCount).toBe(2);
  });

  it('shows a healthy queue before it has given up on a frozen node', async () => {
    const a = await nodes.start({ NATS_LEASE_MS: '20000' });
    const frozen = await nodes.start({ NATS_LEASE_MS: '20000', NATS_GATEWAY: 'true' });
    await untilServingItself(frozen);
    const reader = await clientOf(a);
    await reader.channel.assertQueue('healthy');
    await collect(reader, 'healthy');
    await clientOf(frozen);
    await manage(a, 'connections');
    process.kill(frozen.pid, 'SIGSTOP');
    const connections = manage(a, 'connections');
    expect((await manage(a, 'queues/%2F/healthy')).body).toMatchObject({ consumers: 1 });
    process.kill(frozen.pid, 'SIGCONT');
    expect((await connections).body).toHaveLength(2);
  });

  it('keeps what the clients of a crashed node declare again, until the whole cluster restarts', async () => {
    const [a, b, c] = await nodes.startThree();
    const temporary = { durable: false, autoDelete: true };
    const first = await clientOf(b);
    const exchanges = ['outer', 'inner', 'numbers'];
    for (const exchange of [...exchanges, 'forgotten'])
      await first.channel.assertExchange(exchange, 'fanout', temporary);
    for (const queue of ['shared', 'forgotten']) {
      await first.channel.assertQueue(queue, temporary);
      await collect(first, queue);
    }
    const bind = async ({ channel }: AmqpClient) => {
      await channel.assertQueue('own', { exclusive: true });
      await channel.bindExchange('inner', 'outer', '');
      await channel.bindQueue('own', 'inner', '');
      await channel.bindQueue('shared', 'numbers', '');
    };
    await bind(first);
    await first.channel.bindQueue('own', 'forgotten', '');
    await first.channel.assertQueue('durable');
    await b.kill();

    const second = await clientOf(c);
    for (const exchange of exchanges) await second.channel.assertExchange(exchange, 'fanout', temporary);
    await second.channel.assertQueue('shared', temporary);
    await bind(second);
    await publish(second, 'outer', '', 'm');
    expect((await second.channel.checkQueue('own')).messageCount).toBe(1);
    expect(await hasQueue(a, 'forgotten')).toBe(false);
    expect((await manage(a, 'exchanges/%2F/forgotten')).status).toBe(404);

    await nodes.killAll();
    const restarted = await nodes.start();
    expect(await Promise.all(['durable', 'own', 'shared'].map((one) => hasQueue(restarted, one)))).toEqual([
      true,
      false,
      false,
    ]);
    expect((await manage(restarted, 'exchanges/%2F/numbers')).status).toBe(404);
    expect(await statusOf(restarted, '?channel=amqp.default.shared')).toMatchObject({
      error: 'not-found',
    });
  });
});
