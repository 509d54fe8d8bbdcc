import { describe, expect, it, onTestFinished } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';

const PATIENTLY = { timeout: 60_000 };
const HOUR_MS = 3_600_000;
const QUEUES = ['a', 'b', 'c', 'd'].map((name) => channelName(name));

class HostClock extends SystemClock {
  aheadByMs = 0;

  override now(): number {
    return super.now() + this.aheadByMs;
  }
}

async function filledNode(partitions: number) {
  const servers = await startNats();
  onTestFinished(() => servers.stop());
  // A long lease, so that a slow machine does not move a partition.
  const nats = { url: servers.url, partitions, leaseMs: 10_000 };
  const clock = new HostClock();
  const first = await startNatsNode(nats, { clock });
  await first.broker.change(
    QUEUES.map((channel) => ({ do: 'create-queue', channel, settings: { retentionMs: HOUR_MS } })),
  );
  await first.broker.send(
    QUEUES.map((channel) => ({ channel, body: Buffer.from('kept') })),
    { form: 'send' },
  );
  return { nats, clock, first };
}

async function expectAllKept({ broker }: Awaited<ReturnType<typeof startNatsNode>>): Promise<void> {
  for (const channel of QUEUES)
    expect(await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } })).toHaveLength(
      1,
    );
}

describe.skipIf(natsMissing !== undefined)(
  'a node whose clock is two hours ahead',
  { timeout: 120_000 },
  () => {
    it('gives up all partitions, and goes on serving clients', async () => {
      const { nats, clock, first } = await filledNode(4);
      const others = [await startNatsNode(nats), await startNatsNode(nats)];
      clock.aheadByMs = 2 * HOUR_MS;
      expect(await first.ended).toContain('clock');
      await first.stop(0);
      const log = warningLog();
      const again = await startNatsNode(nats, { clock, log });
      await expect.poll(() => log.lines.join(), PATIENTLY).toContain('so it leads no partition');
      await balanced(others);
      expect(partitionsOf(again)).toEqual([]);
      await expectAllKept(again);
    });

    it('serves a single partition alone, expires nothing and warns', async () => {
      const { nats, clock, first } = await filledNode(1);
      await first.stop();
      clock.aheadByMs = 2 * HOUR_MS;
      const log = warningLog();
      const again = await startNatsNode(nats, { clock, log });
      await expect.poll(() => log.lines.join(), PATIENTLY).toContain('so nothing expires');
      await expectAllKept(again);
    });
  },
);
