import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** A larger file is compared by its size and time, so that a check stays cheap. */
const HASHED_BYTES_MAX = 8 * 1024 * 1024;
/** Of a folder's further files, only the names count. */
const FOLDER_FILES_MAX = 1000;

/**
 * A text that changes with the content of a file, or of the files directly in a folder. It follows symbolic links, which Kubernetes swaps to
 * update a volume, and skips hidden entries, which hold that volume's versions. Never rejects.
 */
export async function digestOfPath(path: string): Promise<string> {
  const entries = await readdir(path).catch(() => undefined);
  if (entries === undefined) return digestOfFile(path);
  const hash = createHash('sha256');
  const names = entries.filter((name) => !name.startsWith('.')).sort();
  for (const [at, name] of names.entries())
    hash.update(`${name}\0${at < FOLDER_FILES_MAX ? await digestOfFile(join(path, name)) : ''}\0`);
  return hash.digest('base64url');
}

async function digestOfFile(path: string): Promise<string> {
  try {
    const stats = await stat(path);
    // Reading a pipe, such as /dev/stdin, a second time could wait for ever.
    if (!stats.isFile()) return 'no file';
    if (stats.size > HASHED_BYTES_MAX) return `${stats.size} ${stats.mtimeMs}`;
    return createHash('sha256')
      .update(await readFile(path))
      .digest('base64url');
  } catch {
    return 'unreadable';
  }
}

/** Whether the path names a pipe or a device, which can be read only once. */
export async function isReadOnce(path: string): Promise<boolean> {
  const stats = await stat(path).catch(() => undefined);
  return stats !== undefined && !stats.isFile() && !stats.isDirectory();
}

/** When a file, or any file in a folder, got its present content on this host. A copy may have kept an older modification time. */
export async function lastWriteOf(path: string): Promise<number> {
  const names = await readdir(path).catch(() => []);
  const all = await Promise.all(
    [path, ...names.map((name) => join(path, name))].map((one) => stat(one).catch(() => undefined)),
  );
  return all.reduce((latest, one) => Math.max(latest, one?.ctimeMs ?? 0), 0);
}
