import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import type { BrokerProcess, ProcessOptions } from '../../support/broker/process.ts';
import { isBuildFresh, spawnBroker } from '../../support/broker/process.ts';

/**
 * On request, prints the size of V8's young generation in KiB, keeps many objects alive for a while, and prints the
 * size again.
 */
const WATCH = `
import { getHeapSpaceStatistics } from 'node:v8';
const size = () => getHeapSpaceStatistics().find((one) => one.space_name === 'new_space').space_size / 1024;
process.on('SIGUSR2', () => {
  const before = size();
  const held = [];
  for (let i = 0; i < 2_000_000; i++) held[i % 200_000] = { i };
  console.error('young ' + before + ' ' + size());
});`;

const built = isBuildFresh();

let folder: ReturnType<typeof temporaryFolder>;
const brokers: BrokerProcess[] = [];
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(async () => {
  for (const broker of brokers.splice(0)) await broker.kill();
  folder.remove();
});

async function start(options: Partial<ProcessOptions> = {}): Promise<BrokerProcess> {
  const broker = await spawnBroker({
    folder: folder.path,
    args: ['--connectors-amqp-enable'],
    nodeFlags: importing(WATCH),
    ...options,
  });
  brokers.push(broker);
  return broker;
}

const importing = (script: string): string[] => [
  '--max-semi-space-size=16',
  '--import',
  `data:text/javascript,${encodeURIComponent(script)}`,
];

/** The size of the young generation in KiB, when idle and after use. */
async function young({ pid, errorOutput }: BrokerProcess): Promise<{ atRest: number; used: number }> {
  process.kill(pid, 'SIGUSR2');
  const said = /young (\d+) (\d+)/;
  await expect.poll(errorOutput, { timeout: 20_000 }).toMatch(said);
  const [, atRest, used] = said.exec(errorOutput()) ?? [];
  return { atRest: Number(atRest), used: Number(used) };
}

it.skipIf(!built)(
  'the optimizing compiler is off while the program loads, and on once it serves',
  async () => {
    const script = `process.on('SIGUSR2', () => {
    const f = () => %IsBeingInterpreted();
    %PrepareFunctionForOptimization(f); f(); %OptimizeFunctionOnNextCall(f);
    console.error('interpreted: ' + f());
  });`;
    const { pid, errorOutput } = await start({ nodeFlags: ['--allow-natives-syntax', ...importing(script)] });
    process.kill(pid, 'SIGUSR2');
    await expect.poll(errorOutput, { timeout: 20_000 }).toContain('interpreted: false');
  },
);

// When run from source, the TypeScript loader has already grown the young generation.
describe.skipIf(!built)('the young generation', () => {
  it('grows with use, but not during the start', async () => {
    const { atRest, used } = await young(await start());
    // A start that grows it leaves 16384 KiB. The work after `ready` may double it once.
    expect(atRest).toBeLessThanOrEqual(4096);
    expect(used).toBeGreaterThan(8192);
  });

  it.skipIf(natsMissing !== undefined)('grows with use on a node that forwards, too', async () => {
    const nats = await startNats();
    try {
      const environment = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1' };
      await start({ environment });
      expect((await young(await start({ environment, line: 'standby' }))).used).toBeGreaterThan(8192);
    } finally {
      await nats.stop();
    }
  });
});
