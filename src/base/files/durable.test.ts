import fs from 'node:fs';
import { join, relative } from 'node:path';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { makeDirectory, writeNewFile } from './durable.ts';

let folder: string;
let path: string;
beforeEach(() => {
  const created = temporaryFolder();
  folder = created.path;
  path = join(folder, 'file');
  return () => created.remove();
});

const write = (text: string) => writeNewFile(path, 0o600, (file) => file.writeFile(text));

/** Calls `before` ahead of each sync, with the path inside the test's folder. */
function onSync(before: (name: string) => unknown): void {
  const { open } = fs.promises;
  vi.spyOn(fs.promises, 'open').mockImplementation(async (...args) => {
    const file = await open(...args);
    const sync = file.sync.bind(file);
    file.sync = async () => {
      before(relative(folder, String(args[0])) || '.');
      await sync();
    };
    return file;
  });
}

describe.each([true, false])('a new file (hard links: %s)', (hasLinks) => {
  beforeEach(() => {
    if (!hasLinks) vi.spyOn(fs.promises, 'link').mockRejectedValue(new Error('EPERM'));
  });

  it.skipIf(process.platform === 'win32')(
    'is synced before it gets its name, and its folder after',
    async () => {
      const syncs: unknown[] = [];
      onSync((name) => syncs.push([name, fs.existsSync(path)]));
      await write('text');
      expect(syncs).toEqual([
        [expect.stringMatching(/\.partial$/), false],
        ['.', true],
      ]);
      expect(fs.readdirSync(folder)).toEqual(['file']);
      expect(fs.readFileSync(path, 'utf8')).toBe('text');
    },
  );

  it('does not replace a file that appears while it is written', async () => {
    const writing = writeNewFile(path, 0o600, () => write('other'));
    await expect(writing).rejects.toMatchObject({ code: 'EEXIST', path });
    expect(fs.readdirSync(folder)).toEqual(['file']);
    expect(fs.readFileSync(path, 'utf8')).toBe('other');
  });
});

it('names the file, and not its temporary name, in an error', async () => {
  path = join(folder, 'missing', 'file');
  await expect(write('text')).rejects.toMatchObject({ code: 'ENOENT', path });
});

describe.skipIf(process.platform === 'win32')('where directories can be synced', () => {
  it.each(['.partial', '.'])('a failed sync of %s fails the write, and leaves nothing', async (failing) => {
    onSync((name) => {
      if (name.endsWith(failing)) throw new Error('EIO');
    });
    await expect(write('text')).rejects.toThrow('EIO');
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it('the parent of every new directory is synced, and no other', async () => {
    const syncs: string[] = [];
    onSync((name) => syncs.push(name));
    expect(await makeDirectory(join(folder, 'a/b'))).toEqual([join(folder, 'a'), join(folder, 'a/b')]);
    expect(await makeDirectory(join(folder, 'a/b'))).toEqual([]);
    expect(syncs).toEqual(['.', 'a']);
  });
});
