import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { exportStore, importStore } from '../../../src/app/store/stopped-store.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { askLines, linesConfig } from '../../support/lines-connector/client.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { getJson, listResources, ResourceClient } from '../../support/protocol-helpers/resources.ts';

// The one line that adds the connector to the list.
vi.mock('../../../src/app/connector-list.ts', async (original) => ({
  CONNECTORS: [
    ...(await original<{ CONNECTORS: readonly unknown[] }>()).CONNECTORS,
    (await import('../../support/lines-connector/descriptor.ts')).linesDescriptor,
  ],
}));

/** Enough boxes that some would land in another partition if nothing kept them in the controller's. */
const BOXES = ['a', 'b', 'c', 'd'].map((name) => ({ name, note: '' }));
const PATIENT = { timeout: 60_000 };

async function expectBoxesInControllerPartition(node: RunningBroker): Promise<void> {
  for (const { name } of BOXES)
    expect(await getJson(node, `/api/v1/cluster?channel=lines.${name}`)).toMatchObject({
      channel: { partition: 0 },
    });
}

describe.skipIf(natsMissing !== undefined)('a connector that is added to the list', () => {
  it('runs on the controller, is reached through every node, and moves to another cluster', async () => {
    const [folder, nats] = [temporaryFolder(), await startNats()];
    const nodes: RunningBroker[] = [];
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.stop(0)));
      await nats.stop();
      folder.remove();
    });
    const configOf = (name: string, boxes = BOXES): ConfigOverrides => ({
      ...linesConfig({ enable: true, boxes }),
      store: { engine: 'nats' },
      nats: { url: nats.url, name, replicas: 1, partitions: 2 },
    });
    const start = async (config: ConfigOverrides): Promise<RunningBroker> => {
      const node = await startPolymq({ config });
      nodes.push(node);
      return node;
    };

    const controller = await start(configOf('source'));
    const other = await start(configOf('source'));
    expect((await getJson(other, '/ready'))['addresses']).toContainEqual(other.address('lines'));
    await expectBoxesInControllerPartition(other);
    expect((await listResources(other, 'lines-box')).map(({ id }) => id)).toEqual(['a', 'b', 'c', 'd']);
    await expect((await ResourceClient.of(other)).delete('lines-box', 'a')).rejects.toThrow(
      'controller partition',
    );
    expect(await askLines(other, 'PUT a first red')).toMatch(/^OK /);
    expect(await askLines(other, 'PUT a second blue')).toMatch(/^OK /);
    expect(await getJson(other, '/api/v1/queues/lines.a/messages?max=1')).toMatchObject({
      messages: [{ body: 'first', tags: { colour: 'red' } }],
    });

    await controller.stop();
    await expect.poll(() => askLines(other, 'PUT b word red').catch(String), PATIENT).toMatch(/^OK /);
    expect(await askLines(other, 'TAKE a', 'DONE')).toMatch(/^OK first /);
    await other.stop();

    const file = join(folder.path, 'export');
    const parts = { clock: new SystemClock(), ids: new SystemIds(), log: silentLog };
    await exportStore({ ...parts, config: configFrom(configOf('source')) }, file);
    await importStore({ ...parts, config: configFrom(configOf('target')) }, file);
    const target = await start(configOf('target', []));
    await expectBoxesInControllerPartition(target);
    expect(await askLines(target, 'TAKE a', 'DONE')).toMatch(/^OK second /);
  });
});
