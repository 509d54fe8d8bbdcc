import { join } from 'node:path';
import type { FileLayer } from '../files/file-layer.ts';
import { syncFile, writeAt } from '../files/files.ts';
import { RESERVE_FILE } from '../layout.ts';

/** Enough for a lock, a format file and what a crash usually leaves of the last commit. */
const RESERVE_BYTES = 256 << 10;
/** The error codes for a full disk or an exceeded quota. */
const FULL: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);

export function isFull(error: unknown): boolean {
  return FULL.has((error as NodeJS.ErrnoException | undefined)?.code ?? '');
}

/**
 * Runs a write that a start needs. On a full disk, it deletes the reserve file and tries again. Otherwise a
 * broker that stopped on a full disk could not even be started to drain its queues.
 */
export async function evenWhenFull<T>(
  files: FileLayer,
  directory: string,
  act: () => Promise<T>,
): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (!isFull(error) || !(await files.list(directory)).includes(RESERVE_FILE)) throw error;
    await files.remove(join(directory, RESERVE_FILE));
    return act();
  }
}

/** Reserves space for the next start, or as much of it as the disk has left. */
export async function keepReserve(files: FileLayer, directory: string): Promise<void> {
  const file = await files.open(join(directory, RESERVE_FILE), 'create');
  try {
    const size = await file.size();
    if (size >= RESERVE_BYTES) return;
    // Not zeros, because some file systems allocate no space for them.
    await writeAt(file, Buffer.alloc(RESERVE_BYTES - size, 0xff), size);
    await syncFile(file);
  } catch (error) {
    if (!isFull(error)) throw error;
  } finally {
    await file.close();
  }
}
