import { existsSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../../test/support/folder.js';
import { nodeFiles } from './node-files.js';

let folder: ReturnType<typeof temporaryFolder>;
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(() => folder.remove());

describe('a directory is made', () => {
  it('with those above it, and may be there already', async () => {
    const path = join(folder.path, 'a/b/c');
    await nodeFiles.makeDirectory(path);
    await nodeFiles.makeDirectory(path);
    await nodeFiles.makeDirectory(`${path}/`);
    await nodeFiles.makeDirectory('/');
    expect(statSync(path).isDirectory()).toBe(true);
  });

  it('behind a link to one', async () => {
    mkdirSync(join(folder.path, 'real'));
    symlinkSync('real', join(folder.path, 'link'));
    await nodeFiles.makeDirectory(join(folder.path, 'link'));
    await nodeFiles.makeDirectory(join(folder.path, 'link/store'));
    expect(existsSync(join(folder.path, 'real/store'))).toBe(true);
  });

  it('by several at once', async () => {
    const path = join(folder.path, 'a/b/c');
    await Promise.all(Array.from({ length: 8 }, () => nodeFiles.makeDirectory(path)));
    expect(statSync(path).isDirectory()).toBe(true);
  });
});

/** Where Node's own way with `recursive` goes round for ever. */
describe('a directory that cannot be made is refused', () => {
  it('where a link leads nowhere', async () => {
    symlinkSync('nowhere', join(folder.path, 'link'));
    await expect(nodeFiles.makeDirectory(join(folder.path, 'link'))).rejects.toMatchObject({
      code: 'EEXIST',
    });
    await expect(nodeFiles.makeDirectory(join(folder.path, 'link/store'))).rejects.toMatchObject({
      code: 'EEXIST',
    });
  });

  it.skipIf(!existsSync('/proc/self'))('where the file system makes none', async () => {
    for (const path of ['/proc/nope', '/proc/nope/deep'])
      await expect(nodeFiles.makeDirectory(path)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('where a file is, or a file stands on the way', async () => {
    const file = join(folder.path, 'file');
    writeFileSync(file, '');
    await expect(nodeFiles.makeDirectory(file)).rejects.toMatchObject({ code: 'EEXIST' });
    await expect(nodeFiles.makeDirectory(join(file, 'store'))).rejects.toMatchObject({ code: 'ENOTDIR' });
  });
});
