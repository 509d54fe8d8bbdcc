import { describe, expect, it, vi } from 'vitest';
import {
  channel,
  message,
  PATIENTLY,
  start,
  texts,
  type World,
} from '../../../test/support/cluster/gateway-client.ts';
import { passTime } from '../../../test/support/harness/finish.ts';
import { requeue } from '../../core/lease-ends.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import type { ConsumeRequest, Delivery } from '../../core/queue-types.ts';
import { HAND_OVER_MS_MAX } from '../partitions/partition.ts';

const LEASE = { kind: 'lease', leaseMs: 0 } as const;
const ALL = ['old', 'a', 'b', 'c'];

function consume(broker: OwnBroker, more: Partial<ConsumeRequest>) {
  const got: Delivery[] = [];
  const onDeliveries = (all: readonly Delivery[]) => void got.push(...all);
  const request = { channel, dispatchMode: LEASE, credit: 9, onDeliveries, onCancel: () => undefined };
  return { got, consumer: broker.consume({ ...request, ...more }) };
}

/** The gateway's consumer holds `old`. `leave` cancels it while `a` is on the link, and gives `old` back. */
async function withPredecessor(more: Partial<ConsumeRequest>) {
  const world = await start();
  const { broker } = world;
  await broker.send(
    ALL.slice(1).map((text) => message(text)),
    { form: 'send' },
  );
  const { got, consumer } = consume(broker, { ...more, credit: 1 });
  await vi.waitUntil(() => got.length === 1, PATIENTLY);
  const leave = (): void => {
    consumer.grant(1);
    consumer.cancel();
    void broker.settle({ tokens: got, settlement: requeue('disconnected') }).catch(() => undefined);
  };
  return { ...world, leave };
}

/** Runs `then` on the leader's node just after the cancellation has arrived there. */
function afterCancel({ own }: World, then: () => void): void {
  const { broker } = own;
  const settle = broker.settle.bind(broker);
  vi.spyOn(broker, 'settle').mockImplementationOnce((request) => {
    then();
    return settle(request);
  });
}

describe('what a consumer on another node held, or had on its way,', () => {
  it.each(['leader', 'successor', 'gateway'] as const)(
    "goes first to the next single active consumer on the %s's node",
    async (node) => {
      const world = await withPredecessor({ single: true });
      const { got } = consume(world[node].broker, { single: true });
      await world.cluster.arrived();
      world.leave();
      await vi.waitUntil(() => got.length === ALL.length, PATIENTLY);
      expect(texts(got)).toEqual(ALL);
    },
  );

  it.each([{ exclusive: true }, {}])('goes first to a consumer that starts afterwards: %o', async (more) => {
    const world = await withPredecessor(more);
    let got: Delivery[] = [];
    afterCancel(world, () => ({ got } = consume(world.leader.broker, more)));
    world.leave();
    await vi.waitUntil(() => got.length === ALL.length, PATIENTLY);
    expect(texts(got)).toEqual(ALL);
  });

  it('goes first to a receive that does not wait for messages', async () => {
    const world = await withPredecessor({});
    const { promise, resolve } = Promise.withResolvers<readonly Delivery[]>();
    afterCancel(world, () =>
      resolve(world.leader.broker.receive({ channel, max: 9, waitMs: 0, dispatchMode: LEASE })),
    );
    world.leave();
    expect(texts(await promise)).toEqual(ALL);
  });

  it('holds up the queue for a limited time if that node says no more', async () => {
    const world = await withPredecessor({ single: true });
    const { got } = consume(world.leader.broker, { single: true });
    await world.cluster.arrived();
    vi.spyOn(world.gateway.node.broker.consumers, 'whenReturned').mockReturnValue(
      new Promise(() => undefined),
    );
    world.leave();
    await world.cluster.arrived();
    expect(got).toEqual([]);
    await passTime(world.clock, HAND_OVER_MS_MAX, 100);
    await vi.waitUntil(() => got.length === ALL.length, PATIENTLY);
  });
});
