import { promisify } from 'node:util';
import { gunzip, gunzipSync, zstdDecompressSync } from 'node:zlib';
import type { Compression } from '../header.ts';
import { decompressLz4 } from './lz4.ts';
import { tooLarge, undecodable } from './output.ts';
import { decompressSnappy } from './snappy.ts';

/** The records of one batch after decompression. A caller may set a lower limit. */
export const DECOMPRESSED_BYTES_MAX = 64 * 2 ** 20;
const LARGE_CHUNK_BYTES_MIN = 2 ** 20;

function decompressGzip(input: Buffer, bytesMax: number): Buffer {
  try {
    return gunzipSync(input, { maxOutputLength: bytesMax });
  } catch (error) {
    throw zlibError('gzip', error, bytesMax);
  }
}

function decompressZstd(input: Buffer, bytesMax: number): Buffer {
  try {
    return zstdDecompressSync(input, { maxOutputLength: bytesMax, rejectGarbageAfterEnd: true });
  } catch (error) {
    throw zlibError('zstd', error, bytesMax);
  }
}

function zlibError(compression: Compression, error: unknown, bytesMax: number): Error {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === 'ERR_BUFFER_TOO_LARGE' ? tooLarge(bytesMax) : undecodable(compression, message);
}

/** Like `decompress`, for output that is too large for the shared buffer. Gzip, the slowest, runs on another thread. */
export async function decompressLarge(
  compression: Compression,
  input: Buffer,
  bytesMax: number,
): Promise<Buffer> {
  if (compression !== 'gzip') return decompress(compression, input, bytesMax, 'borrow');
  // The trailer's size is only a hint. If it is right, the output is one chunk, which is not copied again.
  const hint = Math.min(input.readUInt32LE(input.length - 4), bytesMax) + 1;
  const chunkSize = Math.max(hint, LARGE_CHUNK_BYTES_MIN);
  return promisify(gunzip)(input, { maxOutputLength: bytesMax, chunkSize }).catch((error: unknown) => {
    throw zlibError('gzip', error, bytesMax);
  });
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
