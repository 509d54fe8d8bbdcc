import { FOLDED_BYTES_MAX, FOLDED_BYTES_MIN, loadFold, type Fold } from '../../../../base/crc/crc-fold.ts';

const POLYNOMIAL = 0x82f63b78;

/** Eight tables of 256 entries. Table n gives the effect of a byte that n more bytes follow. */
const TABLES = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte++) {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
  TABLES[byte] = crc;
}
const entry = (index: number): number => TABLES[index] as number;
for (let at = 256; at < TABLES.length; at++)
  TABLES[at] = (entry(at - 256) >>> 8) ^ entry(entry(at - 256) & 0xff);

/** Loaded by the first long input, because an instance reserves much virtual memory. */
let loaded: { readonly fold: Fold | undefined } | undefined;

/** The CRC-32C of the bytes from `start` on. */
export function crc32c(bytes: Uint8Array, start = 0): number {
  if (bytes.length >= FOLDED_BYTES_MIN) loaded ??= { fold: loadFold('crc32c') };
  return crc32cWith(loaded?.fold, bytes, start);
}

export function crc32cWith(fold: Fold | undefined, bytes: Uint8Array, start = 0): number {
  let state = -1;
  let at = start;
  for (; fold !== undefined && bytes.length - at >= FOLDED_BYTES_MIN; at += FOLDED_BYTES_MAX)
    state = update(0, fold(bytes.subarray(at, at + FOLDED_BYTES_MAX), state), 0);
  return ~update(state, bytes, at) >>> 0;
}

/** The CRC's state after the bytes from `start` on, computed eight bytes at a time. */
function update(state: number, bytes: Uint8Array, start: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const tables = TABLES;
  let crc = state;
  let at = start;
  for (const last = bytes.length - 8; at <= last; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc =
      (tables[0x700 + (low & 0xff)] as number) ^
      (tables[0x600 + ((low >>> 8) & 0xff)] as number) ^
      (tables[0x500 + ((low >>> 16) & 0xff)] as number) ^
      (tables[0x400 + (low >>> 24)] as number) ^
      (tables[0x300 + (high & 0xff)] as number) ^
      (tables[0x200 + ((high >>> 8) & 0xff)] as number) ^
      (tables[0x100 + ((high >>> 16) & 0xff)] as number) ^
      (tables[high >>> 24] as number);
  }
  for (; at < bytes.length; at++) crc = entry((crc ^ view.getUint8(at)) & 0xff) ^ (crc >>> 8);
  return crc;
}
