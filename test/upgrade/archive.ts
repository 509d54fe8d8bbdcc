import { mkdirSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

/** Files by relative path. Segments are preallocated, so the zeros at the end of a file are kept only as its size. */
type Archive = Record<string, { size: number; start: string }>;

const FIXTURES = join(import.meta.dirname, 'fixtures');

export function packFolder(folder: string, fixture: string): void {
  const archive: Archive = {};
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    // A lock file names a process of the machine that made the recording.
    if (!statSync(join(folder, name)).isFile() || name.startsWith('lock-')) continue;
    const bytes = readFileSync(join(folder, name));
    const start = bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
    archive[name] = { size: bytes.length, start: start.toString('base64') };
  }
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9 };
  writeFileSync(join(FIXTURES, `${fixture}.br`), brotliCompressSync(JSON.stringify(archive), { params }));
}

export function unpackFolder(fixture: string, folder: string): void {
  const text = brotliDecompressSync(readFileSync(join(FIXTURES, `${fixture}.br`))).toString();
  for (const [name, { size, start }] of Object.entries(JSON.parse(text) as Archive)) {
    const path = join(folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, Buffer.from(start, 'base64'));
    truncateSync(path, size);
  }
}

export function writeGolden(name: string, value: unknown): void {
  writeFileSync(join(FIXTURES, `${name}.golden.json`), `${JSON.stringify(value, undefined, 1)}\n`);
}

export function readGolden(name: string): unknown {
  return JSON.parse(readFileSync(join(FIXTURES, `${name}.golden.json`), 'utf8'));
}
