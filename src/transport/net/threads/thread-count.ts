import { availableParallelism } from 'node:os';
import { readCgroupCores } from '../../../base/memory/cgroup.ts';
import { memoryLimitBytes } from '../../../base/memory/process-limit.ts';

/** One core is left to the main thread, and one to the garbage collector, the journal and the kernel. */
const RESERVED_CORES = 2;
/** Further threads would wait for the main thread. */
const AUTOMATIC_THREADS_MAX = 3;
/** The main thread and each I/O thread must have this much memory. The threads of a small container would use up its reserve. */
const MEMORY_BYTES_PER_THREAD = 256 * 2 ** 20;

/** The number of I/O threads if `IO_THREADS` is not set. */
export function automaticThreadCount(): number {
  // Node.js does not find the CPU limit in every layout of cgroups.
  return threadCountFor(Math.min(availableParallelism(), readCgroupCores()), memoryLimitBytes());
}

export function threadCountFor(cores: number, memoryBytes: number): number {
  const affordable = Math.min(cores - RESERVED_CORES, memoryBytes / MEMORY_BYTES_PER_THREAD - 1);
  return Math.max(0, Math.min(Math.floor(affordable), AUTOMATIC_THREADS_MAX));
}
