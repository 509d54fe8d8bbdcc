import { expect, it, onTestFinished } from 'vitest';
import { MemoryCluster } from '../../test/support/cluster/memory-cluster.ts';
import { channelName, type ChannelName } from '../core/channel-name.ts';

it("applies the memory limit to the sum of a node's partitions, both when raising and when clearing the alarm", async () => {
  const cluster = new MemoryCluster({ partitions: 3, limitsOf: () => ({ memoryBytesMax: 100_000 }) });
  onTestFinished(() => cluster.stop());
  const { broker, node } = await cluster.join();
  const [large, small] = [channelName('large'), channelName('small')];
  await broker.change([large, small].map((channel) => ({ do: 'create-queue', channel })));
  const { catalog } = node.access;
  expect(catalog.partitionOf({ queue: large })).not.toBe(catalog.partitionOf({ queue: small }));
  const takes = (channel: ChannelName, count: number): Promise<boolean | undefined> =>
    broker
      .send(
        Array.from({ length: count }, () => ({ channel, body: Buffer.from('x') })),
        { form: 'send' },
      )
      .then(
        ([outcome]) => outcome?.ok,
        () => false,
      );
  expect(await takes(small, 1)).toBe(true);
  for (let i = 0; i < 20; i++) await takes(large, 500);
  expect(await takes(small, 1)).toBe(false);
  await broker.purge(large, { ready: true, delayed: true, inFlight: true });
  expect(await takes(small, 1)).toBe(true);
});
