import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, sep } from 'node:path';
import { ROOT } from './stage.ts';

/** How an archive holds its files. */
export type Compression = 'deflate' | 'store';

/** A file in an archive. */
export interface Entry {
  readonly name: string;
  readonly bytes: Buffer;
  readonly isExecutable?: boolean;
}

/** The files below `folder`, in order, with names that begin with `prefix`. Windows has no execute bits, so scripts are recognized by `#!`. */
export function readEntries(folder: string, prefix = ''): Entry[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll(sep, '/'))
    .sort()
    .filter((path) => statSync(join(folder, path)).isFile())
    .map((path) => {
      const bytes = readFileSync(join(folder, path));
      return { name: prefix + path, bytes, isExecutable: bytes.toString('latin1', 0, 2) === '#!' };
    });
}

export function textEntry(name: string, ...lines: readonly string[]): Entry {
  return { name, bytes: Buffer.from(`${lines.join('\n')}\n`) };
}

export function licenceEntry(folder: string): Entry {
  return { name: `${folder}/LICENSE`, bytes: readFileSync(join(ROOT, 'LICENSE')) };
}
