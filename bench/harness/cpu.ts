import { readdirSync, readFileSync } from 'node:fs';
import { sum } from './stats.ts';

// The kernel reports times in this many ticks a second on every Linux in use.
const TICKS_PER_SECOND = 100;
const MEMORY_SAMPLE_MS = 200;

/** Seconds of processor time the process and its descendants have used; 0 for one that is gone. */
export function processSeconds(pid: number): number {
  return processTree(pid).reduce((total, one) => total + ownSeconds(one), 0);
}

/** Like `processSeconds`, but exact enough for an idle process. It leaves out descendants, and threads that have ended. */
export function threadSeconds(pid: number): number {
  return sum([...cpuByThread(pid).values()]);
}

/** The seconds of processor time that each thread of a process has used, by thread id. The main thread has the id of the process. */
export function cpuByThread(pid: number): Map<number, number> {
  const tasks = `/proc/${String(pid)}/task`;
  const secondsOf = (id: string): number => Number(readProc(`${tasks}/${id}/schedstat`).split(' ')[0]) / 1e9;
  return new Map(readdirSync(tasks).map((id) => [Number(id), secondsOf(id)]));
}

/** Resident memory (RSS) of the process and its descendants, in MiB. */
export function residentMiB(pid: number): number {
  return processTree(pid).reduce((total, one) => {
    const found = /VmRSS:\s+(\d+) kB/.exec(readProc(`/proc/${String(one)}/status`));
    return total + Number(found?.[1] ?? 0) / 1024;
  }, 0);
}

/** Samples the resident memory of the processes during `work`, and once at its end. */
export async function withPeakMemory<T>(
  pids: readonly number[],
  work: () => Promise<T>,
): Promise<{ result: T; peakMiB: number }> {
  let peakMiB = 0;
  const sample = (): number => (peakMiB = Math.max(peakMiB, sum(pids.map(residentMiB))));
  const sampler = setInterval(sample, MEMORY_SAMPLE_MS);
  const result = await work().finally(() => clearInterval(sampler));
  return { result, peakMiB: sample() };
}

/** Seconds of processor time the machine has spent on anything. */
export function machineSeconds(): number {
  const [, user, nice, system, , , irq, softIrq] = (readProc('/proc/stat').split('\n')[0] ?? '')
    .split(/\s+/)
    .map(Number);
  return ((user ?? 0) + (nice ?? 0) + (system ?? 0) + (irq ?? 0) + (softIrq ?? 0)) / TICKS_PER_SECOND;
}

function ownSeconds(pid: number): number {
  const stat = readProc(`/proc/${String(pid)}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11] ?? 0) + Number(fields[12] ?? 0)) / TICKS_PER_SECOND;
}

/** A process and all its descendants. */
export function processTree(pid: number): number[] {
  return [pid, ...descendants(pid)];
}

function descendants(pid: number): number[] {
  const children: number[] = [];
  const tasks = `/proc/${String(pid)}/task`;
  try {
    for (const task of readdirSync(tasks)) {
      for (const child of readProc(`${tasks}/${task}/children`).split(' ')) {
        if (child !== '') children.push(Number(child), ...descendants(Number(child)));
      }
    }
  } catch {
    // The process ended meanwhile.
  }
  return children;
}

/** Returns the empty string if the file is missing, as it is after its process has exited. */
export function readProc(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
