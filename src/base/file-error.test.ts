import { mkdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { pathOf, reasonOf } from './file-error.ts';

function thrownBy(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}

describe('the reason for a file error', () => {
  it('omits the system call and the path', () => {
    const folder = temporaryFolder();
    try {
      const missing = thrownBy(() => readFileSync(`${folder.path}/a, open`));
      expect(reasonOf(missing)).toBe('no such file or directory (ENOENT)');
      expect(pathOf(missing)).toBe(`${folder.path}/a, open`);
      expect(reasonOf(thrownBy(() => readFileSync(folder.path)))).toBe(
        'illegal operation on a directory (EISDIR)',
      );
      expect(reasonOf(thrownBy(() => mkdirSync(folder.path)))).toBe('file already exists (EEXIST)');
    } finally {
      folder.remove();
    }
  });

  it('is the whole message for any other error', () => {
    const coded = Object.assign(new Error('injected'), { code: 'EROFS' });
    expect([reasonOf(coded), pathOf(coded)]).toEqual(['injected (EROFS)', undefined]);
    expect([reasonOf(new Error('oh')), pathOf(new Error('oh'))]).toEqual(['oh', undefined]);
    expect(reasonOf('word')).toBe('word');
  });
});
