import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { configFrom, readConfig, unknownVariables } from '../../../src/app/read-config.ts';
import { exportStore, importStore } from '../../../src/app/store/stopped-store.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { runCli } from '../../support/broker/cli.ts';
import { FREE_PORTS } from '../../support/broker/dev.ts';
import { loopbackEnvironment } from '../../support/broker/process.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { askLines, linesConfig } from '../../support/lines-connector/client.ts';
import type { LinesConfig } from '../../support/lines-connector/config.ts';
import { getJson, listResources, ResourceClient } from '../../support/protocol-helpers/resources.ts';

// The one line that adds the connector to the list.
vi.mock('../../../src/app/connector-list.ts', async (original) => ({
  CONNECTORS: [
    ...(await original<{ CONNECTORS: readonly unknown[] }>()).CONNECTORS,
    (await import('../../support/lines-connector/descriptor.ts')).linesDescriptor,
  ],
}));

const folder = temporaryFolder();
afterAll(() => folder.remove());

const INBOX = { name: 'inbox', note: 'first' };

async function start(store: string, lines: Partial<LinesConfig>): Promise<RunningBroker> {
  const running = await startPolymq({
    config: { ...linesConfig(lines), store: { path: join(folder.path, store) } },
  });
  onTestFinished(() => running.stop(0));
  return running;
}

describe('a connector that is added to the list', () => {
  const read = (environment: Record<string, string>, all = false) =>
    readConfig({ flags: new Map(), environment, all });

  it('is configured by the file, the environment and --all', async () => {
    const file = join(folder.path, 'polymq.yaml');
    writeFileSync(file, 'connectors:\n  lines:\n    port: 7001\n    boxes: [{ name: inbox, note: first }]\n');
    const environment = { POLYMQ_CONFIG: file, CONNECTORS_LINES_ENABLE: 'true' };
    expect((await read(environment)).config.connectors).toHaveProperty('lines', {
      enable: true,
      port: 7001,
      connectionsMax: 1000,
      boxes: [INBOX],
      scrolls: [],
    });
    expect((await read({})).config.connectors).toHaveProperty('lines.enable', false);
    expect((await read({}, true)).config.connectors).toHaveProperty('lines.enable', true);
    expect(unknownVariables({ ...environment, CONNECTORS_LINES_PROT: '1' })).toEqual([
      'CONNECTORS_LINES_PROT',
    ]);
  });

  it('has its port checked against the others', async () => {
    await expect(read({ CONNECTORS_LINES_ENABLE: 'true', CONNECTORS_LINES_PORT: '8080' })).rejects.toThrow(
      'CONNECTORS_LINES_PORT: port 8080 is already used by API_PORT',
    );
  });

  it('appears in /ready, the resource list and the command line, with what it declares', async () => {
    const running = await start('served', { enable: true, boxes: [INBOX] });
    expect((await getJson(running, '/ready'))['addresses']).toContainEqual(running.address('lines'));
    expect(await listResources(running, 'lines-box')).toEqual([
      {
        kind: 'lines-box',
        id: 'inbox',
        type: 'Lines box',
        name: 'inbox',
        channel: 'lines.inbox',
        definition: INBOX,
        links: [],
      },
    ]);
    expect(await listResources(running, 'native-queue')).toEqual([]);
    expect((await runCli(running, ['send', 'lines.inbox', 'hello'])).error).toBe('');
    expect(await askLines(running, 'TAKE inbox', 'DONE')).toMatch(/^OK hello /);
    expect((await runCli(running, ['queues', 'delete', 'lines.inbox'])).error).toContain(
      "belongs to Lines box 'inbox'",
    );
    await (await ResourceClient.of(running)).delete('lines-box', 'inbox');
    expect(await askLines(running, 'PUT inbox word red')).toMatch(/^ERROR not-found/);
  });

  it('gets a free port from the test helpers', () => {
    for (const variables of [FREE_PORTS, loopbackEnvironment(folder.path)])
      expect(variables).toHaveProperty('CONNECTORS_LINES_PORT', '0');
  });

  it('keeps a field that an update does not list', async () => {
    const running = await start('updated', { enable: true, boxes: [INBOX] });
    await new AdminApi(running).call('PATCH', 'resources/lines-box/inbox', {});
    expect(await listResources(running, 'lines-box')).toMatchObject([{ definition: INBOX }]);
  });

  it('stops the start with the place of a declaration that fails', async () => {
    await expect(start('refused', { enable: true, boxes: [{ name: 'a b', note: '' }] })).rejects.toThrow(
      'connectors.lines.boxes[0] (a b): a channel name cannot',
    );
  });

  it('keeps its resources and messages through an export and an import', async () => {
    const source = await start('source', { enable: true, boxes: [INBOX] });
    expect(await askLines(source, 'PUT inbox word red')).toMatch(/^OK /);
    await source.stop();
    const file = join(folder.path, 'export');
    const partsOf = (store: string) => ({
      config: configFrom({ store: { path: join(folder.path, store) } }),
      clock: new SystemClock(),
      ids: new SystemIds(),
      log: silentLog,
    });
    await exportStore(partsOf('source'), file);
    await importStore(partsOf('target'), file);

    const disabled = await start('target', { enable: false });
    expect(await listResources(disabled, 'lines-box')).toMatchObject([{ definition: INBOX }]);
    await expect((await ResourceClient.of(disabled)).delete('lines-box', 'inbox')).rejects.toThrow(
      'connector is not running',
    );
    await disabled.stop();

    const target = await start('target', { enable: true, boxes: [{ ...INBOX, note: 'second' }] });
    expect(await listResources(target, 'lines-box')).toMatchObject([{ definition: { note: 'second' } }]);
    expect(await askLines(target, 'TAKE inbox', 'DONE')).toMatch(/^OK word /);
  });
});
