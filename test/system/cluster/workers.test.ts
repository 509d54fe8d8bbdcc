// The contract of every kind of worker. The kinds are those that the source declares.
import { startBroker } from '../../connector-rules/support/brokers.ts';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { Supervisor } from '../../../src/connectors/kit/delivery/supervisor.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { LocalBroker } from '../../../src/core/local-broker.ts';
import { Hook } from '../../clients/aws/sns-rig.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { CASES, settingsFor, type Remove } from './worker-cases.ts';

const SOURCE = join(import.meta.dirname, '../../../src');
const PATIENT = { timeout: 60_000, interval: 50 };

function declaredKinds(): string[] {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' });
  const declarations = files
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
    .flatMap((file) => readFileSync(join(SOURCE, file), 'utf8').split('new Supervisor').slice(1));
  return declarations.map((text) => /\bkind: '([^']+)'/.exec(text)?.[1] ?? 'a kind without a name');
}

/** Watches the supervisors of all brokers in this process. */
async function observe() {
  onTestFinished(() => void vi.restoreAllMocks());
  const starts = vi.spyOn(Supervisor.prototype, 'start');
  // A replay cannot finish while its archive cannot be read.
  vi.spyOn(LocalBroker.prototype, 'readLog').mockRejectedValue(new BrokerError('unavailable', 'held'));
  const hook = await Hook.start();
  onTestFinished(() => hook.stop());
  const supervisors = () => [...new Set(starts.mock.contexts as Supervisor<unknown>[])];
  /** A key that runs twice is listed twice. */
  const keysOf = (kind: string) =>
    supervisors()
      .filter((one) => one.kind === kind)
      .flatMap((one) => Array.from(one.entries(), ([key]) => key))
      .sort();
  const running = () => Object.fromEntries(Object.keys(CASES).map((kind) => [kind, keysOf(kind)]));
  const removals = new Map<string, Remove>();
  return {
    settings: settingsFor(hook),
    running,
    left: () => supervisors().flatMap((one) => one.all().map(() => one.kind)),
    async defineAll(node: RunningBroker) {
      for (const [kind, define] of Object.entries(CASES)) {
        const remove = await define(node, hook);
        if (remove !== undefined) removals.set(kind, remove);
        await expect.poll(() => keysOf(kind), { ...PATIENT, message: kind }).not.toEqual([]);
      }
    },
    async expectNoneOfRemovable() {
      for (const kind of removals.keys())
        await expect.poll(() => keysOf(kind), { ...PATIENT, message: kind }).toEqual([]);
    },
    async removeAll(node: RunningBroker) {
      for (const remove of removals.values()) await remove(node);
    },
  };
}

describe('every kind of worker', () => {
  it('has a case here', () => {
    expect(Object.keys(CASES).sort()).toEqual(declaredKinds().sort());
  });

  it('starts with its definition, ends with a reset or the broker, returns after a restart, and ends when it is removed', async () => {
    const workers = await observe();
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const settings = { ...workers.settings, STORE_ENGINE: 'disk', STORE_PATH: folder.path };
    const first = await startBroker({ ...settings, TEST_API_ENABLE: 'true' });
    await workers.defineAll(first);
    await new AdminApi(first).call('POST', 'test/reset', {});
    await workers.expectNoneOfRemovable();
    await workers.defineAll(first);
    const before = workers.running();
    await first.stop(0);
    await expect.poll(workers.left, PATIENT).toEqual([]);
    const second = await startBroker(settings);
    await expect.poll(workers.running, PATIENT).toEqual(before);
    await workers.removeAll(second);
    await workers.expectNoneOfRemovable();
  });

  it.skipIf(natsMissing !== undefined)(
    'runs on one node of a cluster, and follows its partition',
    async () => {
      const nats = await startNats();
      onTestFinished(() => nats.stop());
      const workers = await observe();
      const settings = {
        ...workers.settings,
        STORE_ENGINE: 'nats',
        NATS_URL: nats.url,
        NATS_REPLICAS: '1',
        NATS_PARTITIONS: '4',
        NATS_LEASE_MS: '10000',
      };
      const first = await startBroker(settings);
      await workers.defineAll(first);
      const onOneNode = workers.running();
      const second = await startBroker(settings);
      await balanced([first, second]);
      await expect.poll(workers.running, PATIENT).toEqual(onOneNode);
      await first.stop(5_000);
      await vi.waitUntil(() => second.placement?.isHere('home'), PATIENT);
      await expect.poll(workers.running, PATIENT).toEqual(onOneNode);
      await workers.removeAll(second);
      await workers.expectNoneOfRemovable();
      await second.stop(0);
      await expect.poll(workers.left, PATIENT).toEqual([]);
    },
  );
});
