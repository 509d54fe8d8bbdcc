import { existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../../test/support/harness/folder.ts';
import { nodeFiles } from './node-files.ts';

let folder: ReturnType<typeof temporaryFolder>;
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(() => folder.remove());

describe('makeDirectory', () => {
  it('creates missing parents and accepts an existing directory', async () => {
    const path = join(folder.path, 'a/b/c');
    await nodeFiles.makeDirectory(path);
    await nodeFiles.makeDirectory(path);
    await nodeFiles.makeDirectory(`${path}/`);
    await nodeFiles.makeDirectory('/');
    expect(statSync(path).isDirectory()).toBe(true);
  });

  it('follows a symlink to a directory', async () => {
    mkdirSync(join(folder.path, 'real'));
    symlinkSync('real', join(folder.path, 'link'));
    await nodeFiles.makeDirectory(join(folder.path, 'link'));
    await nodeFiles.makeDirectory(join(folder.path, 'link/store'));
    expect(existsSync(join(folder.path, 'real/store'))).toBe(true);
  });

  it('succeeds for concurrent callers', async () => {
    const path = join(folder.path, 'a/b/c');
    await Promise.all(Array.from({ length: 8 }, () => nodeFiles.makeDirectory(path)));
    expect(statSync(path).isDirectory()).toBe(true);
  });
});

/** Node's `recursive` option loops forever in some of these cases. */
describe('makeDirectory rejects', () => {
  it('a dangling symlink', async () => {
    symlinkSync('nowhere', join(folder.path, 'link'));
    await expect(nodeFiles.makeDirectory(join(folder.path, 'link'))).rejects.toMatchObject({
      code: 'EEXIST',
    });
    await expect(nodeFiles.makeDirectory(join(folder.path, 'link/store'))).rejects.toMatchObject({
      code: 'EEXIST',
    });
  });

  it.skipIf(!existsSync('/proc/self'))('a path in a file system that cannot create directories', async () => {
    for (const path of ['/proc/nope', '/proc/nope/deep'])
      await expect(nodeFiles.makeDirectory(path)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('a path that is a file or passes through one', async () => {
    const file = join(folder.path, 'file');
    writeFileSync(file, '');
    await expect(nodeFiles.makeDirectory(file)).rejects.toMatchObject({ code: 'EEXIST' });
    await expect(nodeFiles.makeDirectory(join(file, 'store'))).rejects.toMatchObject({ code: 'ENOTDIR' });
  });
});
