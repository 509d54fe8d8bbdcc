// The previous release's own build, on stores whose features this version has recorded.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { builtRelease, RELEASE } from '../../../scripts/build-release.ts';
import { featuresInUse, STORE_FEATURES } from '../../../src/core/ports/store-features.ts';
import { WINDOWS_USED } from '../../../src/core/window-types.ts';
import { autoCreate, wireOf } from '../../clients/kafka/kafka-server.ts';
import { runCli } from '../../support/broker/cli.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { startServer } from '../../support/broker/server.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { NODE_STORE_FEATURES } from '../../support/core/store-features.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { ShareMember } from '../../support/kafka/share-member.ts';
import { expectToCarryOn, fillStore, stateOf } from '../../support/kafka/stored-state.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';

const release = builtRelease(RELEASE);
const main = join(release ?? '', 'dist/app/main.js');
const PATIENTLY = { timeout: 60_000, interval: 200 };
const LEASE_MS = 5_000;

async function startRelease(folder: string, environment = {}) {
  const node = await spawnBroker({ folder, environment, main, nodeFlags: UNOPTIMIZED });
  onTestFinished(() => node.kill().then(() => undefined));
  return { node, wire: await wireTo(node) };
}

async function wireTo(node: BrokerProcess): Promise<KafkaWireClient> {
  const wire = await KafkaWireClient.connect(node.port('kafka'));
  onTestFinished(() => wire.close());
  return wire;
}

describe.skipIf(release === undefined)('the previous release', { timeout: 180_000 }, () => {
  it('opens the store of a single node, and imports its backup', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const pathOf = (name: string): string => join(folder.path, name);
    await (await startRelease(pathOf('store'))).node.kill();

    const running = await startServer({ connectors: ['kafka'], folder: pathOf('store'), alone: true });
    onTestFinished(() => running.stop(0));
    expect(featuresInUse(running.broker.registry).toSorted()).toEqual(NODE_STORE_FEATURES);
    const writer = await fillStore(await wireOf(running));
    const state = await stateOf(await wireOf(running));
    expect(await runCli(running, ['backup', pathOf('backup')])).toMatchObject({ code: 0 });
    await running.stop();

    const env = { STORE_PATH: pathOf('restored') };
    execFileSync(process.execPath, [main, 'store', 'import', pathOf('backup')], { env });
    expect(await stateOf((await startRelease(pathOf('restored'))).wire)).toEqual(state);
    const { wire } = await startRelease(pathOf('store'));
    expect(await stateOf(wire)).toEqual(state);
    await expectToCarryOn(wire, writer);
  });

  describe.skipIf(natsMissing !== undefined)('in a cluster', () => {
    async function setUp(partitions: number) {
      const nats = await startNats();
      onTestFinished(() => nats.stop());
      const environment = {
        STORE_ENGINE: 'nats',
        NATS_URL: nats.url,
        NATS_REPLICAS: '1',
        NATS_PARTITIONS: String(partitions),
        NATS_LEASE_MS: String(LEASE_MS),
      };
      return {
        startOld: () => startRelease('', environment),
        startNew: () => startKafkaNode({ url: nats.url, partitions, leaseMs: LEASE_MS }),
      };
    }

    it.each([false, true])(
      "records every feature as the controller's leader when a new node joins (with a share group: %s)",
      async (hasShareGroup) => {
        const { startOld, startNew } = await setUp(3);
        const { wire } = await startOld();
        await autoCreate(wire, 'jobs');
        if (hasShareGroup) await new ShareMember(wire, 'ann').join('jobs');

        const { registry } = (await startNew()).broker;
        expect(new Set(featuresInUse(registry))).toEqual(new Set(STORE_FEATURES.keys()));
        // Without this entry, a metadata request does not wait for the other nodes.
        expect(registry.get(WINDOWS_USED.kind, WINDOWS_USED.key) !== undefined).toBe(hasShareGroup);
      },
    );

    it('leads a single partition again after a standby has taken over and recorded every feature', async () => {
      const { startOld, startNew } = await setUp(1);
      const old = await startOld();
      const writer = await fillStore(old.wire);
      const state = await stateOf(old.wire);
      const starting = startNew();
      const members = async (): Promise<unknown> =>
        (await fetch(`http://127.0.0.1:${old.node.port('api')}/api/v1/cluster`)).json();
      await expect.poll(members, PATIENTLY).toMatchObject({ members: [{}, {}] });
      await old.node.kill();

      const node = await starting;
      expect(featuresInUse(node.broker.registry).toSorted()).toEqual(NODE_STORE_FEATURES);
      expect(await stateOf(await wireOf(node))).toEqual(state);
      await node.stop();

      const { wire } = await startOld();
      await vi.waitFor(async () => expect(await stateOf(wire)).toEqual(state), PATIENTLY);
      await expectToCarryOn(wire, writer);
    });
  });
});
