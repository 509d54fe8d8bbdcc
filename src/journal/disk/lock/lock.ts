import { randomBytes } from 'node:crypto';
import fs from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { SystemClock, type Clock } from '../../../base/clock.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { DirectoryLock } from '../files/file-layer.ts';
import { TEMPORARY_SUFFIX } from '../layout.ts';
import { isAlive, lockFileText, readHolder, writeBeat, type Holder, type Pause } from './lock-holder.ts';
import { Lease } from './lock-lease.ts';
import { isListening, listenInStore, type LockSocket } from './lock-socket.ts';
import { ownIdentity, stateOf } from './process-identity.ts';
import { PRIVATE_FILE } from '../../../base/files/durable.ts';

/** Attempts to take over from a dead holder. Each round is won by one of the contenders. */
const ROUNDS_MAX = 100;

/** The machine's real time, unless a test moves it. Other processes see the heartbeat, so it never follows a broker's own clock. */
export interface LockTime {
  readonly clock: Clock;
  readonly pause: Pause;
}

const REAL_TIME: LockTime = { clock: new SystemClock(), pause: setTimeout };

/**
 * Locks a directory (see src/journal/README.md). Lock files are numbered, and the highest one counts. Each is
 * created atomically, so only one contender gets the next number. SIGKILL leaves nothing to clean up.
 */
export async function lockDirectory(directory: string, time = REAL_TIME): Promise<DirectoryLock> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const newest = await newestNumber(directory);
    const path = lockPath(directory, newest);
    const holder = await readHolder(path);
    if (holder !== undefined && (await isAlive(holder, { directory, path, pause: time.pause }))) {
      throw new BrokerError(
        'precondition',
        `the store in ${directory} is in use by process ${holder.pid}${holder.host === undefined ? '' : ` on ${holder.host}`} (${path}). ` +
          'Only one process can use a store at a time: stop that process, or use another directory',
      );
    }
    const taken = await take(directory, newest + 1, holder, time.clock);
    if (taken !== undefined) return taken;
  }
  throw new BrokerError(
    'precondition',
    `the store in ${directory} could not be locked, because too many processes are trying to lock it at once`,
  );
}

/** The id of the process that has the store open, if there is one. Writes nothing, so it works on a read-only file system. */
export async function processUsingStore(directory: string): Promise<number | undefined> {
  const path = lockPath(directory, await newestNumber(directory));
  const holder = await readHolder(path);
  if (holder === undefined) return undefined;
  // A copy of an open store has the lock file of the original, but no process listens on the copy's socket.
  const isUsed =
    holder.socket !== undefined && (await stateOf(holder)) === 'running'
      ? (await isListening(directory, holder.socket)) !== false
      : await isAlive(holder, { directory, path, pause: REAL_TIME.pause });
  return isUsed ? holder.pid : undefined;
}

/** Undefined when another process was faster, or the `dead` holder has shown that it is alive. */
async function take(
  directory: string,
  number: number,
  dead: Holder | undefined,
  clock: Clock,
): Promise<DirectoryLock | undefined> {
  // Contenders for the same number must not touch each other's files, and on Windows all stores share one namespace of pipes.
  const own = `${lockName(number)}-${randomBytes(8).toString('hex')}`;
  const path = lockPath(directory, number);
  const server = await listenInStore(directory, `${own}.socket`);
  const temporary = join(directory, own + TEMPORARY_SUFFIX);
  try {
    await fs.writeFile(temporary, lockFileText(await ownIdentity(), server && `${own}.socket`), {
      mode: PRIVATE_FILE,
    });
    // Unlike a rename this fails when the name exists, and unlike a create it shows the content at once.
    await fs.link(temporary, path);
  } catch (error) {
    await server?.close();
    // Another process created this number, or created a later one and deleted our temporary file.
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' || code === 'ENOENT') return undefined;
    throw error;
  } finally {
    await fs.rm(temporary, { force: true });
  }
  // A slow contender may have created a number that later locks have already superseded.
  const isNewest = async (): Promise<boolean> => (await newestNumber(directory)) === number;
  const before = await readHolder(lockPath(directory, number - 1));
  if (!(await isNewest()) || (before !== undefined && before.beat !== dead?.beat)) {
    await server?.close();
    await fs.rm(path, { force: true });
    return undefined;
  }
  await removeOlder(directory, number);
  let beats = 0;
  const lease = new Lease({ directory, clock, beat: () => writeBeat(path, ++beats), isNewest });
  let released: Promise<void> | undefined;
  return { lease, release: () => (released ??= release(path, lease, server)) };
}

async function release(path: string, lease: Lease, server: LockSocket | undefined): Promise<void> {
  await lease.stop();
  await server?.close();
  // An empty lock file has no holder, and truncating works on a full disk too.
  await fs.truncate(path).catch((error: unknown) => {
    // ENOENT: another process assumed this one was dead and took over the lock.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  });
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
