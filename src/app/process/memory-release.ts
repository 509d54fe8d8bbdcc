import { performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { residentBytes } from '../../base/memory/usage.ts';
import type { Clock } from '../../base/clock.ts';

const CHECK_MS = 5_000;
/** The load has dropped when the event loop is less than half as busy as at its peak. */
const DROPPED_SHARE = 1 / 2;
/** Checks in a row after which the load counts as over. The store has released its caches by then. */
const CALM_CHECKS = 5;
/** Free pages are also returned under load, once in this many checks. That takes a few milliseconds. */
const TRIM_CHECKS = 12;
/** They are returned sooner after this much growth. When a load begins, V8's compiler threads leave about 30 MiB of free pages behind. */
const TRIM_GROWTH_BYTES = 16 << 20;
const IDLE_UTILIZATION = 0.05;
/** About what a broker needs without any load. */
const IDLE_BYTES = 96 << 20;
/** The growth that is worth the pause of a full collection. */
const GROWTH_BYTES = 24 << 20;
/** Compacting takes about three times as long as collecting, so it needs a nearly idle broker and a small heap. */
const COMPACT_UTILIZATION_MAX = 0.1;
const COMPACT_HEAP_BYTES_MAX = 192 << 20;

export interface ProcessMemory {
  residentBytes(): number;
  /** The event loop's utilization since the last call, from 0 to 1. */
  utilization(): number;
  collectGarbage(): void;
  /** Collects garbage, closes the gaps in the heap and shrinks the young generation. */
  compact(): void;
  /** Returns the allocator's free pages to the operating system. */
  trim(): void;
}

/**
 * Returns memory to the operating system once a burst of load is over. V8 collects only when the program allocates, and glibc keeps
 * what is freed, so the process would stay at its peak size. A steady load never causes the pause of a collection (ADR-0046).
 */
export function releaseMemoryAfterBursts(clock: Clock, memory: ProcessMemory = thisProcess()): void {
  let settledBytes = IDLE_BYTES;
  let trimmedBytes = IDLE_BYTES;
  let peak = 0;
  let calmChecks = 0;
  let checks = 0;
  const check = (): void => {
    clock.after(CHECK_MS, check);
    const utilization = memory.utilization();
    const bytes = memory.residentBytes();
    peak = Math.max(peak, utilization);
    settledBytes = Math.min(settledBytes, Math.max(bytes, IDLE_BYTES));
    const isDue = calmChecks >= CALM_CHECKS || bytes - settledBytes >= GROWTH_BYTES;
    trimmedBytes = Math.min(trimmedBytes, bytes);
    if ((++checks % TRIM_CHECKS === 0 || bytes - trimmedBytes >= TRIM_GROWTH_BYTES) && isDue) {
      memory.trim();
      trimmedBytes = memory.residentBytes();
    }
    calmChecks = isDue && utilization < peak * DROPPED_SHARE ? calmChecks + 1 : 0;
    if (calmChecks < CALM_CHECKS) return;
    // V8 frees buffers in the background after each collection.
    if (calmChecks < CALM_CHECKS + 2) {
      if (calmChecks > CALM_CHECKS && utilization < COMPACT_UTILIZATION_MAX) memory.compact();
      else memory.collectGarbage();
      return;
    }
    memory.trim();
    // The load that remains holds memory too, which is returned when that load ends.
    if (utilization < IDLE_UTILIZATION) settledBytes = memory.residentBytes();
    peak = calmChecks = 0;
  };
  clock.after(CHECK_MS, check);
}

export function thisProcess(): ProcessMemory {
  let before = performance.eventLoopUtilization();
  let collect: (() => void) | undefined;
  let trim: (() => void) | undefined;
  const collectGarbage = (): void => (collect ??= loadCollector())();
  return {
    residentBytes,
    utilization: () => {
      const { utilization } = performance.eventLoopUtilization(before);
      before = performance.eventLoopUtilization();
      return utilization;
    },
    collectGarbage,
    compact: () => {
      if (getHeapStatistics().used_heap_size > COMPACT_HEAP_BYTES_MAX) collectGarbage();
      // Node.js may be built without the inspector, or its permission model may forbid it.
      else compactHeap().catch(collectGarbage);
    },
    trim: () => (trim ??= loadTrim())(),
  };
}

function loadCollector(): () => void {
  setFlagsFromString('--expose-gc');
  return runInNewContext('gc') as () => void;
}

/** An ordinary collection keeps pages that are partly used. Only the inspector can ask for one that saves memory. It opens no port. */
async function compactHeap(): Promise<void> {
  const session = new (await import('node:inspector/promises')).Session();
  session.connect();
  setFlagsFromString('--compact-on-every-full-gc');
  try {
    await session.post('HeapProfiler.collectGarbage');
  } finally {
    setFlagsFromString('--no-compact-on-every-full-gc');
    // Disconnecting inside the inspector's own callback would deadlock.
    setImmediate(() => session.disconnect());
  }
}

/** Loads glibc's `malloc_trim`. Other C libraries return large free areas by themselves. */
function loadTrim(): () => void {
  if (process.platform !== 'linux') return () => undefined;
  try {
    // Loading it warns that it is experimental, on which an operator cannot act. Node's own switch would hide every such warning.
    const ffi = withoutWarnings(() => process.getBuiltinModule('node:ffi'));
    const { functions } = ffi.dlopen('libc.so.6', {
      malloc_trim: { arguments: ['uint64'], return: 'int32' },
    });
    return () => void functions.malloc_trim(0n);
  } catch {
    // The C library is not glibc, or Node's permission model forbids the call.
    return () => undefined;
  }
}

/** `load` must be synchronous, so that no other code runs while `emitWarning` is replaced. */
function withoutWarnings<T>(load: () => T): T {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- the method is never called here, only assigned back to `process`
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return load();
  } finally {
    process.emitWarning = emitWarning;
  }
}
