import { readFileSync } from 'node:fs';
import { crc32 as reference } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { CRC_MODULE_FILE, crcModuleSource } from '../../../scripts/crc-module.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { FOLDED_BYTES_MAX, loadFold } from './crc-fold.ts';
import { crc32With, FOLDED_FROM_BYTES } from './crc32.ts';

const around = (length: number) => Array.from({ length: 19 }, (_, i) => length - 1 + i);

it.each([
  ['with WebAssembly', loadFold()!],
  ['without it', undefined],
])("computes zlib's CRC-32 %s, at any length and alignment and from any value", (name, fold) => {
  expect(fold === undefined).toBe(name === 'without it');
  const random = randomFrom(1);
  const bytes = Uint8Array.from({ length: 3 * FOLDED_BYTES_MAX }, () => random.below(256));
  const lengths = [1, FOLDED_FROM_BYTES, FOLDED_BYTES_MAX, FOLDED_BYTES_MAX + FOLDED_FROM_BYTES].flatMap(
    around,
  );
  for (const length of [...lengths, ...Array.from({ length: 200 }, () => random.below(bytes.length - 8))]) {
    const part = bytes.subarray(random.below(8)).subarray(0, length);
    for (const value of [0, 0xffffffff, random.below(2 ** 32)])
      expect(crc32With(fold, part, value), `${length} bytes after ${value}`).toBe(reference(part, value));
  }
});

it('does without WebAssembly where it cannot be used', () => {
  vi.stubGlobal('WebAssembly', undefined);
  const fold = loadFold();
  vi.unstubAllGlobals();
  expect(fold).toBeUndefined();
});

it('has the module that its text compiles to', async () => {
  expect(readFileSync(CRC_MODULE_FILE, 'utf8')).toBe(await crcModuleSource());
});
