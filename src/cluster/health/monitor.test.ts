import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import type { MemberAbout } from '../contract.ts';
import { HealthMonitor } from './monitor.ts';
import { NatsStorage } from './storage.ts';

const SERVERS = ['a', 'b', 'c'];
const HEALTHY = {
  nodes: [{ role: 'owner' }, { role: 'standby' }] as readonly MemberAbout[],
  silent: [] as readonly string[],
  reporting: SERVERS,
  syncsAlways: true,
  freeBytes: 1000,
  usedBytes: 0,
  answered: Promise.resolve(),
};

async function start(changes: Partial<typeof HEALTHY> = {}) {
  const world = { ...HEALTHY, ...changes, readings: 0 };
  const clock = new ManualClock();
  const shared = { partitions: 1, clock, monotonicMs: () => clock.now() };
  const storage = new NatsStorage({
    ...shared,
    read: async () => [{ limitBytes: 1000, freeBytes: world.freeBytes, isDelayed: false }],
    writers: () => 2,
    minFreeBytes: 100,
  });
  const monitor = new HealthMonitor({
    ...shared,
    storage,
    readStreams: async () => {
      world.readings++;
      await world.answered;
      return [
        {
          name: 'journal',
          state: 'led',
          unsafe: [],
          replicas: SERVERS.map((server) => ({ server, state: 'current' })),
        },
      ];
    },
    readServers: async () => ({
      reports: world.reporting.map((name) => ({
        name,
        syncsAlways: world.syncsAlways,
        usedBytes: world.usedBytes,
        limitBytes: 1000,
      })),
      offline: [],
      failures: [],
    }),
    members: () => world.nodes.map((about, i) => ({ id: String(i), about })),
    findSilentMembers: async () => world.silent,
    replicas: 3,
    log: silentLog,
  });
  await monitor.start({ isRestart: false });
  await monitor.check();
  return { world, clock, monitor, storage };
}

describe('the health monitor', () => {
  const problems = JSON.stringify([{ code: 'partition-missing', message: 'It is gone' }]);

  it.each<[string, string, Partial<typeof HEALTHY>]>([
    ['no', 'too-few-nodes', { nodes: [{ role: 'owner' }, { role: 'gateway' }] }],
    ['no', 'node-not-ready', { nodes: [...HEALTHY.nodes, { role: 'loading' }] }],
    ['no', 'node-missing', { nodes: [...HEALTHY.nodes, { role: 'standby' }], silent: ['2'] }],
    ['no', 'partition-without-leader', { nodes: [{ role: 'standby' }, { role: 'standby' }] }],
    ['no', 'partition-missing', { nodes: [...HEALTHY.nodes, { role: 'gateway', problems }] }],
    ['no', 'sync-off', { syncsAlways: false }],
    ['no', 'storage-low', { freeBytes: 99 }],
    ['no', 'storage-full', { usedBytes: 1001 }],
    ['unknown', 'sync-unseen', { reporting: ['a', 'b'] }],
  ])('answers %s for %s', async (answer, code, changes) => {
    const { canLoseHost, reasons } = (await start(changes)).monitor.current();
    expect([canLoseHost, ...new Set(reasons.map((reason) => reason.code))]).toEqual([answer, code]);
  });

  it('does not answer from a stale reading', async () => {
    const { world, clock, monitor } = await start();
    expect(monitor.current().canLoseHost).toBe('yes');
    world.answered = new Promise(() => undefined);
    clock.advance(61_000);
    await setImmediate();
    expect(monitor.current()).toMatchObject({ canLoseHost: 'unknown', servers: [] });
  });

  it('takes one reading for concurrent checks', async () => {
    const { world, monitor } = await start();
    world.readings = 0;
    await Promise.all([monitor.check(), monitor.check(), monitor.check()]);
    expect(world.readings).toBe(1);
  });
});

describe('the shared storage', () => {
  it('assumes that the other nodes write as much, until the reading that the writes cause', async () => {
    const { world, storage } = await start();
    world.freeBytes = 540;
    storage.wrote(460);
    expect(storage).toMatchObject({ freeBytes: 80, isLow: true });
    await setImmediate();
    expect(storage).toMatchObject({ freeBytes: 540, isLow: false });
  });

  it('keeps room for uncommitted entries and for checkpoints', async () => {
    const { storage } = await start();
    storage.attach({ pendingBytes: 50, checkpointBytes: 30, streamFreeBytes: Infinity });
    await storage.refresh();
    expect(storage).toMatchObject({ freeBytes: 900, reserveBytes: 160 });
  });
});
