import * as zlib from 'node:zlib';
import { afterEach, expect, it, vi } from 'vitest';
import { SeededIds } from '../ids.js';
import { crc32 } from './crc32.js';

vi.mock('node:zlib', { spy: true });

const random = new SeededIds(32);
const BYTES = random.bytes(100_000);

afterEach(() => {
  vi.unstubAllGlobals();
  vi.clearAllMocks();
});

it('is the checksum of zlib at every length, behind longer and shorter ones', () => {
  for (let length = 0; length < 17_500; length++) {
    const bytes = BYTES.subarray(length % 19).subarray(0, length);
    if (crc32(bytes) !== zlib.crc32(bytes)) expect.fail(`${length} bytes`);
    const other = BYTES.subarray(0, random.below(BYTES.length));
    const before = random.below(2 ** 32);
    if (crc32(other, before) !== zlib.crc32(other, before))
      expect.fail(`${other.length} bytes behind ${before}`);
  }
});

it('folds by itself where it can', () => {
  crc32(BYTES.subarray(0, 10_000));
  expect(zlib.crc32).not.toHaveBeenCalled();
});

it('gives the same checksums in a process without WebAssembly', async () => {
  vi.resetModules();
  vi.stubGlobal('WebAssembly', undefined);
  const { md5, md5OfAll } = await import('./md5.js');
  const short = BYTES.subarray(0, 100);
  expect((await import('./crc32.js')).crc32(BYTES, 5)).toBe(zlib.crc32(BYTES, 5));
  expect(md5OfAll([short, short]).toString()).toBe(md5(short).repeat(2));
});
