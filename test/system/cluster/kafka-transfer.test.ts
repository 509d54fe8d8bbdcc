import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { autoCreate, batchOf, produce, wireOf } from '../../clients/kafka/kafka-server.ts';
import { runCli } from '../../support/broker/cli.ts';
import { startServer } from '../../support/broker/server.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { expectToCarryOn, fillStore, stateOf } from '../../support/kafka/stored-state.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import { KafkaAdminApi } from '../../clients/kafka/admin-support.ts';

const SUCCESS = { code: 0, error: '' };
const folder = temporaryFolder();
const pathOf = (name: string): string => join(folder.path, name);
afterAll(() => folder.remove());

async function startSingle(name: string): Promise<RunningBroker> {
  const server = await startServer({ connectors: ['kafka'], folder: pathOf(name), alone: true });
  onTestFinished(() => server.stop(0));
  return server;
}

/** Leaves one record released, one accepted and one locked. */
async function fillShareGroup(server: RunningBroker): Promise<void> {
  const wire = await wireOf(server);
  await autoCreate(wire, 'jobs');
  await produce(wire, 'jobs', batchOf(['a', 'b', 'c']));
  await setGroup(wire, 'workers', {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': '3600000',
  });
  const member = await new ShareMember(wire, 'ann').join('jobs');
  await member.fetch();
  await member.ack(0, 1, 'release', 'accept');
}

/** The locks that this takes end with the broker, and do not count. */
async function expectShareGroup(server: RunningBroker): Promise<void> {
  const member = await new ShareMember(await wireOf(server), 'bob').join('jobs');
  expect(await member.fetch()).toBe('0-0#2 2-2#1');
  expect(await new KafkaAdminApi(server).detail('group', 'workers')).toMatchObject({
    definition: { configs: { 'share.auto.offset.reset': 'earliest' } },
    stats: { lag: 2 },
    locks: [{ member: 'bob' }, { member: 'bob' }],
  });
}

describe.skipIf(natsMissing !== undefined)("Kafka's state", () => {
  it('survives backups and exports, from one node to a cluster and back', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const inCluster = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1', NATS_PARTITIONS: '4' };
    const original = await startSingle('original');
    const wire = await wireOf(original);
    const writer = await fillStore(wire);
    await fillShareGroup(original);
    const state = await stateOf(wire);
    expect(state).toMatchObject({
      transactions: { transactionStates: [{ transactionState: 'Ongoing' }] },
      offsets: [{ committedOffset: 2, metadata: 'note' }, { errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT }],
    });
    expect(await runCli(original, ['backup', pathOf('single.backup')])).toMatchObject(SUCCESS);
    await original.stop();
    expect(
      await runStoreCommand({ STORE_PATH: pathOf('original') }, 'export', pathOf('single.export')),
    ).toMatchObject(SUCCESS);

    expect(await runStoreCommand(inCluster, 'import', pathOf('single.export'))).toMatchObject(SUCCESS);
    const nodes = [await startKafkaNode({ url: nats.url }), await startKafkaNode({ url: nats.url })];
    await balanced(nodes);
    for (const node of nodes) expect(await stateOf(await wireOf(node))).toEqual(state);
    await expectShareGroup(nodes[1]!);
    expect(await runCli(nodes[1]!, ['backup', pathOf('cluster.backup')])).toMatchObject(SUCCESS);
    for (const node of nodes.toReversed()) await node.stop();
    expect(await runStoreCommand(inCluster, 'export', pathOf('cluster.export'))).toMatchObject(SUCCESS);
    await expectToCarryOn(await wireOf(await startKafkaNode({ url: nats.url })), writer.copy());

    for (const file of ['single.backup', 'cluster.backup', 'cluster.export']) {
      expect(
        await runStoreCommand({ STORE_PATH: pathOf(`${file}.store`) }, 'import', pathOf(file)),
      ).toMatchObject(SUCCESS);
      const server = await startSingle(`${file}.store`);
      await expectShareGroup(server);
      const restored = await wireOf(server);
      expect(await stateOf(restored), file).toEqual(state);
      await expectToCarryOn(restored, writer.copy());
    }
  });
});
