import { gunzipSync } from 'node:zlib';
import type { Compression } from '../header.js';
import { decompressLz4 } from './lz4.js';
import { tooLarge, undecodable } from './output.js';
import { decompressSnappy } from './snappy.js';
import { decompressZstd } from './zstd.js';

/** The records of one batch after decompression. A caller may set a lower limit. */
export const DECOMPRESSED_BYTES_MAX = 64 * 2 ** 20;

function decompressGzip(input: Buffer, bytesMax: number): Buffer {
  try {
    return gunzipSync(input, { maxOutputLength: bytesMax });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw code === 'ERR_BUFFER_TOO_LARGE' ? tooLarge(bytesMax) : undecodable('gzip', message);
  }
}

/** Throws a `KafkaError` for damaged input or too much output. A borrowed result is valid only until the next call. */
export function decompress(
  compression: Compression,
  input: Buffer,
  bytesMax: number,
  use: 'keep' | 'borrow',
): Buffer {
  if (compression === 'none') return input;
  const limit = Math.min(bytesMax, DECOMPRESSED_BYTES_MAX);
  if (limit < 1) throw tooLarge(0);
  if (compression === 'gzip') return decompressGzip(input, limit);
  if (compression === 'zstd') return decompressZstd(input, limit);
  const shared = compression === 'lz4' ? decompressLz4(input, limit) : decompressSnappy(input, limit);
  return use === 'keep' ? Buffer.from(shared) : shared;
}
