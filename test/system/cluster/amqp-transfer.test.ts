import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { TRANSIENT } from '../../../src/connectors/amqp/topology/sharing.ts';
import { runCli } from '../../support/broker/cli.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';
import {
  clientOf,
  collect,
  manage,
  publish,
  startLocalNode,
  type LocalNode,
} from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const SUCCESS = { code: 0, error: '' };
const DURABLE = ['a', 'b', 'c', 'd'];

function partitionsInUse({ broker, placement }: LocalNode): number {
  return new Set(broker.queues('amqp.').map((queue) => placement?.partitionOf({ queue }))).size;
}

async function fill(node: LocalNode): Promise<void> {
  const client = await clientOf(node);
  const { channel } = client;
  await channel.assertExchange('kept', 'fanout');
  await channel.assertExchange('brief', 'fanout', { durable: false });
  for (const queue of DURABLE) await channel.assertQueue(queue);
  expect(partitionsInUse(node)).toBeGreaterThan(1);
  await channel.assertQueue('stream', { arguments: { 'x-queue-type': 'stream' } });
  await channel.assertQueue('transient', { durable: false });
  await channel.assertQueue('exclusive', { exclusive: true });
  await channel.assertQueue('consumed', { durable: false, autoDelete: true });
  await collect(client, 'consumed');
  for (const queue of [...DURABLE, 'stream', 'transient', 'exclusive', 'consumed'])
    for (const exchange of ['kept', 'brief']) await channel.bindQueue(queue, exchange, '');
  for (const body of ['1', '2']) channel.publish('kept', '', Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
  await channel.get('a');
}

async function expectOnlyDurable(node: LocalNode): Promise<void> {
  expect(node.broker.queues('amqp.')).toEqual(
    [...DURABLE, 'stream:delayed'].map((name) => `amqp.default.${name}`),
  );
  const names = [...DURABLE, 'stream'];
  expect((await manage(node, 'definitions')).body).toMatchObject({
    queues: names.map((name) => ({ name })),
    exchanges: [{ name: 'kept' }],
    bindings: names.map(() => ({ source: 'kept' })),
  });
  const client = await clientOf(node);
  for (const queue of ['transient', 'exclusive', 'consumed'])
    expect(await client.channel.assertQueue(queue)).toMatchObject({ messageCount: 0 });
  await publish(client, 'kept', '', '3');
  for (const queue of DURABLE) {
    const got = await collect(client, queue);
    await expect.poll(() => got).toEqual(['1', '2', '3']);
  }
  expect(await client.channel.checkQueue('stream')).toMatchObject({ messageCount: 3 });
}

describe.skipIf(natsMissing !== undefined)('a cluster with spread and transient AMQP queues', () => {
  const folder = temporaryFolder();
  const pathOf = (name: string): string => join(folder.path, name);
  let nats: NatsServers;
  const storeOf = (name: string, partitions: number) => ({
    STORE_ENGINE: 'nats',
    CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
    NATS_URL: nats.url,
    NATS_NAME: name,
    NATS_REPLICAS: '1',
    NATS_PARTITIONS: String(partitions),
  });

  beforeAll(async () => {
    nats = await startNats();
    const start = () => startLocalNode({ nats: { url: nats.url, name: 'source', partitions: 3 } });
    const nodes = [await start(), await start()] as const;
    try {
      await balanced(nodes);
      await fill(nodes[1]);
      expect(await runCli(nodes[1], ['backup', pathOf('backup')])).toMatchObject(SUCCESS);
    } finally {
      for (const node of nodes.toReversed()) await node.stop();
    }
    expect(await runStoreCommand(storeOf('source', 3), 'export', pathOf('export'))).toMatchObject(SUCCESS);
  });
  afterAll(async () => {
    await nats.stop();
    folder.remove();
  });

  it.each(['backup', 'export'])('gives one node only what is durable, from its %s', async (file) => {
    const store = pathOf(`${file}.store`);
    expect(await runStoreCommand({ STORE_PATH: store }, 'import', pathOf(file))).toMatchObject(SUCCESS);
    const node = await startLocalNode({ folder: store });
    onTestFinished(() => node.stop(0));
    expect(node.broker.registry.hasKinds(TRANSIENT)).toBe(false);
    await expectOnlyDurable(node);
  });

  it.each([
    ['backup', 4],
    ['export', 4],
    ['backup', 1],
  ])('gives a cluster only what is durable, from its %s into %i partitions', async (file, partitions) => {
    const name = `${file}${partitions}`;
    expect(await runStoreCommand(storeOf(name, partitions), 'import', pathOf(file))).toMatchObject(SUCCESS);
    const node = await startLocalNode({ nats: { url: nats.url, name, partitions } });
    onTestFinished(() => node.stop(0));
    expect(partitionsInUse(node) > 1).toBe(partitions > 1);
    await expectOnlyDurable(node);
  });
});
