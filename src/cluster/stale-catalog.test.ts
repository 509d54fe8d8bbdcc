import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../test/support/cluster/memory-cluster.ts';
import { ManualClock } from '../base/clock.ts';
import { channelName, type ChannelName } from '../core/channel-name.ts';

const TTL_MS = 1_000;
const PATIENTLY = { timeout: 15_000, interval: 5 };
const QUEUES = ['a', 'b'].map(channelName);
const target = channelName('target');
const alternate = channelName('alternate');

/** `source` is led by `other`. Its expired messages go to `target`, or to `alternate` if that is gone. */
async function twoNodes(atLeastOnce = false) {
  const clock = new ManualClock(Date.now());
  const cluster = new MemoryCluster({ partitions: 3, clock });
  const { broker, node } = await cluster.join();
  const other = await cluster.join();
  onTestFinished(() => {
    other.bus.isIsolated = false;
    return cluster.stop();
  });
  other.broker.registerRouter('test', () => [
    { channel: other.broker.queues('').includes(target) ? target : alternate },
  ]);
  const deadLetter = { target: { route: 'test:' }, reasons: ['expired'], atLeastOnce } as const;
  const settings = { messageTtlMs: TTL_MS, deadLetter };
  await broker.change([
    ...QUEUES.map((channel) => ({ do: 'create-queue', channel, settings }) as const),
    ...[target, alternate].map((channel) => ({ do: 'create-queue', channel, at: 'home' }) as const),
  ]);
  const source = QUEUES.find((queue) => other.node.placement.owns({ queue })) as ChannelName;
  const isolate = async (): Promise<void> => {
    // Otherwise the node would soon hand over its partition.
    vi.spyOn(other.node.access, 'reachesLeader', 'get').mockReturnValue(true);
    other.bus.isIsolated = true;
    other.bus.cut();
    // The leader revokes the lease of a node that misses a change.
    await broker.change([{ do: 'put', kind: 'k', key: 'missed', value: 1 }]);
    await cluster.arrived();
  };
  const expire = async (count: number): Promise<void> => {
    clock.advance(TTL_MS);
    const stats = () => other.node.own.all()[0]?.broker.queueStats(source);
    await vi.waitUntil(() => stats()?.expired === count, PATIENTLY);
  };
  const arrivedIn = async (channel: ChannelName, count: number): Promise<string[]> => {
    await vi.waitUntil(() => {
      clock.advance(TTL_MS);
      return broker.queueStats(channel)?.ready === count;
    }, PATIENTLY);
    return (await broker.peek(channel, count)).map(({ message }) => Buffer.from(message.body).toString());
  };
  const send = (texts: string[]) =>
    broker.send(
      texts.map((text) => ({ channel: source, body: Buffer.from(text) })),
      { form: 'send' },
    );
  return { cluster, broker, holds: node.placement.holds, other, source, isolate, send, expire, arrivedIn };
}

it('routes no at-least-once dead letter to a queue whose deletion the node has missed', async () => {
  const { broker, other, isolate, send, expire, arrivedIn } = await twoNodes(true);
  await send(['1', '2']);
  await isolate();
  await broker.change([{ do: 'delete-queue', channel: target }]);
  await expire(2);
  other.bus.isIsolated = false;
  expect(await arrivedIn(alternate, 2)).toEqual(['1', '2']);
});

it('lets an at-most-once dead letter leave, so that it is not deleted with its source', async () => {
  const { broker, other, source, isolate, send, expire, arrivedIn } = await twoNodes();
  await send(['1', '2']);
  await isolate();
  await expire(2);
  await broker.change([{ do: 'delete-queue', channel: source }]);
  other.bus.isIsolated = false;
  await vi.waitUntil(() => !other.broker.queues('').includes(source), PATIENTLY);
  expect(await arrivedIn(target, 2)).toEqual(['1', '2']);
});

it('keeps the order of dead letters that waited for a deletion which did not happen', async () => {
  const { holds, send, expire, arrivedIn } = await twoNodes();
  const texts = Array.from({ length: 600 }, (_, i) => String(i));
  await send(texts);
  const hold = await holds.take([target]);
  await expire(texts.length);
  await send(['last']);
  await hold.release();
  expect(await arrivedIn(target, texts.length + 1)).toEqual([...texts, 'last']);
});

it("searches a leader's outboxes only when its catalog is current", async () => {
  const { cluster, holds, other } = await twoNodes();
  const search = vi.spyOn(other.node.own.all()[0]!.broker, 'hasOutboxMessageFor');
  const isCurrent = vi.spyOn(other.node.access, 'isCurrent', 'get').mockReturnValue(false);
  const found = holds.hasMessagesOnTheirWay([target]);
  await cluster.arrived();
  expect(search).not.toHaveBeenCalled();
  isCurrent.mockRestore();
  expect(await found).toBe(false);
  expect(search).toHaveBeenCalled();
});
