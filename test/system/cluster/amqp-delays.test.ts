import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { Holder } from '../../../src/base/memory/holder.ts';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.ts';
import { Reports } from '../../../src/connectors/amqp/cluster/reports.ts';
import { MEMBERSHIP } from '../../../src/connectors/amqp/topology/sharing.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../../src/core/errors.ts';
import { LocalBroker } from '../../../src/core/local-broker.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import {
  clientOf,
  collect,
  hasQueue,
  manage,
  PATIENTLY,
  publish,
  startLocalNode,
  transactional,
  type AmqpClient,
  type LocalNode,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

const LINK_LOST = new BrokerError('unavailable', 'The link to another node was lost', OUTCOME_UNKNOWN);
const LEASE_LOST = new BrokerError('lease-lost', 'The leader has given up on this node');
const channelOf = (queue: string) => channelName(`amqp.default.${queue}`);
const countOf = async ({ channel }: AmqpClient, queue: string) =>
  (await channel.checkQueue(queue)).messageCount;

/** Fails the sends to a queue until the result is restored. */
function failSends(queue: string, error = LINK_LOST) {
  const send = Reflect.get(ClusterBroker.prototype, 'send');
  return vi.spyOn(ClusterBroker.prototype, 'send').mockImplementation(function (
    this: ClusterBroker,
    messages,
    options,
  ) {
    return messages[0]?.channel === channelOf(queue)
      ? Promise.reject(error)
      : send.call(this, messages, options);
  });
}

