import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryCluster, type MemoryNode } from './memory-cluster.ts';
import { passTime } from '../harness/finish.ts';
import { runClockFast } from '../harness/turns.ts';

const ENDS = {
  'a stop': (cluster: MemoryCluster) => cluster.stop(),
  'a crash': async (cluster: MemoryCluster) => void cluster.crash(),
  'a crash of one node and a stop': (cluster: MemoryCluster, node: MemoryNode) => {
    node.crash();
    return cluster.stop();
  },
};

it.each(Object.entries(ENDS))('a cluster in memory leaves no timer running after %s', async (_name, end) => {
  const clock = new ManualClock();
  const running = runClockFast(clock, { stepMs: 1, everyMs: 1 });
  onTestFinished(() => clearInterval(running));
  const cluster = new MemoryCluster({ partitions: 2, clusterClock: clock });
  await cluster.join('gateway');
  const node = await cluster.join();
  const channel = channelName('orders');
  await node.broker.change([{ do: 'create-queue', channel }]);
  // A send that is not durable keeps a crashed node from closing.
  node.broker.send([{ channel, body: Buffer.from('a') }], { form: 'send' }).catch(() => undefined);

  await end(cluster, node);
  await passTime(clock, 600_000, 1_000);
  expect(clock.pending).toBe(0);
});
