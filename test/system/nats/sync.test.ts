// A node refuses a NATS that would lose confirmed messages.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { builtRelease, RELEASE } from '../../../scripts/build-release.ts';
import { bodiesIn } from '../../support/broker/backups.ts';
import { spawnBroker, UNOPTIMIZED } from '../../support/broker/process.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';
import { startNatsNode, warningLog, type NatsSettings } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats, type NatsOptions } from '../../support/cluster/nats-server.ts';
import { IMPORTED_VARZ } from '../../support/cluster/nats-system-services.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { oldNatsServer } from '../../support/harness/foreign.ts';
import { freePorts } from '../../support/harness/free-port.ts';

const SYNCING = { jetstream: 'sync_interval: always' };
const NOT_SYNCED = /do not sync every write: n0\. Set "sync_interval: always".*STORE_SYNC=interval/;
const TOO_OLD = /n\d has version 2\.9\..*Use NATS 2\.12 or later/;

async function monitored(options: NatsOptions = {}): Promise<{ url: string; monitorUrl: string }> {
  const [port] = await freePorts(1);
  const nats = await startNats({ config: `http: "127.0.0.1:${port}"`, ...options });
  onTestFinished(() => nats.stop());
  return { url: nats.url, monitorUrl: `http://127.0.0.1:${port}` };
}

async function warningsAtStart(
  settings: NatsSettings,
  sync: 'always' | 'interval' = 'always',
): Promise<readonly string[]> {
  const log = warningLog();
  await (await startNatsNode(settings, { log, config: { store: { engine: 'nats', sync } } })).stop(0);
  return log.lines;
}

function environmentOf({ url, monitorUrl }: { url: string; monitorUrl: string }): Record<string, string> {
  return {
    STORE_ENGINE: 'nats',
    NATS_URL: url,
    NATS_MONITOR_URL: monitorUrl,
    NATS_REPLICAS: '1',
    NATS_PARTITIONS: '1',
  };
}

function exportFile(): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  return join(folder.path, 'export');
}

describe.skipIf(natsMissing !== undefined)('a NATS that does not sync every write', () => {
  it('is refused if any monitored server is one, and only then', async () => {
    const [safe, unsafe] = await Promise.all([monitored(SYNCING), monitored()]);
    const both = { ...safe, monitorUrl: `${safe.monitorUrl}/, ${unsafe.monitorUrl}` };
    await expect(warningsAtStart(both)).rejects.toThrow(NOT_SYNCED);
    expect(await warningsAtStart(safe)).toEqual([]);
  });

  it('is refused if the imported system service shows it, before anything is created', async () => {
    const nats = { ...(await monitored({ config: IMPORTED_VARZ })), monitorUrl: '' };
    await expect(warningsAtStart(nats)).rejects.toThrow(NOT_SYNCED);
    const exported = await runStoreCommand(environmentOf(nats), 'export', exportFile());
    expect(exported.error).toContain('there is no cluster named polymq');
  });

  it('is joined with STORE_SYNC=interval and can be exported, but takes no import without that', async () => {
    const [first, second] = await Promise.all([monitored(), monitored()]);
    expect(await warningsAtStart(first, 'interval')).toEqual([
      expect.stringContaining('does not use "sync_interval: always"'),
    ]);
    const file = exportFile();
    expect(await runStoreCommand(environmentOf(first), 'export', file)).toMatchObject({ code: 0 });
    expect((await runStoreCommand(environmentOf(second), 'import', file)).error).toMatch(NOT_SYNCED);
    const accepting = { ...environmentOf(second), STORE_SYNC: 'interval' };
    expect(await runStoreCommand(accepting, 'import', file)).toMatchObject({ code: 0 });
  });

  it('is joined with one warning if the node cannot see its settings', async () => {
    const { url, monitorUrl } = await monitored();
    expect(await warningsAtStart({ url, partitions: 3 })).toEqual([
      expect.stringContaining('Set NATS_MONITOR_URL'),
    ]);
    expect(await warningsAtStart({ url, partitions: 3, monitorUrl: `${monitorUrl}/wrong` })).toEqual([
      expect.stringMatching(/Cannot check the sync_interval.*404/),
    ]);
  });
});

describe.skipIf(natsMissing !== undefined || oldNatsServer() === undefined)('NATS 2.9', () => {
  const release = builtRelease(RELEASE);

  it("is refused even with STORE_SYNC=interval, as the node's own server or as another", async () => {
    const [old, current] = await Promise.all([monitored({ release: 'old' }), monitored(SYNCING)]);
    await expect(warningsAtStart({ url: old.url }, 'interval')).rejects.toThrow(TOO_OLD);
    await expect(warningsAtStart({ ...old, url: current.url }, 'interval')).rejects.toThrow(TOO_OLD);
  });

  it.skipIf(release === undefined)(
    "gives up its messages to the previous release's export, and is refused by this version's export and import",
    async () => {
      const [old, current] = await Promise.all([
        startNats({ release: 'old', servers: 3 }),
        monitored(SYNCING),
      ]);
      onTestFinished(() => old.stop());
      const main = join(release!, 'dist/app/main.js');
      const environment = {
        STORE_ENGINE: 'nats',
        NATS_URL: old.url,
        NATS_REPLICAS: '3',
        NATS_PARTITIONS: '2',
      };
      const node = await spawnBroker({ folder: '', environment, main, nodeFlags: UNOPTIMIZED });
      onTestFinished(async () => {
        await node.kill();
      });
      const send = () =>
        fetch(`http://127.0.0.1:${node.port('api')}/api/v1/queues/jobs/messages`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ messages: [{ body: 'kept' }] }),
        });
      await expect.poll(async () => (await send()).status, { timeout: 30_000 }).toBe(201);
      await node.kill('SIGTERM');

      const file = exportFile();
      expect((await runStoreCommand(environment, 'export', file)).error).toMatch(TOO_OLD);
      execFileSync(process.execPath, [main, 'store', 'export', file], { env: environment });
      const refused = await runStoreCommand({ ...environment, NATS_NAME: 'other' }, 'import', file);
      expect(refused.error).toMatch(TOO_OLD);
      expect(await runStoreCommand(environmentOf(current), 'import', file)).toMatchObject({ code: 0 });
      expect(await bodiesIn((await startNatsNode(current)).broker, 'jobs')).toEqual(['kept']);
    },
    180_000,
  );
});