describe.skipIf(natsMissing !== undefined)('AMQP on a node whose cluster is late', () => {
  const clock = new ManualClock(Date.now());
  let nats: NatsServers;
  let leader: LocalNode, gateway: LocalNode;
  let admin: AmqpClient;
  let names = 0;
  const start = (isGateway: boolean) =>
    startLocalNode({ clock, nats: { url: nats.url, gateway: isGateway } });
  beforeAll(async () => {
    nats = await startNats();
    leader = await start(false);
    gateway = await start(true);
    await balanced([leader]);
    await vi.waitFor(() => expect(listedNodes(gateway)).toHaveLength(2), PATIENTLY);
    admin = await clientOf(leader);
  });
  afterAll(async () => {
    await gateway.stop(0);
    await leader.stop(0);
    await nats.stop();
  });

  const listedNodes = ({ broker }: LocalNode) => broker.registry.get(MEMBERSHIP.kind, MEMBERSHIP.key)?.value;

  async function queueIn(partition: number): Promise<string> {
    for (;;) {
      const { queue } = await admin.channel.assertQueue(`q${++names}`);
      if (leader.placement?.partitionOf({ queue: channelOf(queue) }) === partition) return queue;
    }
  }

  async function stompClient(): Promise<RawStomp> {
    const stomp = await RawStomp.open(gateway.port('stomp'));
    await stomp.call('CONNECT', ['accept-version:1.2']);
    return stomp;
  }

  const SENDERS: Record<string, (key: string) => Promise<() => Promise<unknown>>> = {
    'AMQP 0-9-1': async (key) => {
      const client = await clientOf(gateway);
      return () => publish(client, 'amq.topic', key, 'm');
    },
    'AMQP 1.0': async (key) => {
      const link = await (
        await LinkClient.connect(gateway.port('amqp'))
      ).sender(`/exchanges/amq.topic/${key}`);
      return () => link.send('m');
    },
    STOMP: async (key) => {
      const stomp = await stompClient();
      return () => stomp.call('SEND', [`destination:/topic/${key}`], 'm');
    },
  };

  it.each(Object.entries(SENDERS))(
    'routes and confirms nothing of %s without a current catalog',
    async (_, open) => {
      const queue = await queueIn(1);
      const send = await open(queue);
      const caughtUp = Promise.withResolvers<undefined>();
      const current = vi.spyOn(gateway.placement!, 'current').mockReturnValue(caughtUp.promise);
      const confirmed = vi.fn();
      const sent = send().then(confirmed);
      await admin.channel.bindQueue(queue, 'amq.topic', queue);
      expect(confirmed).not.toHaveBeenCalled();
      current.mockRestore();
      caughtUp.resolve(undefined);
      await sent;
      expect(await countOf(admin, queue)).toBe(1);
    },
  );

  it('settles nothing for a late acknowledgement after the queue was deleted and declared again', async () => {
    const queue = await queueIn(1);
    const [late, next] = await Promise.all([clientOf(gateway), clientOf(gateway)]);
    await publish(admin, '', queue, 'old');
    await late.channel.get(queue);
    await admin.channel.deleteQueue(queue);
    await admin.channel.assertQueue(queue);
    await publish(admin, '', queue, 'new');
    await next.channel.get(queue);
    // Whether the two deliveries have the same token depends on the new queue's partition.
    const settle = vi.spyOn(ClusterBroker.prototype, 'settle');
    late.channel.ackAll();
    await late.channel.close();
    expect(settle).not.toHaveBeenCalled();
    await next.channel.close();
    expect(await countOf(admin, queue)).toBe(1);
  });

  it('stops reading from a client whose waiting publishes are many, even if they are empty', async () => {
    const queue = await queueIn(1);
    const { channel } = await clientOf(gateway);
    const failing = failSends(queue);
    for (let i = 0; i < 200; i++) channel.sendToQueue(queue, Buffer.alloc(0));
    const states = async () => (await manage(gateway, 'connections?columns=state')).body;
    await expect.poll(states).toContainEqual({ state: 'blocked' });
    failing.mockRestore();
    await channel.waitForConfirms();
    expect(await countOf(admin, queue)).toBe(200);
    expect(await states()).not.toContainEqual({ state: 'blocked' });
  });

  it('charges a client for the publishes that wait for room', async () => {
    const queue = await queueIn(1);
    const client = await clientOf(gateway);
    const { mock } = vi.spyOn(Holder.prototype, 'charge');
    const charged = () =>
      mock.calls.reduce((sum, [kind, bytes]) => sum + (kind === 'unsettled' ? bytes : 0), 0);
    const failing = failSends(
      queue,
      new BrokerError('unavailable', 'The store is full', { errorCode: 'not-admitted' }),
    );
    const sent = publish(client, '', queue, 'x'.repeat(10_000));
    await expect.poll(charged).toBeGreaterThan(10_000);
    failing.mockRestore();
    await sent;
    expect(charged()).toBe(0);
  });

  it("settles one link's messages while another link's queue has no leader", async () => {
    const stuck = await queueIn(1);
    const client = await LinkClient.connect(gateway.port('amqp'));
    const slow = await client.sender(`/queues/${stuck}`);
    const fast = await client.sender(`/queues/${await queueIn(2)}`);
    const failing = failSends(stuck);
    // The client shares the node's event loop, so all three arrive in one read.
    const sends = [fast.send('before'), slow.send('m'), fast.send('after')];
    for (const sent of [sends[0], sends[2]]) expect(await sent).toMatchObject({ kind: 'accepted' });
    failing.mockRestore();
    expect(await sends[1]).toMatchObject({ kind: 'accepted' });
  });

  it("delivers STOMP's sends while an earlier one's queue has no leader, and keeps the receipts in order", async () => {
    const stuck = await queueIn(1);
    const healthy = await queueIn(2);
    const stomp = await stompClient();
    const failing = failSends(stuck);
    for (const queue of [stuck, healthy])
      stomp.send('SEND', [`destination:/amq/queue/${queue}`, `receipt:${queue}`]);
    await expect.poll(() => countOf(admin, healthy)).toBe(1);
    failing.mockRestore();
    for (const queue of [stuck, healthy]) expect((await stomp.next()).headers['receipt-id']).toBe(queue);
  });

  it.each(['publishes', 'only acknowledges'])(
    'closes only the channel of a commit that %s and gets no answer',
    async (kind) => {
      const queue = await queueIn(1);
      const client = await clientOf(gateway);
      await publish(client, '', queue, 'work');
      const tx = await transactional(client);
      await tx.acknowledgeNext(queue);
      const got = await collect(client, queue);
      if (kind === 'publishes') {
        tx.channel.sendToQueue(queue, Buffer.from('result'));
        failSends(queue);
      } else {
        vi.spyOn(ClusterBroker.prototype, 'settle').mockRejectedValueOnce(LINK_LOST);
      }
      await expect(tx.commit()).rejects.toThrow(/406.*outcome of the transaction is unknown/);
      await expect.poll(() => got).toEqual(['work']);
      expect(client.closed).toBeUndefined();
    },
  );

  it.each([LEASE_LOST, new BrokerError('unavailable', 'No leader')])(
    'says that a commit was rolled back after $kind',
    async (error) => {
      const queue = await queueIn(1);
      const tx = await transactional(await clientOf(gateway));
      tx.channel.sendToQueue(queue, Buffer.from('m'));
      failSends(queue, error);
      await expect(tx.commit()).rejects.toThrow(/406.*rolled back/);
    },
  );

  it('repeats a purge whose leader has failed', async () => {
    const queue = await queueIn(1);
    const { channel } = await clientOf(gateway);
    await publish(admin, '', queue, 'm');
    const purge = vi.spyOn(gateway.broker, 'purge').mockRejectedValueOnce(LINK_LOST);
    expect(await channel.purgeQueue(queue)).toEqual({ messageCount: 1 });
    expect(purge).toHaveBeenCalledTimes(2);
  });

  it('closes only the channel whose acknowledgement meets a lost lease', async () => {
    const client = await clientOf(gateway);
    const other = await client.connection.createChannel();
    const channels = [client.channel, other];
    for (const [i, channel] of channels.entries()) {
      const queue = await queueIn(i + 1);
      await publish(admin, '', queue, 'm');
      await channel.get(queue);
    }
    vi.spyOn(ClusterBroker.prototype, 'settle').mockRejectedValueOnce(LEASE_LOST);
    const failed = once(client.channel, 'error');
    for (const channel of channels) channel.ackAll();
    expect(String(await failed)).toMatch(/406.*messages were requeued/);
    await other.close();
  });

  it('closes a channel although an acknowledgement waits for a leader', async () => {
    const queue = await queueIn(1);
    const { channel, connection } = await clientOf(gateway);
    await publish(admin, '', queue, 'm');
    await channel.get(queue);
    const settled = Promise.withResolvers<{ refused: number[] }>();
    onTestFinished(() => settled.resolve({ refused: [] }));
    vi.spyOn(ClusterBroker.prototype, 'settle').mockReturnValueOnce(settled.promise);
    channel.ackAll();
    await channel.prefetch(1);
    await (await connection.createChannel()).close();
    const closed = vi.fn();
    void channel.close().then(closed);
    await vi.waitFor(() => {
      clock.advance(500);
      expect(closed).toHaveBeenCalled();
    }, PATIENTLY);
  });

  it('closes the connection of a commit that its stopping node interrupts', async () => {
    const queue = await queueIn(1);
    const client = await clientOf(gateway);
    const tx = await transactional(client);
    tx.channel.sendToQueue(queue, Buffer.from('m'));
    failSends(queue, new BrokerError('draining', 'The broker is shutting down'));
    await expect(tx.commit()).rejects.toThrow();
    await expect.poll(() => client.closed).toMatch(/320.*outcome of the transaction is unknown/);
  });

  it("shows the alarm of any partition in every node's management API", async () => {
    const channel = channelOf(await queueIn(2));
    const alarms = vi.spyOn(LocalBroker.prototype, 'resourceAlarms').mockImplementation(function (
      this: LocalBroker,
    ) {
      return this.queueStats(channel) === undefined ? [] : ['disk'];
    });
    for (const node of [leader, gateway]) {
      await expect
        .poll(() => manage(node, 'health/checks/alarms'))
        .toMatchObject({ status: 503, body: { alarms: [{ resource: 'disk' }] } });
      expect((await manage(node, 'nodes')).body).toMatchObject([{ disk_free_alarm: true }]);
    }
    alarms.mockRestore();
    await expect.poll(() => manage(gateway, 'health/checks/alarms')).toMatchObject({ status: 200 });
  });

  it('counts a connection that another node has not reported yet against a limit', async () => {
    await manage(leader, 'vhosts/small', 'PUT', {});
    await manage(leader, 'vhost-limits/small/max-connections', 'PUT', { value: 1 });
    vi.spyOn(Reports.prototype, 'send').mockReturnValue();
    await clientOf(leader, 'small');
    // A login does not wait long for the other node, so a stalled machine can let one through.
    const attempt = () =>
      clientOf(gateway, 'small').then(
        ({ connection }) => connection.close(),
        () => 'refused',
      );
    await expect.poll(attempt).toBe('refused');
  });

  it("counts another node's consumer that has used up its channel's prefetch", async () => {
    const queue = await queueIn(1);
    const { channel } = await clientOf(gateway);
    await channel.prefetch(1, true);
    await publish(admin, '', queue, 'm');
    await new Promise((resolve) => void channel.consume(queue, resolve));
    await channel.checkQueue(queue);
    await expect.poll(() => admin.channel.checkQueue(queue)).toMatchObject({ consumerCount: 1 });
  });

  it('does not expire a queue early when the node that knew its last use has gone', async () => {
    const leaving = await start(true);
    onTestFinished(() => leaving.stop(0));
    await expect.poll(() => listedNodes(leaving)).toHaveLength(3);
    await admin.channel.assertQueue('used', { expires: 6_000 });
    clock.advance(5_000);
    await (await clientOf(leaving)).channel.checkQueue('used');
    await leaving.stop(0);
    await expect.poll(() => listedNodes(leader), PATIENTLY).toHaveLength(2);
    await admin.channel.assertQueue('unused', { expires: 1_500 });
    const isLeftAfter = (ms: number, queue: string) => {
      clock.advance(ms);
      return hasQueue(leader, queue);
    };
    clock.advance(2_000);
    await expect.poll(() => isLeftAfter(10, 'unused')).toBe(false);
    expect(await hasQueue(leader, 'used')).toBe(true);
    await expect.poll(() => isLeftAfter(1_000, 'used')).toBe(false);
  });
});
