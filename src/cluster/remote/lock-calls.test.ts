import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { GroupLock } from '../../core/lock-types.ts';
import { SessionWriter } from './protocol.ts';

const channel = 'q' as ChannelName;
const OTHER = 'other' as ChannelName;
const ENDLESS = { kind: 'lease', leaseMs: 0 } as const;
const NEXT = { channel, lockMs: 3_600_000, waitMs: 3_600_000 };

const receive = (broker: Broker, lock: GroupLock, waitMs = 0) =>
  broker.receive({ channel, lock, max: 10, waitMs, dispatchMode: ENDLESS });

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
    { do: 'create-queue', channel, settings: { subChannelMarks: ['.g.'] } },
    { do: 'create-queue', channel: OTHER, at: 'home' },
  ]);
  await gateway.broker.send([{ channel: 'q.g.a' as ChannelName, body: Buffer.from('x') }], { form: 'send' });
  const lock = (await gateway.broker.groupLocks.acquire(NEXT))!;
  const [token] = await receive(gateway.broker, lock);
  return { cluster, controller, leader, gateway, lock, token: token! };
}

type World = Awaited<ReturnType<typeof lockedThroughGateway>>;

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

describe('a receive whose link breaks while it waits at the leader', () => {
  async function repeated<T>({ cluster, leader, gateway }: World, call: () => Promise<T>): Promise<T> {
    const { access, own } = leader.node;
    const isCurrent = vi.spyOn(access, 'isCurrent', 'get').mockReturnValue(false);
    const attachments = vi.spyOn(own.get(1)!, 'reclaim');
    const answer = call();
    await cluster.arrived();
    gateway.bus.cut();
    await vi.waitUntil(() => attachments.mock.calls.length > 0, { timeout: 15_000, interval: 2 });
    await cluster.arrived();
    isCurrent.mockRestore();
    own.get(1)!.admitWaiting();
    return answer;
  }

  it('gets the first message, and not the one after that of its lost attempt', async () => {
    const world = await lockedThroughGateway();
    const { gateway, lock } = world;
    await gateway.broker.send(
      ['y', 'z'].map((text) => ({ channel: lock.group, body: Buffer.from(text) })),
      { form: 'send' },
    );
    const request = { channel, lock, max: 1, waitMs: 0, dispatchMode: ENDLESS };
    expect(await repeated(world, () => gateway.broker.receive(request))).toMatchObject([{ sequence: 2 }]);
  });

  it('gets its parked message', async () => {
    const world = await lockedThroughGateway();
    const { gateway, lock, token } = world;
    await gateway.broker.commit({ settlements: [{ token, outcome: 'park', cause: 'failed' }] });
    const request = { channel, lock, sequences: [1], dispatchMode: ENDLESS };
    expect(await repeated(world, () => gateway.broker.receiveParked(request))).toMatchObject([
      { sequence: 1 },
    ]);
  });
});

describe('a receive whose leader crashes after it has stored the delivery', () => {
  async function repeated<T>(
    { cluster, controller, leader, gateway }: World,
    call: () => Promise<T>,
  ): Promise<T> {
    await gateway.node.broker.holdings.confirm(1);
    const answers = vi.spyOn(SessionWriter.prototype, 'end');
    await gateway.broker.peek(channel, 1);
    const toGateway = answers.mock.contexts.at(-1) as SessionWriter;
    answers.mockRestore();
    toGateway.end = () => undefined;
    const answer = call();
    await cluster.arrived();
    await leader.node.own.get(1)!.broker.flush();
    leader.crash();
    controller.node.takePartitions();
    return answer;
  }

  it('gets the message of its lost attempt, and the client keeps its earlier one', async () => {
    const world = await lockedThroughGateway();
    const { gateway, lock, token } = world;
    await gateway.broker.send(
      ['y', 'z'].map((text) => ({ channel: lock.group, body: Buffer.from(text) })),
      { form: 'send' },
    );
    await gateway.broker.settle({ tokens: [token], settlement: { kind: 'extend', leaseMs: 1000 } });
    const request = { channel, lock, max: 1, waitMs: 0, dispatchMode: ENDLESS };
    expect(await repeated(world, () => gateway.broker.receive(request))).toMatchObject([
      { sequence: 2, receiveCount: 1 },
    ]);
    await gateway.broker.commit({ settlements: [{ token, outcome: 'ack' }] });
  });

  it('gets its parked message', async () => {
    const world = await lockedThroughGateway();
    const { gateway, lock, token } = world;
    await gateway.broker.commit({ settlements: [{ token, outcome: 'park', cause: 'failed' }] });
    const request = { channel, lock, sequences: [1], dispatchMode: ENDLESS };
    expect(await repeated(world, () => gateway.broker.receiveParked(request))).toMatchObject([
      { sequence: 1 },
    ]);
  });

  it('leaves a message that came through another node with its client', async () => {
    const world = await lockedThroughGateway();
    const { controller, gateway, lock } = world;
    await gateway.broker.send([{ channel: lock.group, body: Buffer.from('y') }], { form: 'send' });
    const [token] = await receive(controller.broker, lock);
    await controller.node.broker.holdings.confirm(1);
    expect(await repeated(world, () => receive(gateway.broker, lock))).toEqual([]);
    await gateway.broker.commit({ settlements: [{ token: token!, outcome: 'ack' }] });
  });
});
