// Real nodes of earlier releases: this version refuses to run beside them, and migrates their data once they have stopped.
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  builtRelease,
  RELEASE_BEFORE_NODE_26,
  RELEASE_BEFORE_SHARE_GROUPS,
  RELEASE_BEFORE_FINALIZE,
  RELEASE_BEFORE_KAFKA,
} from '../../../scripts/build-release.ts';
import { KEYED_KINDS } from '../../../src/connectors/kafka/partitioned/records.ts';
import { wireOf } from '../../clients/kafka/kafka-server.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';
import { expectToCarryOn, fillStore, stateOf } from '../../support/kafka/stored-state.ts';

const PATIENTLY = { timeout: 60_000, interval: 200 };
const LEASE_MS = 5_000;
const isReleaseMissing = [
  RELEASE_BEFORE_NODE_26,
  RELEASE_BEFORE_SHARE_GROUPS,
  RELEASE_BEFORE_FINALIZE,
  RELEASE_BEFORE_KAFKA,
].some((commit) => builtRelease(commit) === undefined);

async function setUp(partitions = 4) {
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
    start: () => startKafkaNode({ url: nats.url, partitions, leaseMs: LEASE_MS }),
    startRelease: async (commit: string) => {
      const main = join(builtRelease(commit)!, 'dist/app/main.js');
      const node = await spawnBroker({ folder: '', environment, main, nodeFlags: UNOPTIMIZED });
      onTestFinished(async () => {
        await node.kill();
      });
      return node;
    },
  };
}

async function wireTo(node: BrokerProcess): Promise<KafkaWireClient> {
  const wire = await KafkaWireClient.connect(node.port('kafka'));
  onTestFinished(() => wire.close());
  return wire;
}

describe.skipIf(natsMissing !== undefined || isReleaseMissing)('this version', { timeout: 300_000 }, () => {
  it('refuses 0.1.0 with one partition, and leaves its store as it is', async () => {
    const { start, startRelease } = await setUp(1);
    const old = await startRelease(RELEASE_BEFORE_KAFKA);
    await expect(start()).rejects.toThrow('a release before 0.7.0');
    await old.kill('SIGTERM');
    await (await start()).stop();
    await startRelease(RELEASE_BEFORE_KAFKA);
  });

  it.each([
    ['0.4.0', RELEASE_BEFORE_FINALIZE],
    ['0.6.0', RELEASE_BEFORE_SHARE_GROUPS],
  ])(
    'refuses %s, migrates once that is killed, and leaves the way back to 0.7.0 open',
    async (_name, commit) => {
      const { start, startRelease } = await setUp();
      const old = await startRelease(commit);
      const writer = await fillStore(await wireTo(old));
      await expect(start()).rejects.toThrow('Upgrade every node to 0.7.0');
      const state = await stateOf(await wireTo(old));
      await old.kill();

      const nodes = await Promise.all([start(), start(), start()]);
      await balanced(nodes);
      const { registry } = nodes[0].broker;
      await expect
        .poll(() => KEYED_KINDS.filter(({ kind }) => registry.count(kind) > 0), PATIENTLY)
        .toEqual([]);
      expect(await stateOf(await wireOf(nodes[0]))).toEqual(state);
      await Promise.all(nodes.map((node) => node.stop(0)));

      await expect(startRelease(commit)).rejects.toThrow(/(format|version) 14/);
      const wire = await wireTo(await startRelease(RELEASE_BEFORE_NODE_26));
      await vi.waitFor(async () => expect(await stateOf(wire)).toEqual(state), PATIENTLY);
      await expectToCarryOn(wire, writer);
    },
  );

  it('refuses 0.7.0 until its upgrade is finalized', async () => {
    const { start, startRelease } = await setUp();
    await (await startRelease(RELEASE_BEFORE_FINALIZE)).kill('SIGTERM');
    const previous = await startRelease(RELEASE_BEFORE_NODE_26);
    await expect(start()).rejects.toThrow('its earlier upgrade was not finalized');
    await fetch(`http://127.0.0.1:${previous.port('api')}/api/v1/cluster/finalize`, { method: 'POST' });
    await start();
  });
});
