import { mkdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.js';
import { pathOf, reasonOf } from './file-error.js';

function thrownBy(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}

describe('what the system said about a file', () => {
  it('is told without its call and path', () => {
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

  it('is told as it is when it is of another kind', () => {
    const coded = Object.assign(new Error('injected'), { code: 'EROFS' });
    expect([reasonOf(coded), pathOf(coded)]).toEqual(['injected (EROFS)', undefined]);
    expect([reasonOf(new Error('oh')), pathOf(new Error('oh'))]).toEqual(['oh', undefined]);
    expect(reasonOf('word')).toBe('word');
  });
});
