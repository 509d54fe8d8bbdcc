import { describe, expect, it, onTestFinished } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.js';
import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { GroupLock } from '../../core/lock-types.js';
import { COMMITS, useStoreFeature } from '../../core/ports/store-features.js';

const channel = 'q' as ChannelName;
const OTHER = 'other' as ChannelName;
const NEXT = { channel, lockMs: 3_600_000, waitMs: 3_600_000 };

const receive = (broker: Broker, lock: GroupLock, waitMs = 0) =>
  broker.receive({ channel, lock, max: 10, waitMs, dispatchMode: { kind: 'lease', leaseMs: 0 } });

/** The second node leads the queue, and the third has locked its only group and received its message. */
async function lockedThroughGateway() {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  const [controller, leader, gateway] = [
    await cluster.join('starting'),
    await cluster.join(),
    await cluster.join('gateway'),
  ];
  await gateway.broker.change([
    useStoreFeature(COMMITS),
    { do: 'create-queue', channel, settings: { subChannelMarks: ['.g.'] } },
    { do: 'create-queue', channel: OTHER, at: 'home' },
  ]);
  await gateway.broker.send([{ channel: 'q.g.a' as ChannelName, body: Buffer.from('x') }]);
  const lock = (await gateway.broker.groupLocks.acquire(NEXT))!;
  const [token] = await receive(gateway.broker, lock);
  return { cluster, controller, leader, gateway, lock, token: token! };
}

describe('a group lock in a cluster', () => {
  it('is valid through every node, and ends when the node that acquired it has gone', async () => {
    const { controller, gateway, lock } = await lockedThroughGateway();
    const { broker } = controller;
    await broker.commit({ states: [{ lock, bytes: Buffer.from('state') }] });
    const waiting = broker.groupLocks.acquire(NEXT);
    await gateway.stop();
    const next = (await waiting)!;
    expect(await receive(broker, next)).toMatchObject([{ attempt: 2, receiveCount: 1 }]);
    expect(String(await broker.groupLocks.stateOf(next))).toBe('state');
  });

  it('outlasts its leader, and so does a wait for a free group', async () => {
    const { cluster, controller, leader, gateway, lock } = await lockedThroughGateway();
    const { broker } = gateway;
    const next = broker.groupLocks.acquire(NEXT);
    const waits = receive(broker, lock, NEXT.waitMs);
    await cluster.arrived();
    controller.node.takePartitions();
    await leader.stop();
    expect(await waits).toEqual([]);
    await broker.groupLocks.renew(lock, NEXT.lockMs);
    expect(await controller.broker.groupLocks.acquire({ ...NEXT, group: lock.group })).toBeUndefined();
    expect(await receive(broker, lock)).toEqual([]);
    await broker.groupLocks.release(lock);
    expect(await receive(broker, (await next)!)).toMatchObject([{ attempt: 2, receiveCount: 1 }]);
  });

  it('refuses a commit that settles in two partitions', async () => {
    const { gateway, token } = await lockedThroughGateway();
    const settlements = [token, { channel: OTHER, sequence: 1, attempt: 1 }].map((one) => ({
      token: one,
      outcome: 'ack' as const,
    }));
    await expect(gateway.broker.commit({ settlements })).rejects.toThrow('different partitions');
  });
});
