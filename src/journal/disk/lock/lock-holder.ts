import fs from 'node:fs/promises';
import { HEARTBEAT_MS, SILENCE_MS } from './lock-lease.ts';
import { isListening } from './lock-socket.ts';
import { stateOf, type ProcessIdentity } from './process-identity.ts';

/** The heartbeat is a counter of fixed width at the start of the lock file, so that the file is valid JSON even halfway through a write. */
const BEAT_OFFSET = '{"beat":"'.length;
const BEAT_DIGITS = 12;

/** What a lock file says about its holder. */
export interface Holder extends ProcessIdentity {
  /** Absent in the lock files of version 0.1.0, which wrote no heartbeat. */
  readonly beat?: string;
  /** The name of the holder's socket, for contenders that cannot inspect its process. */
  readonly socket: string | undefined;
}

/** Waits, and keeps the process alive meanwhile. */
export type Pause = (ms: number) => Promise<unknown>;

export function lockFileText(self: ProcessIdentity, socket: string | undefined): string {
  return JSON.stringify({ beat: '0'.repeat(BEAT_DIGITS), ...self, socket });
}

export async function writeBeat(path: string, count: number): Promise<void> {
  const file = await fs.open(path, 'r+');
  try {
    await file.write(String(count).padStart(BEAT_DIGITS, '0'), BEAT_OFFSET);
  } finally {
    await file.close();
  }
}

/** Undefined when the lock was released, was replaced by a later one, or was not fully written before the machine went down. */
export async function readHolder(path: string): Promise<Holder | undefined> {
  const text = await fs.readFile(path, 'utf8').catch(async (error: unknown) => {
    const { code } = error as NodeJS.ErrnoException;
    // A lock file that cannot be read may well have a holder, unless it is empty, as after a command that root has run.
    if (code === 'ENOENT' || (code === 'EACCES' && (await fs.stat(path)).size === 0)) return '';
    throw error;
  });
  try {
    const holder = JSON.parse(text) as Holder;
    return typeof holder.pid === 'number' ? holder : undefined;
  } catch {
    return undefined;
  }
}

/** Uses the quickest evidence that is certain: the holder's process, then its socket, then its heartbeat. */
export async function isAlive(
  holder: Holder,
  { directory, path, pause }: { directory: string; path: string; pause: Pause },
): Promise<boolean> {
  const state = await stateOf(holder);
  if (state === 'running' || state === 'ended') return state === 'running';
  const listens = holder.socket === undefined ? undefined : await isListening(directory, holder.socket);
  if (listens === true) return true;
  // A socket cannot be reached through every mount, so its silence counts only among the processes of one system.
  if (listens === false && state === 'id-in-use') return false;
  if (holder.beat === undefined) return listens === undefined && state !== 'other-boot';
  for (let waitedMs = 0; waitedMs < SILENCE_MS; waitedMs += HEARTBEAT_MS) {
    await pause(HEARTBEAT_MS);
    const now = await readHolder(path);
    if (now === undefined) return false;
    if (now.beat !== holder.beat) return true;
  }
  return false;
}
