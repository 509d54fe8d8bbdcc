import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster, WAIT_MS } from '../../test/support/cluster/memory-cluster.js';
import { passTime } from '../../test/support/harness/finish.js';
import { runClockFast } from '../../test/support/harness/turns.js';
import { ManualClock } from '../base/clock.js';
import { channelName } from '../core/channel-name.js';
import { CONTROLLER } from '../core/ports/peer-partitions.js';
import { ON_CONTROLLER } from '../core/ports/placement.js';

const channel = channelName('orders');
const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;

describe('a message without a deadline that is settled while NATS elects a leader', () => {
  it.each([
    [{ kind: 'nack', to: 'origin' }, 0, ['a', 'b']],
    [{ kind: 'nack', to: 'origin' }, 3 * WAIT_MS, ['a', 'b']],
    [{ kind: 'ack' }, 3 * WAIT_MS, ['b']],
    [{ kind: 'reject' }, 3 * WAIT_MS, ['b']],
  ] as const)(
    'gets %j after %i ms, before the next consumer starts',
    async (settlement, electionMs, expected) => {
      const clock = new ManualClock();
      const running = runClockFast(clock, { stepMs: 1, everyMs: 1 });
      const cluster = new MemoryCluster({ partitions: 2, clusterClock: clock });
      const { node, broker } = await cluster.join();
      onTestFinished(() => cluster.stop().finally(() => clearInterval(running)));
      await broker.change([{ do: 'create-queue', channel, at: ON_CONTROLLER }]);
      await broker.send(['a', 'b'].map((text) => ({ channel, body: Buffer.from(text) })));
      const tokens = await broker.receive({ channel, dispatchMode, max: 1, waitMs: 0 });
      const held = vi.spyOn(node.own.get(CONTROLLER)!.leadership, 'held', 'get').mockReturnValue(false);
      const settled = Promise.allSettled([broker.settle({ tokens, settlement })]);
      await passTime(clock, electionMs, 10);
      held.mockRestore();
      const received: string[] = [];
      broker.consume({
        channel,
        dispatchMode,
        credit: 10,
        onDeliveries: (all) =>
          received.push(...all.map(({ message }) => Buffer.from(message.body).toString())),
        onCancel: () => undefined,
      });
      await expect.poll(() => received).toEqual(expected);
      expect(broker.queueStats(channel)?.inFlight).toBe(expected.length);
      await settled;
    },
  );
});
