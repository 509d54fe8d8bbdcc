// Creates files and directories that survive a power cut. Code outside the disk journal writes files only through this module.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { codeOf, retryWhileBusy, SYNC_UNSUPPORTED, syncDirectory } from './platform.ts';

/** The modes of what holds messages or secrets: only the owner may read it. */
export const PRIVATE_FILE = 0o600;
export const PRIVATE_FOLDER = 0o700;

/**
 * Creates a file, which gets its name only when it is complete and synced. Rejects with `EEXIST` if the name is taken.
 * A failure leaves nothing behind, and a crash at most a `.partial` file.
 */
export async function writeNewFile<T>(
  path: string,
  mode: number,
  fill: (file: fs.promises.FileHandle) => Promise<T>,
): Promise<T> {
  await requireFreeName(path);
  const partial = partialBeside(path);
  const created: string[] = [];
  try {
    const file = await fs.promises.open(partial, 'wx', mode);
    created.push(partial);
    let result: T;
    try {
      result = await fill(file);
      await file.sync();
    } finally {
      await file.close();
    }
    await renameWithoutReplacing(partial, path);
    created.push(path);
    await syncParent(path);
    return result;
  } catch (error) {
    await removeCreated(created);
    // The user knows the file by its final name.
    if (error instanceof Error && 'path' in error && error.path === partial) error.path = path;
    throw error;
  }
}

/** Creates or replaces a file in one step. The umask does not apply, because the old file's readers must be able to read the new one. */
export async function replaceFile(path: string, mode: number, text: string): Promise<void> {
  const partial = partialBeside(path);
  await writeNewFile(partial, mode, async (file) => {
    await file.chmod(mode);
    await file.writeFile(text);
  });
  try {
    await retryWhileBusy(() => fs.promises.rename(partial, path));
  } catch (error) {
    await removeCreated([partial]);
    throw error;
  }
  await syncParent(path);
}

function partialBeside(path: string): string {
  return join(dirname(path), `polymq-${randomBytes(6).toString('hex')}.partial`);
}

/**
 * Creates a directory and its missing parents, and returns those that it created, outermost first. `mode` is not for the parents.
 * Node's `recursive` option loops forever in an unstoppable thread if a parent exists but nothing can be created in it, as in
 * /proc or behind a dangling symlink.
 */
export async function makeDirectory(path: string, mode?: number): Promise<readonly string[]> {
  try {
    return await makeOneDirectory(path, mode);
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || dirname(path) === path) throw error;
  }
  return [...(await makeDirectory(dirname(path))), ...(await makeOneDirectory(path, mode))];
}

/** Syncs a file that another process has opened, such as a shell for `>`. Only Linux reveals its directory, which is then synced too. */
export async function syncInheritedFile(descriptor: number): Promise<void> {
  try {
    fs.fsyncSync(descriptor);
  } catch (error) {
    if (!SYNC_UNSUPPORTED.has(codeOf(error))) throw error;
  }
  const path = await fs.promises.realpath(`/proc/self/fd/${descriptor}`).catch(() => undefined);
  if (path !== undefined) await syncParent(path);
}

/** Takes back files and directories after a failure, last first. It leaves a directory that is not empty, and never rejects. */
export async function removeCreated(paths: readonly string[]): Promise<void> {
  for (const path of [...paths].reverse())
    await fs.promises
      .unlink(path)
      .catch(() => fs.promises.rmdir(path))
      .catch(() => undefined);
}

async function makeOneDirectory(path: string, mode: number | undefined): Promise<readonly string[]> {
  try {
    await fs.promises.mkdir(path, mode);
  } catch (error) {
    const found = await fs.promises.stat(path).catch(() => undefined);
    if (found?.isDirectory() === true) return [];
    throw error;
  }
  await syncParent(path);
  return [path];
}

/** Unlike `rename`, `link` fails if another process has taken the name meanwhile. */
async function renameWithoutReplacing(from: string, to: string): Promise<void> {
  try {
    await fs.promises.link(from, to);
  } catch {
    await requireFreeName(to);
    // FAT and some network file systems have no hard links.
    await retryWhileBusy(() => fs.promises.rename(from, to));
    return;
  }
  await retryWhileBusy(() => fs.promises.unlink(from));
}

async function requireFreeName(path: string): Promise<void> {
  if ((await fs.promises.lstat(path).catch(() => undefined)) === undefined) return;
  const error = new Error(`EEXIST: file already exists, open '${path}'`);
  throw Object.assign(error, { code: 'EEXIST', syscall: 'open', path });
}

async function syncParent(path: string): Promise<void> {
  try {
    await syncDirectory(dirname(path));
  } catch (error) {
    // A directory that may be written but not read cannot be opened for syncing.
    if (codeOf(error) !== 'EACCES') throw error;
  }
}
