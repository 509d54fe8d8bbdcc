import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster, WAIT_MS } from '../../test/support/cluster/memory-cluster.ts';
import { passTime } from '../../test/support/harness/finish.ts';
import { runClockFast } from '../../test/support/harness/turns.ts';
import { ManualClock } from '../base/clock.ts';
import { channelName } from '../core/channel-name.ts';
import { CONTROLLER } from '../core/ports/peer-partitions.ts';
import { ON_CONTROLLER } from '../core/ports/placement.ts';
import { BrokerError } from '../core/errors.ts';
import { notLeader } from '../core/ports/leadership.ts';

const channel = channelName('orders');
const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;

describe('a message without a deadline that is settled while NATS elects a leader', () => {
  it.each([
    [{ kind: 'nack', cause: 'failed', to: 'origin' }, 0, ['a', 'b']],
    [{ kind: 'nack', cause: 'failed', to: 'origin' }, 3 * WAIT_MS, ['a', 'b']],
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
      await broker.send(
        ['a', 'b'].map((text) => ({ channel, body: Buffer.from(text) })),
        { form: 'send' },
      );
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

describe.each([{ kind: 'reject' }, { kind: 'nack', cause: 'failed', to: 'origin' }] as const)(
  'the settlement %j, after a queue has got a dead-letter queue',
  (settlement) => {
    it.each([
      ['waits for a leader whose lease was in doubt', notLeader(), [0, 1]],
      [
        'keeps its message if the leader has no room for that change',
        new BrokerError('limit', 'Full'),
        [1, 0],
      ],
    ])('%s', async (_title, error, counts) => {
      const clock = new ManualClock();
      const running = runClockFast(clock, { stepMs: 1, everyMs: 1 });
      const cluster = new MemoryCluster({ partitions: 2, clusterClock: clock, waitMs: 30_000 });
      const { node, broker } = await cluster.join();
      onTestFinished(() => cluster.stop().finally(() => clearInterval(running)));
      const dead = channelName('dead');
      const policy = { target: { channel: dead }, maxReceiveCount: 1, reasons: [] };
      await broker.change([
        { do: 'create-queue', channel: dead },
        { do: 'create-queue', channel, settings: { deadLetter: policy } },
      ]);
      await broker.send([{ channel, body: Buffer.from('a') }], { form: 'send' });
      const tokens = await broker.receive({ channel, dispatchMode, max: 1, waitMs: 0 });
      const own = node.own.get(1)!.broker;
      const change = vi.spyOn(own, 'change').mockRejectedValue(error);
      const deadLetter = { ...policy, reasons: ['rejected', 'max-receives'] } as const;
      await broker.change([{ do: 'update-queue', channel, settings: { deadLetter } }]);
      const settled = broker.settle({ tokens, settlement, durable: true });
      await passTime(clock, 500, 50);
      change.mockRestore();
      await settled;
      expect([channel, dead].map((name) => own.queueStats(name)?.ready)).toEqual(counts);
    });
  },
);
