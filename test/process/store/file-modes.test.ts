import { chmodSync, lstatSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { readHolder } from '../../../src/journal/disk/lock/lock-holder.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { startServer } from '../../support/broker/server.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';

const modeOf = (path: string): string => (lstatSync(path).mode & 0o777).toString(8);

/** The modes of the files and folders below a folder, each once. The lock's socket carries no data. */
function modesIn(folder: string): ReadonlySet<string> {
  const entries = readdirSync(folder, { withFileTypes: true, recursive: true }).filter(
    (one) => !one.isSocket(),
  );
  return new Set(
    entries.map((one) => `${one.isFile() ? 'file' : 'folder'} ${modeOf(join(one.parentPath, one.name))}`),
  );
}

async function startWithMessage(folder: string) {
  const running = await startServer({ connectors: [], alone: true, folder });
  onTestFinished(() => running.stop(0));
  await running.broker.send([{ channel: channelName('jobs'), body: Buffer.from('secret') }], {
    form: 'send',
    createMissing: true,
  });
  return running;
}

describe.skipIf(process.platform === 'win32')('what holds messages', () => {
  it('is private in a new store, a backup, an export and an imported store', async () => {
    const root = folderWith({});
    const [store, backup, exported] = [join(root, 'store'), join(root, 'backup'), join(root, 'export')];
    const running = await startWithMessage(store);
    expect((await runCli(running, ['backup', backup])).code).toBe(0);
    expect(modesIn(root)).toEqual(new Set(['folder 700', 'file 600']));
    await running.stop();
    expect((await runStoreCommand({ STORE_PATH: store }, 'export', exported)).code).toBe(0);
    for (const file of [backup, exported])
      expect((await runStoreCommand({ STORE_PATH: `${file}-store` }, 'import', file)).code).toBe(0);
    expect(readdirSync(root)).toHaveLength(5);
    expect(modesIn(root)).toEqual(new Set(['folder 700', 'file 600']));
  });

  it('is private in an existing folder, which keeps its mode', async () => {
    const store = join(folderWith({}), 'store');
    mkdirSync(store);
    chmodSync(store, 0o755);
    await startWithMessage(store);
    expect([modeOf(store), modesIn(store)]).toEqual(['755', new Set(['file 600'])]);
  });
});

it("takes another user's private lock file for free only if it is empty", async () => {
  const path = join(folderWith({ lock: '' }), 'lock');
  // No mode would stop a test that runs as root.
  vi.spyOn(fs, 'readFile').mockRejectedValue(
    Object.assign(new Error('permission denied'), { code: 'EACCES' }),
  );
  expect(await readHolder(path)).toBeUndefined();
  writeFileSync(path, '{"pid":1}');
  await expect(readHolder(path)).rejects.toThrow('permission denied');
});
