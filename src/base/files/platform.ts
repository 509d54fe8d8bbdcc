import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

/* File operations that differ between operating systems. */

/** Errors of file systems that cannot sync a directory: SMB, and some virtual machines' shared folders. */
export const SYNC_UNSUPPORTED = new Set(['EINVAL', 'ENOTSUP', 'ENOSYS']);

/** Errors on Windows while a virus scanner or the search indexer has a file open. */
const BUSY = new Set(['EPERM', 'EACCES', 'EBUSY']);
/** The pauses between attempts, about two seconds in all. */
const BUSY_PAUSES_MS = [1, 5, 20, 50, 100, 250, 500, 1000];

/** Makes the names in a directory durable. Windows cannot sync a directory; NTFS records names in its own journal. */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await fs.promises.open(directory, 'r');
  try {
    await handle.sync();
  } catch (error) {
    if (!SYNC_UNSUPPORTED.has(codeOf(error))) throw error;
  } finally {
    await handle.close();
  }
}

/** Renames or deletes a file. On Windows that fails for as long as another program has the file open, so it is retried there. */
export async function retryWhileBusy(
  act: () => Promise<void>,
  wait: (ms: number) => Promise<unknown> = pause,
): Promise<void> {
  for (const ms of process.platform === 'win32' ? BUSY_PAUSES_MS : []) {
    try {
      await act();
      return;
    } catch (error) {
      if (!BUSY.has(codeOf(error))) throw error;
      await wait(ms);
    }
  }
  await act();
}

export function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? '';
}
