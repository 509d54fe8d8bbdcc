/** A checkpoint is read into one buffer and checksummed in one call, and `zlib.crc32` takes a buffer's length modulo 4 GiB. */
const CHECKPOINT_BYTES_MAX = 2 ** 32 - 1;

/** Call it before a checkpoint is written, because the journal before it is deleted afterwards. */
export function requireReadableCheckpoint(bytes: number): void {
  if (bytes > CHECKPOINT_BYTES_MAX)
    throw new Error(`A checkpoint of ${bytes} bytes could not be read back. Drain the deepest queues`);
}
