import { polymq, startBroker } from '../conformance/support/brokers.js';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { RunningBroker } from '../../src/app/index.js';
import { spawnBroker } from '../support/broker/process.js';
import { temporaryFolder } from '../support/harness/folder.js';
import { RouteLedger } from '../support/routes/ledger.js';

const folder = temporaryFolder();
const pathOf = (name: string): string => join(folder.path, name);
const [ledger, backedUp] = [new RouteLedger(), new RouteLedger()];

beforeAll(async () => {
  const spawned = await spawnBroker({ folder: pathOf('killed'), readyTimeoutMs: 110_000 });
  const broker = { address: (name: string) => spawned.addresses.get(name) } as RunningBroker;
  try {
    await ledger.createRoutes(broker);
    await ledger.send(broker, 20);
    await polymq({ POLYMQ_API: `http://127.0.0.1:${spawned.port('api')}` }, 'backup', pathOf('backup'));
    backedUp.copy(ledger);
    // The routes now work off their backlogs while more arrives, and are killed in the middle of that.
    await ledger.createTargets(broker);
    const sending = ledger.send(broker, Infinity);
    await vi.waitUntil(() => ledger.confirmed > 400, { timeout: 100_000, interval: 5 });
    await spawned.kill('SIGKILL');
    await sending;
  } finally {
    await spawned.kill('SIGKILL');
  }
  cpSync(pathOf('killed'), pathOf('copy'), { recursive: true, filter: (path) => !path.endsWith('.socket') });
  await polymq({ STORE_PATH: pathOf('copy') }, 'store', 'export', pathOf('export'));
  await polymq({ STORE_PATH: pathOf('imported') }, 'store', 'import', pathOf('export'));
  await polymq({ STORE_PATH: pathOf('restored') }, 'store', 'import', pathOf('backup'));
}, 240_000);
afterAll(() => folder.remove());

describe('Routes deliver every confirmed message once, in the order of its key', () => {
  it.each([
    ['SIGKILL', 'killed', ledger],
    ['an export and an import', 'imported', ledger],
    ['a backup and a restore', 'restored', backedUp],
  ])('after %s', async (_, store, sent) => {
    const broker = await startBroker({ STORE_ENGINE: 'disk', STORE_PATH: pathOf(store) });
    if (sent === backedUp) await sent.createTargets(broker);
    const continued = new RouteLedger().copy(sent);
    await continued.send(broker, 2);
    expect(continued.confirmed).toBe(sent.confirmed + 18);
    await continued.expectAll(broker);
  });
});
