import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { startServer } from '../../support/broker/server.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';
import { clientOf, PATIENTLY, statusOf, type LocalNode } from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const QUEUES = Array.from({ length: 12 }, (_, i) => `q${i}`);

describe.skipIf(natsMissing !== undefined)('a cluster that grows', () => {
  let nats: NatsServers;
  beforeAll(async () => void (nats = await startNats()));
  afterAll(() => nats.stop());

  async function start(name: string, initialNodes: number, spreadVhosts = ''): Promise<LocalNode> {
    const config = {
      store: { engine: 'nats' },
      nats: { url: nats.url, name, replicas: 1, partitions: 3, leaseMs: 20_000, initialNodes },
      connectors: { amqp: { spreadVhosts } },
    } as const;
    const node = await startServer({ connectors: ['amqp'], alone: true, config });
    onTestFinished(() => node.stop(0));
    return Object.assign(node, { port: (listener: string) => node.address(listener).port });
  }

  async function fill(node: LocalNode, queues: readonly string[]): Promise<void> {
    const { connection, channel } = await clientOf(node);
    for (const queue of queues) {
      await channel.assertQueue(queue);
      channel.sendToQueue(queue, Buffer.from(queue), { persistent: true });
    }
    await channel.waitForConfirms();
    await connection.close();
  }

  const partitionOf = async (node: LocalNode, queue: string): Promise<number> =>
    (await statusOf(node, `?channel=amqp.default.${queue}`)).channel.partition;

  /** The number of queues that each node leads, among the nodes that lead some. */
  async function shares(node: LocalNode): Promise<number[]> {
    const { partitions = [] } = await statusOf(node);
    const counts = new Map<string | undefined, number>();
    for (const queue of QUEUES) {
      const { owner } = partitions[await partitionOf(node, queue)]!;
      counts.set(owner, (counts.get(owner) ?? 0) + 1);
    }
    return counts.has(undefined) ? [] : [...counts.values()];
  }

  it('shares its existing queues evenly among twice as many nodes', async () => {
    const [first] = await Promise.all([start('doubled', 2), start('doubled', 2)]);
    await fill(first, QUEUES);
    await expect.poll(() => shares(first), PATIENTLY).toEqual([6, 6]);
    // A chart gives the added nodes the new number of replicas.
    const [added] = await Promise.all([start('doubled', 4), start('doubled', 4)]);
    await expect.poll(() => shares(added), PATIENTLY).toEqual([3, 3, 3, 3]);
    const status = await statusOf(added);
    expect(status.partitions).toHaveLength(5);
    expect(status.withoutWork).toBeUndefined();
    const { connection, channel } = await clientOf(added);
    for (const queue of QUEUES)
      expect(await channel.get(queue)).toMatchObject({ content: Buffer.from(queue) });
    await connection.close();
  });

  it('keeps the placement that it began with, and names the nodes that cannot get work', async () => {
    await (await start('older', 0)).stop();
    const nodes = [await start('older', 3), await start('older', 3), await start('older', 3)];
    const node = nodes[2]!;
    await fill(node, ['new']);
    expect(await partitionOf(node, 'new')).toBe(0);
    const idle = async () => (await statusOf(node)).withoutWork;
    await expect.poll(idle, PATIENTLY).toEqual({ nodes: [expect.any(String)], partitionsAdvised: 7 });
    expect((await statusOf(node)).partitions).toHaveLength(3);
    const { out } = await runCli(node, ['cluster', 'status']);
    expect(out).toMatch(/cannot get any queues.*: \w{8}.*\nSet NATS_PARTITIONS=7 /);
  });

  it("leaves the choice of AMQP's virtual hosts to their setting", async () => {
    const node = await start('chosen', 2, '*,-/');
    await fill(node, ['kept']);
    expect(await partitionOf(node, 'kept')).toBe(0);
  });

  it('begins in the same way from an import', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const file = join(folder.path, 'backup');
    const single = await startServer({ connectors: ['amqp'], alone: true });
    const source = Object.assign(single, { port: (listener: string) => single.address(listener).port });
    await fill(source, QUEUES);
    await runCli(source, ['backup', file]);
    await single.stop();
    const store = { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_NAME: 'imported', NATS_REPLICAS: '1' };
    const sizes = { NATS_PARTITIONS: '3', NATS_INITIAL_NODES: '2' };
    expect(await runStoreCommand({ ...store, ...sizes }, 'import', file)).toMatchObject({ code: 0 });
    const node = await start('imported', 2);
    await fill(node, ['new']);
    const partitions = await Promise.all([...QUEUES, 'new'].map((queue) => partitionOf(node, queue)));
    expect(new Set(partitions)).toEqual(new Set([1, 2, 3, 4]));
  });
});
