import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';

const PATIENTLY = { timeout: 60_000 };

const get = (node: BrokerProcess, path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${node.port('api')}${path}`);
const status = async (node: BrokerProcess, path: string): Promise<number> => (await get(node, path)).status;

describe.skipIf(natsMissing !== undefined).each([1, 3])(
  'GET /ready/consumers in a cluster with %i partition(s)',
  (partitions) => {
    let nats: NatsServers;
    beforeEach(async () => {
      nats = await startNats();
    });
    afterEach(() => nats.stop());

    async function startNode(line: 'ready' | 'standby', settings = {}): Promise<BrokerProcess> {
      const folder = temporaryFolder();
      onTestFinished(() => folder.remove());
      const node = await spawnBroker({
        folder: folder.path,
        nodeFlags: UNOPTIMIZED,
        // With several partitions no node is a standby.
        line: partitions > 1 ? 'ready' : line,
        args: ['--rest-enable'],
        environment: {
          STORE_ENGINE: 'nats',
          NATS_URL: nats.url,
          NATS_REPLICAS: '1',
          NATS_PARTITIONS: String(partitions),
          // A node that starts on a busy machine can miss the renewal of a short lease.
          NATS_LEASE_MS: '10000',
          ...settings,
        },
      });
      onTestFinished(async () => {
        await node.kill();
      });
      return node;
    }

    it('stays 200 on every node during a memory alarm', async () => {
      const alarm = { STORE_MEMORY_MAX_BYTES: '10000' };
      const first = await startNode('ready', alarm);
      const sent = await fetch(`http://127.0.0.1:${first.port('api')}/api/v1/queues/orders/messages`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ messages: Array.from({ length: 500 }, () => ({ body: 'hello' })) }),
      });
      expect(sent.ok, await sent.text()).toBe(true);
      expect(await status(first, '/ready')).toBe(503);
      expect(await status(first, '/ready/consumers')).toBe(200);

      const second = await startNode('standby', alarm);
      for (const node of [first, second])
        await expect.poll(() => status(node, '/ready/consumers'), PATIENTLY).toBe(200);
    });
  },
);
