import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { joinAsTool } from '../../../src/app/cluster/join-as-tool.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { deployedConfig } from '../../support/deploy-files/deployed-settings.ts';

describe.skipIf(natsMissing !== undefined)('a command that starts before JetStream has a majority', () => {
  let nats: NatsServers;
  beforeAll(async () => {
    nats = await startNats({ servers: 3 });
  });
  afterAll(() => nats.stop());

  it('waits, and begins each attempt at its preferred server', async () => {
    await Promise.all([nats.kill(1), nats.kill(2)]);
    const config = await deployedConfig({ STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_IN_ORDER: 'true' });
    /** The servers that each attempt connected to. */
    const attempts: unknown[][] = [[]];
    const log: Log = {
      ...silentLog,
      info: (message, fields) => {
        if (message === 'connected to NATS') attempts.at(-1)!.push(fields?.['server']);
      },
      warn: (message) => {
        if (message.startsWith('Failed to join')) attempts.push([]);
      },
    };
    const joining = joinAsTool({ config, clock: new SystemClock(), ids: new SystemIds(), log }, false);
    await vi.waitUntil(() => attempts.length > 1, { timeout: 60_000 });
    await Promise.all([nats.restart(1), nats.restart(2)]);
    const cluster = await joining;
    onTestFinished(() => cluster.close());
    expect(new Set(attempts.map(([first]) => first))).toEqual(new Set([nats.url.split(',')[0]]));
  });
});
