import fs from 'node:fs/promises';
import { hostname } from 'node:os';

/** Stands for a value that the system does not tell. macOS and Windows have no /proc, and Linux may hide other users' processes. */
const UNKNOWN = '';

/** Distinguishes a process from every other one that had, or will have, the same id. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time, in the kernel's ticks. */
  readonly started: string;
  /** Changes each time the machine starts. */
  readonly boot: string;
  /** The PID namespace: each container has its own. */
  readonly namespace: string;
  /** Tells machines apart that have no boot id. Absent in the lock files of version 0.1.0. */
  readonly host?: string;
}

export async function ownIdentity(): Promise<ProcessIdentity> {
  const [{ started }, boot, namespace] = await Promise.all([
    statusOf(process.pid),
    fs.readFile('/proc/sys/kernel/random/boot_id', 'utf8').catch(() => UNKNOWN),
    fs.readlink('/proc/self/ns/pid').catch(() => UNKNOWN),
  ]);
  return { pid: process.pid, started, boot: boot.trim(), namespace, host: hostname() };
}

/**
 * `id-in-use`: some process has the id, but it may be a later one. `other-boot`: the process is on another machine or virtual machine, or ran
 * before this one was restarted.
 */
export type ProcessState = 'running' | 'ended' | 'id-in-use' | 'other-container' | 'other-boot';

export async function stateOf(other: ProcessIdentity): Promise<ProcessState> {
  const self = await ownIdentity();
  const isOtherHost = self.boot === UNKNOWN && other.host !== undefined && other.host !== self.host;
  if (other.boot !== self.boot || isOtherHost) return 'other-boot';
  if (other.namespace !== self.namespace) return 'other-container';
  if (!exists(other.pid)) return 'ended';
  const { started, isZombie } = await statusOf(other.pid);
  if (isZombie) return 'ended';
  if (started === UNKNOWN || other.started === UNKNOWN) return 'id-in-use';
  return started === other.started ? 'running' : 'ended';
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM: it exists and belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

async function statusOf(pid: number): Promise<{ started: string; isZombie: boolean }> {
  const stat = await fs.readFile(`/proc/${pid}/stat`, 'utf8').catch(() => UNKNOWN);
  // The second field is the name in parentheses, which may hold spaces. The state follows it, and the start time is the 22nd field.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { started: fields[19] ?? UNKNOWN, isZombie: fields[0] === 'Z' };
}
