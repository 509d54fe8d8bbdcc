import { memoryUsage } from '../../base/memory/usage.ts';
import type { Clock } from '../../base/clock.ts';
import { memoryLimitBytes } from './memory-limit.ts';
import { thisProcess, type ProcessMemory } from './memory-release.ts';

/** Above this part of the process's limit, garbage may take only `GARBAGE_PART` of it. */
const NEAR_PART = 3 / 4;
const GARBAGE_PART = 1 / 16;
/** The next check comes before the fastest growth could reach that point. */
const GROWTH_BYTES_PER_MS = 1 << 20;
const CHECK_MS_MIN = 20;

function countAllocatedBytes(): number {
  const { heapUsed, arrayBuffers } = memoryUsage();
  return heapUsed + arrayBuffers;
}

/** The memory account counts live bytes, but a container is also killed for garbage, and V8 does not weigh buffers against its limit. */
export function collectNearLimit(
  clock: Clock,
  limitBytes = memoryLimitBytes(),
  memory: Omit<ProcessMemory, 'utilization' | 'compact'> = thisProcess(),
  allocatedBytes = countAllocatedBytes,
): void {
  let liveBytes = 0;
  const check = (): void => {
    const roomBytes = limitBytes * NEAR_PART - memory.residentBytes();
    clock.after(Math.max(CHECK_MS_MIN, Math.floor(roomBytes / GROWTH_BYTES_PER_MS)), check);
    if (roomBytes > 0) return;
    // Buffers are freed some time after their collection.
    liveBytes = Math.min(liveBytes, allocatedBytes());
    if (allocatedBytes() - liveBytes < limitBytes * GARBAGE_PART) return;
    memory.collectGarbage();
    memory.trim();
    liveBytes = allocatedBytes();
  };
  check();
}
