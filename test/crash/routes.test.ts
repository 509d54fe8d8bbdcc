import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../src/app/read-config.ts';
import { startPolymq } from '../../src/app/start.ts';
import { Cluster, clusterMissing } from '../support/deployments/cluster.ts';
import { SingleProcess } from '../support/deployments/single-process.ts';
import { loopbackEnvironment } from '../support/broker/process.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { backUp, transfer } from './ledgers/copies.ts';
import { createRoutes, createTargets, deleteRoutes, RouteLedger } from './ledgers/routes.ts';

describe('Routes deliver every confirmed message once, in the order of its key', () => {
  const folder = temporaryFolder();
  const pathOf = (name: string): string => join(folder.path, name);
  const ledger = new RouteLedger();
  let backedUp: RouteLedger;

  beforeAll(async () => {
    const deployment = new SingleProcess();
    const { node } = deployment;
    try {
      await deployment.start();
      await createRoutes(node);
      expect(await ledger.send(node, 20)).toEqual([]);
      await backUp(deployment, pathOf('backup'));
      backedUp = ledger.fork();
      // The routes now work off their backlogs while more arrives, and are killed in the middle of that.
      await createTargets(node);
      const sending = ledger.send(node, Infinity);
      await deployment.until('more sends', () => ledger.confirmed > 400);
      await deployment.stop('SIGKILL');
      await sending;
      cpSync(deployment.folder.path, pathOf('store'), {
        recursive: true,
        filter: (path) => !path.endsWith('.socket'),
      });
      await transfer(deployment, 'export', pathOf('export'));
    } finally {
      await deployment.close();
    }
  });
  afterAll(() => folder.remove());

  it.each([
    ['SIGKILL', 'store'],
    ['an export and an import', 'export'],
    ['a backup and a restore', 'backup'],
  ])('after %s', async (_, copy) => {
    const deployment = new SingleProcess();
    onTestFinished(() => deployment.close());
    if (copy === 'store') cpSync(pathOf(copy), deployment.folder.path, { recursive: true });
    else await transfer(deployment, 'import', pathOf(copy));
    await deployment.start();
    if (copy === 'backup') await createTargets(deployment.node);
    const continued = (copy === 'backup' ? backedUp : ledger).fork();
    expect(await continued.send(deployment.node, 2)).toEqual([]);
    await continued.expectAll(deployment.node);
  });
});

describe.skipIf(clusterMissing !== undefined)('Routes in a cluster', () => {
  it('are managed through any node, and lose nothing when the node that runs them is killed', async () => {
    const cluster = new Cluster({ partitions: 3, servers: 1 });
    onTestFinished(() => cluster.close());
    const environment = { ...loopbackEnvironment(cluster.folder.path), ...(await cluster.store()) };
    cluster.nodes[0]!.start();
    const controller = await cluster.leader();
    // The second node runs in this process, where the test can see its internal queues.
    const { config } = await readConfig({ flags: new Map(), environment, all: true });
    const running = await startPolymq({ config });
    onTestFinished(() => running.stop(0));
    const other = { port: (listener: string) => running.address(listener).port };
    const ledger = new RouteLedger();
    await createRoutes(other);
    await ledger.send(other, 10);
    await createTargets(other);

    const sendUntilKilled = async (): Promise<void> => {
      while (controller.pid !== undefined) await ledger.send(other, 30);
    };
    const sending = sendUntilKilled();
    await cluster.until('more sends', () => ledger.confirmed > 200);
    await controller.end('SIGKILL');
    await sending;
    await cluster.until(
      'every source to take messages',
      async () => (await ledger.send(other, 1)).length === 0,
    );
    await ledger.expectAll(other);

    await deleteRoutes(other);
    expect(running.broker.queues('').filter((name) => name.includes('polymq-route'))).toEqual([]);
  }, 240_000);
});
