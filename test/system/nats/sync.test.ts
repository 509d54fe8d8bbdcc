import { describe, expect, it, onTestFinished } from 'vitest';
import { oldNatsServer } from '../../support/harness/foreign.js';
import { freePorts } from '../../support/harness/free-port.js';
import { startNatsNode, warningLog, type NatsSettings } from '../../support/cluster/nats-node.js';
import { natsIsAtLeast, startNats, type NatsOptions } from '../../support/cluster/nats-server.js';

async function monitored(options: NatsOptions = {}): Promise<{ url: string; monitorUrl: string }> {
  const [port] = await freePorts(1);
  const nats = await startNats({ ...options, config: `http: "127.0.0.1:${port}"` });
  onTestFinished(() => nats.stop());
  return { url: nats.url, monitorUrl: `http://127.0.0.1:${port}` };
}

async function warningsAtStart(settings: NatsSettings): Promise<readonly string[]> {
  const log = warningLog();
  await (await startNatsNode(settings, { log })).stop(0);
  return log.lines;
}

describe('the check of sync_interval at start', () => {
  const withCurrent = it.skipIf(!natsIsAtLeast(10));

  withCurrent('warns about each server that does not sync every write, and about no other', async () => {
    const [safe, unsafe] = await Promise.all([
      monitored({ jetstream: 'sync_interval: always' }),
      monitored(),
    ]);
    expect(await warningsAtStart(safe)).toEqual([]);
    expect(
      await warningsAtStart({ ...safe, monitorUrl: `${safe.monitorUrl}/, ${unsafe.monitorUrl}` }),
    ).toEqual([expect.stringContaining('does not use "sync_interval: always"')]);
  });

  withCurrent('says once that it could not check', async () => {
    const { url, monitorUrl } = await monitored();
    expect(await warningsAtStart({ url, partitions: 3 })).toEqual([
      expect.stringContaining('Set NATS_MONITOR_URL'),
    ]);
    expect(await warningsAtStart({ url, partitions: 3, monitorUrl: `${monitorUrl}/wrong` })).toEqual([
      expect.stringMatching(/Cannot check the sync_interval.*404/),
    ]);
  });

  it.skipIf(oldNatsServer() === undefined)('knows that NATS 2.9 cannot sync every write', async () => {
    const { url } = await monitored({ release: 'old' });
    expect(await warningsAtStart({ url })).toEqual([expect.stringContaining('NATS before 2.10 has no')]);
  });
});
