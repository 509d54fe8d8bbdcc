import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nanos } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import type { ClusterStatus } from '../../../src/ops/cluster-status.ts';
import { runCli } from '../../support/broker/cli.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsIsAtLeast, startNats } from '../../support/cluster/nats-server.ts';
import { IMPORTED_VARZ } from '../../support/cluster/nats-system-services.ts';

const PATIENT = { timeout: 60_000 };

const check = (node: RunningBroker, ...more: string[]) =>
  runCli(node, ['cluster', 'status', '--check', ...more]);

describe('polymq cluster status --check', () => {
  it.skipIf(!natsIsAtLeast(10))(
    'says yes only while every server and a second node are there',
    async () => {
      const nats = await startNats({ servers: 3, jetstream: 'sync_interval: always', config: IMPORTED_VARZ });
      onTestFinished(() => nats.stop());
      // The lease outlasts NATS's elections, so that no node restarts.
      const settings = { url: nats.url, inOrder: true, replicas: 3, partitions: 2, leaseMs: 30_000 };
      const log = warningLog();
      const node = await startNatsNode(settings, { log });
      const alone = await check(node);
      expect(alone.code).toBe(1);
      expect(alone.out).toContain('Fewer than two nodes');

      await startNatsNode(settings);
      await expect.poll(() => check(node), PATIENT).toMatchObject({ code: 0 });

      // A frozen server keeps its sockets open, and NATS goes on calling its replicas current.
      nats.signal(2, 'SIGSTOP');
      expect((await check(node)).code).not.toBe(0);
      await nats.kill(2);
      await expect.poll(async () => (await check(node)).out, PATIENT).toMatch(/n2 +missing/);
      expect(log.lines.join('\n')).toContain('The NATS server n2 is missing');

      await nats.restart(2);
      await expect.poll(() => check(node), PATIENT).toMatchObject({ code: 0 });
    },
    180_000,
  );

  it('reports a stream that was made unsafe, and warns once', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const log = warningLog();
    const node = await startNatsNode({ url: nats.url }, { log });
    const { health } = JSON.parse((await check(node, '--json')).out) as ClusterStatus;
    expect(health.servers).toEqual([{ name: 'n0', state: 'current', replicas: 3, replicasBehind: 0 }]);
    expect(health.reasons.map(({ code }) => code)).not.toContain('stream-unsafe');

    const nc = await connect({ servers: nats.url });
    onTestFinished(() => nc.close());
    await (await jetstreamManager(nc)).streams.update('polymq-journal-0', { max_age: nanos(3_600_000) });
    for (let i = 0; i < 2; i++) expect((await check(node)).out).toContain('max_age: polymq-journal-0');
    expect(log.lines.filter((line) => line.includes('max_age'))).toHaveLength(1);
  });
});
