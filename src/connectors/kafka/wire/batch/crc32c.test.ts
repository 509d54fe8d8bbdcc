import { expect, it } from 'vitest';
import { randomFrom } from '../../../../../test/support/harness/random.ts';
import { FOLDED_BYTES_MAX, FOLDED_BYTES_MIN, loadFold } from '../../../../base/crc/crc-fold.ts';
import { crc32cWith } from './crc32c.ts';

/** The definition, one bit at a time. */
function reference(bytes: Uint8Array): number {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

const around = (length: number) => Array.from({ length: 19 }, (_, i) => length - 1 + i);

it.each([
  ['with WebAssembly', loadFold('crc32c')!],
  ['with the tables alone', undefined],
])('computes CRC-32C %s, at any length and alignment', (name, fold) => {
  expect(fold === undefined).toBe(name.includes('alone'));
  const random = randomFrom(1);
  const bytes = Uint8Array.from({ length: 3 * FOLDED_BYTES_MAX }, () => random.below(256));
  const lengths = [1, FOLDED_BYTES_MAX, FOLDED_BYTES_MIN, FOLDED_BYTES_MAX + FOLDED_BYTES_MIN].flatMap(
    around,
  );
  for (const length of [...lengths, ...Array.from({ length: 20 }, () => random.below(bytes.length - 8))]) {
    const part = bytes.subarray(random.below(8)).subarray(0, length);
    expect(crc32cWith(fold, part), `${length} bytes`).toBe(reference(part));
  }
});
