import { join } from 'node:path';
import { reasonOf } from '../../../base/file-error.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { FileLayer, StoreFile } from './file-layer.ts';
import { TEMPORARY_SUFFIX } from '../layout.ts';

/** Bytes written or read in one step. The event loop runs between steps. */
export const STEP_BYTES = 1 << 20;
/** A large file is synced after this many bytes, so that the log's own syncs do not queue behind it. */
const UNSYNCED_BYTES_MAX = 8 << 20;

/** Runs a write to the store, and turns a system error into `precondition` that names the directory. */
export async function writable<T>(directory: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof BrokerError) throw error;
    const why = `Cannot write to the store directory ${directory}: ${reasonOf(error)}. Make it writable or use another directory`;
    throw new BrokerError('precondition', why, { cause: error });
  }
}

/** Opens a file for reading, runs `use`, and closes the file. */
export async function withFile<T>(
  files: FileLayer,
  path: string,
  use: (file: StoreFile) => Promise<T>,
): Promise<T> {
  const file = await files.open(path, 'read');
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Reads up to `length` bytes at `offset` into a new, unpooled buffer. */
export async function readChunk(file: StoreFile, offset: number, length: number): Promise<Buffer> {
  const chunk = Buffer.allocUnsafeSlow(length);
  const count = await file.read(chunk, offset);
  return count === length ? chunk : chunk.subarray(0, count);
}

export function readWhole(files: FileLayer, path: string): Promise<Buffer> {
  return withFile(files, path, async (file) => readChunk(file, 0, await file.size()));
}

/** Writes a file atomically: under a temporary name first, then synced and renamed. */
export async function writeWhole(
  files: FileLayer,
  directory: string,
  name: string,
  parts: Iterable<Uint8Array>,
): Promise<void> {
  const temporary = join(directory, name + TEMPORARY_SUFFIX);
  const file = await files.open(temporary, 'create');
  try {
    await file.truncate(0);
    let offset = 0;
    for (const { buffers, bytes } of runsOf(parts)) {
      if (offset > 0) await syncFile(file);
      await new Promise<void>((resolve, reject) => {
        file.write(buffers, offset, false, (error) => (error === null ? resolve() : reject(error)));
      });
      offset += bytes;
    }
    await syncFile(file);
  } catch (error) {
    // On a full disk the unfinished file would keep the last free space.
    await file.close().catch(() => undefined);
    await files.remove(temporary).catch(() => undefined);
    throw error;
  }
  await file.close();
  await files.rename(temporary, join(directory, name));
  await files.syncDirectory(directory);
}

export function writeAt(file: StoreFile, bytes: Uint8Array, offset: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write([bytes], offset, false, (error) => (error === null ? resolve() : reject(error)));
  });
}

export function syncFile(file: StoreFile): Promise<void> {
  return new Promise((resolve, reject) => {
    file.sync((error) => (error === null ? resolve() : reject(error)));
  });
}

/** Groups the bytes between two syncs into one write. Under load, each thread pool call costs a tick. */
function* runsOf(parts: Iterable<Uint8Array>): Iterable<{ buffers: Uint8Array[]; bytes: number }> {
  let run = { buffers: new Array<Uint8Array>(), bytes: 0 };
  for (const part of parts) {
    for (let at = 0; at < part.byteLength; at += STEP_BYTES) {
      const step = part.subarray(at, at + STEP_BYTES);
      run.buffers.push(step);
      run.bytes += step.byteLength;
      if (run.bytes < UNSYNCED_BYTES_MAX) continue;
      yield run;
      run = { buffers: [], bytes: 0 };
    }
  }
  if (run.bytes > 0) yield run;
}
