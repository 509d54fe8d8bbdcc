import { promisify } from 'node:util';
import { deflate, inflate } from 'node:zlib';
import { invalidArgument } from '../errors.ts';
import {
  Compression_CompressionAlgorithm as Algorithm,
  Compression_CompressionMode as Mode,
  type Compression,
} from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { TRANSFORM_LIMITS } from './limits.ts';

/** Throws `invalid-argument` unless the transform can be run. */
export function requireCompression({ compressionAlgorithm, compressionMode }: Compression): void {
  if (compressionAlgorithm === Algorithm.ZSTD)
    throw invalidArgument('The compression_algorithm ZSTD is not supported by this server. Use ZLIB.');
  if (compressionAlgorithm !== Algorithm.ZLIB)
    throw invalidArgument('A compression transform needs the compression_algorithm ZLIB.');
  if (compressionMode !== Mode.COMPRESS && compressionMode !== Mode.DECOMPRESS)
    throw invalidArgument('A compression transform needs the compression_mode COMPRESS or DECOMPRESS.');
}

/** Compresses or decompresses message data. Rejects when the data is not in zlib's format or expands beyond the limit. */
export function applyCompression({ compressionMode }: Compression, data: Uint8Array): Promise<Uint8Array> {
  return compressionMode === Mode.COMPRESS
    ? promisify(deflate)(data)
    : promisify(inflate)(data, { maxOutputLength: TRANSFORM_LIMITS.decompressedBytesMax });
}
