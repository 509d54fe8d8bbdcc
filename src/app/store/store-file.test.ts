import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import type { PortableStats, PortableItem } from '../../core/recovery/portable.ts';
import { readStoreFileStateFirst, writeStoreFile } from './store-file.ts';

describe('a file that is read with its state first', () => {
  const folder = temporaryFolder();
  afterAll(() => folder.remove());

  /** Capitals are parts of the state, small letters bodies. */
  async function fileOf(letters: string): Promise<string> {
    async function* items(): AsyncGenerator<PortableItem, PortableStats> {
      for (const bytes of letters.split('').map((letter) => Buffer.from(letter)))
        yield await Promise.resolve<PortableItem>(
          /[A-Z]/.test(bytes.toString()) ? { kind: 'state', bytes } : { kind: 'body', position: 1, bytes },
        );
      return { messages: 0, events: 0, bodies: 0, bytes: 0 };
    }
    const path = join(folder.path, letters);
    await writeStoreFile(path, items());
    return path;
  }

  async function read(path: string): Promise<string> {
    let letters = '';
    for await (const { bytes } of readStoreFileStateFirst(path)) letters += Buffer.from(bytes).toString();
    return letters;
  }

  it.each(['STabc', 'abcST'])('gives each piece of %s once', async (letters) => {
    expect(await read(await fileOf(letters))).toBe('STabc');
  });

  // Windows has no mkfifo.
  it.skipIf(process.platform === 'win32')('gives those of a pipe as they come', async () => {
    const pipe = join(folder.path, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const bytes = await readFile(await fileOf('abS'));
    const [letters] = await Promise.all([read(pipe), writeFile(pipe, bytes)]);
    expect(letters).toBe('abS');
  });
});
