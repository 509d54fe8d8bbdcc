import { randomBytes } from 'node:crypto';
import fs from 'node:fs/promises';
import { join } from 'node:path';
import { BrokerError } from '../../core/errors.js';
import type { DirectoryLock } from './file-layer.js';
import { TEMPORARY_SUFFIX } from './layout.js';
import { isListening, listenInStore, type LockSocket } from './lock-socket.js';
import { ownIdentity, stateOf, type ProcessIdentity } from './process-identity.js';

/** Contenders for a dead holder's directory: each round one of them wins. */
const ROUNDS_MAX = 100;

/** What a lock file says about its holder. */
interface Holder extends ProcessIdentity {
  /** Name of the socket the holder listens on, for those who cannot inspect its process. */
  readonly socket: string | undefined;
}

/**
 * Takes a directory for this process. Lock files are numbered and the highest one counts. It is made in one step and never
 * deleted, so of several processes that find the holder dead exactly one makes the next number.
 *
 * A holder is dead when its process has ended or, where that cannot be seen, when its socket is closed. Neither outlives the process, so
 * SIGKILL leaves nothing to clean up.
 */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const self = await ownIdentity();
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const newest = await newestNumber(directory);
    const holder = await holderOf(directory, newest);
    if (holder !== undefined && (await isAlive(directory, holder))) {
      throw new BrokerError(
        'precondition',
        `the store in ${directory} is in use by process ${holder.pid} (${lockPath(directory, newest)}). ` +
          'Only one process can use a store at a time: stop that process, or use another directory',
      );
    }
    const taken = await take(directory, newest + 1, self);
    if (taken !== undefined) return taken;
  }
  throw new BrokerError(
    'precondition',
    `the store in ${directory} could not be locked, because too many processes are trying to lock it at once`,
  );
}

/** The id of the process that has the store open, if there is one. Writes nothing, so it works on a read-only file system. */
export async function processUsingStore(directory: string): Promise<number | undefined> {
  const holder = await holderOf(directory, await newestNumber(directory));
  if (holder === undefined || !(await isAlive(directory, holder))) return undefined;
  // A copy of an open store has the lock file of the original, but no process listens on the copy's socket.
  const isCopy = holder.socket !== undefined && !(await isListening(directory, holder.socket));
  return isCopy ? undefined : holder.pid;
}

async function take(
  directory: string,
  number: number,
  self: ProcessIdentity,
): Promise<DirectoryLock | undefined> {
  // Contenders for the same number must not touch each other's files, and on Windows all stores share one namespace of pipes.
  const own = `${lockName(number)}-${randomBytes(8).toString('hex')}`;
  const server = await listenInStore(directory, `${own}.socket`);
  const socket = server === undefined ? undefined : `${own}.socket`;
  const holder: Holder = { ...self, socket };
  const temporary = join(directory, own + TEMPORARY_SUFFIX);
  try {
    await fs.writeFile(temporary, JSON.stringify(holder));
    // Unlike a rename this fails when the name exists, and unlike a create it shows the content at once.
    await fs.link(temporary, lockPath(directory, number));
  } catch (error) {
    await server?.close();
    // Somebody else made this number, or a later one and has tidied up.
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' || code === 'ENOENT') return undefined;
    throw error;
  } finally {
    await fs.rm(temporary, { force: true });
  }
  // A slow contender may have made a number that was passed long ago.
  if ((await newestNumber(directory)) !== number) {
    await server?.close();
    await fs.rm(lockPath(directory, number), { force: true });
    return undefined;
  }
  await removeOlder(directory, number);
  let released: Promise<void> | undefined;
  return {
    release: () => (released ??= release(directory, number, server)),
  };
}

async function release(directory: string, number: number, server: LockSocket | undefined): Promise<void> {
  await server?.close();
  // A file that names nobody is nobody's, and a full disk takes this too.
  await fs.truncate(lockPath(directory, number)).catch((error: unknown) => {
    // Gone: somebody took this process for dead and has a later one.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  });
}

/** Undefined when the lock was released, was replaced by a later one, or was not fully written before the machine went down. */
async function holderOf(directory: string, number: number): Promise<Holder | undefined> {
  return parse(await fs.readFile(lockPath(directory, number), 'utf8').catch(() => ''));
}

async function isAlive(directory: string, holder: Holder): Promise<boolean> {
  const state = await stateOf(holder);
  if (state !== 'unknown') return state === 'running';
  return holder.socket === undefined || isListening(directory, holder.socket);
}

function parse(text: string): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Holder;
    return typeof holder.pid === 'number' ? holder : undefined;
  } catch {
    return undefined;
  }
}

function lockName(number: number): string {
  return `lock-${String(number).padStart(8, '0')}`;
}

function lockPath(directory: string, number: number): string {
  return join(directory, lockName(number));
}

function lockNumber(name: string): number {
  return Number(/^lock-(\d{8,})$/.exec(name)?.[1] ?? 0);
}

async function newestNumber(directory: string): Promise<number> {
  return Math.max(0, ...(await fs.readdir(directory)).map(lockNumber));
}

async function removeOlder(directory: string, number: number): Promise<void> {
  for (const name of await fs.readdir(directory)) {
    const older = Number(/^lock-(\d{8,})(-.*)?$/.exec(name)?.[1] ?? number);
    if (older < number) await fs.rm(join(directory, name), { force: true });
  }
}
