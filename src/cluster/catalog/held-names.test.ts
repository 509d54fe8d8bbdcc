import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.ts';
import { BrokerError } from '../../core/errors.ts';
import { HOLD_LIMITS } from './held-names.ts';

async function holding() {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  const controller = await cluster.join();
  const { node } = await cluster.join('gateway');
  const { holds } = node.placement;
  return { controller, node, holds, hold: await holds.take(['orders']) };
}

describe('a deletion hold', () => {
  it("can be released while the controller's leader drains, whose publishes may wait for it", async () => {
    const { controller, holds, hold } = await holding();
    controller.node.drain();
    await hold.release();
    expect(holds.ended('orders')).toBeUndefined();
  });

  it('is released again after a failure, without waiting for its age', async () => {
    const { ageMs } = HOLD_LIMITS;
    Object.assign(HOLD_LIMITS, { ageMs: 3_600_000 });
    onTestFinished(() => void Object.assign(HOLD_LIMITS, { ageMs }));
    const { node, holds, hold } = await holding();
    vi.spyOn(node.access, 'change').mockRejectedValueOnce(new BrokerError('unavailable', 'No leader'));
    await hold.release();
    await expect.poll(() => holds.ended('orders') === undefined).toBe(true);
  });
});
