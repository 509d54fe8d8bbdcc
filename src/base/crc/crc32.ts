import { crc32 as zlibCrc32 } from 'node:zlib';
import { FOLDED_BYTES_MAX, loadFold, type Fold } from './crc-fold.ts';

/** Shorter input is no faster when it is folded. */
export const FOLDED_FROM_BYTES = 8192;
/** The value from which zlib begins in the state 0. */
const STATE_ZERO = 0xffffffff;

/** Loaded by the first long input, because an instance reserves much virtual memory. */
let loaded: { readonly fold: Fold | undefined } | undefined;

/** As `zlib.crc32`, which has no SIMD on x64. */
export function crc32(bytes: Uint8Array, value = 0): number {
  if (bytes.length < FOLDED_FROM_BYTES) return zlibCrc32(bytes, value);
  loaded ??= { fold: process.arch === 'x64' ? loadFold() : undefined };
  return crc32With(loaded.fold, bytes, value);
}

export function crc32With(fold: Fold | undefined, bytes: Uint8Array, value: number): number {
  let sum = value;
  let at = 0;
  for (; fold !== undefined && bytes.length - at >= FOLDED_FROM_BYTES; at += FOLDED_BYTES_MAX)
    sum = zlibCrc32(fold(bytes.subarray(at, at + FOLDED_BYTES_MAX), ~sum), STATE_ZERO);
  return at < bytes.length ? zlibCrc32(bytes.subarray(at), sum) : sum;
}
