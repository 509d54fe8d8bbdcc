import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { readCgroupLimit } from './cgroup.ts';

const CGROUP_BYTES = readCgroupLimit();
/** V8 gives its heap half of a container's memory, but at least this much. */
const HEAP_BYTES_MIN = 256 << 20;

function limitKnownToNode(): number {
  // Without a limit, Node.js answers undefined, 0 or a huge number, depending on its version.
  return Math.min(process.constrainedMemory() || Infinity, totalmem());
}

/** The memory that this process may use: the lowest limit of its cgroups, or else the machine's memory. */
export function memoryLimitBytes(): number {
  return Math.min(limitKnownToNode(), CGROUP_BYTES);
}

/** The heap's limit, or the one that V8 would have chosen had it known of a parent cgroup's limit. */
export function heapLimitBytes(): number {
  const chosen = getHeapStatistics().heap_size_limit;
  if (CGROUP_BYTES >= limitKnownToNode()) return chosen;
  return Math.min(chosen, Math.max(HEAP_BYTES_MIN, CGROUP_BYTES / 2));
}
