import { describe, expect, it, onTestFinished } from 'vitest';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

describe.skipIf(natsMissing !== undefined)('a cluster with one partition', { timeout: 120_000 }, () => {
  it('writes a checkpoint after a thousand small commits', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const node = await startNatsNode({ url: nats.url, leaseMs: 10_000 });
    const broker = node.broker as unknown as OpenBroker;
    const message = { channel: channelName('orders'), body: Buffer.from('x') };
    for (let sent = 0; sent < 1_010; sent++)
      await broker.send([message], { form: 'send', createMissing: true });
    await expect.poll(() => broker.stats().checkpoints, { timeout: 20_000 }).toBeGreaterThan(0);
  });
});
