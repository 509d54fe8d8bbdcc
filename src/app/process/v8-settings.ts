import { constants, performance, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { withinMemory } from './memory-limit.ts';

/* The V8 flags of the `polymq` command. ADR-0033 has the measured gain of each. Import this file before anything large. */

// Loaded code survives every collection, which would grow the young generation to its maximum in an idle broker.
setFlagsFromString('--semi-space-growth-factor=1');

// After one disk stall, V8 would allocate short-lived objects in the old generation, where they keep messages alive (ADR-0020).
setFlagsFromString('--no-allocation-site-pretenuring');

// This thread's heap keeps the size that the flag gave it. In an I/O thread, the flag would override the thread's own small limit.
setFlagsFromString('--max-semi-space-size=0');

/**
 * The least that the old generation may grow between full collections. V8 counts buffers against this allowance and gives a small
 * heap only a few MiB, so a busy broker would have several full collections a second.
 */
const HEADROOM_BYTES = withinMemory(32 << 20, 1 / 8);
/** The headroom after two full collections that were at most `BUSY_MS` apart. A moderate load is spared this memory. */
const BUSY_HEADROOM_BYTES = withinMemory(96 << 20, 1 / 8);
const BUSY_MS = 2000;
/** A new broker's heap counts as this size. That gives every start the same flags, which cached code needs. */
const SMALL_HEAP_BYTES = 16 << 20;
let collectedAt = -Infinity;

/** The most for each half of the young generation. V8 alone would take several times as much. */
const SEMI_SPACE_BYTES_MAX = 16 << 20;
let hasOwnSemiSpaceSize = false;
let youngGrowthFactor = 1;

/** V8 reads `--max-semi-space-size` only before a program starts, but the growth factor at each collection. */
function limitYoungGeneration(): void {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space');
  const capacity = young === undefined ? 0 : young.space_used_size + young.space_available_size;
  const factor = hasOwnSemiSpaceSize || 2 * capacity <= SEMI_SPACE_BYTES_MAX ? 2 : 1;
  if (factor !== youngGrowthFactor) setFlagsFromString(`--semi-space-growth-factor=${factor}`);
  youngGrowthFactor = factor;
}

/** V8 takes the allowance as a percentage of the live heap. A heap larger than the headroom gets V8's default. */
function setHeadroom(headroom: number, heapBytes: number): void {
  const percent = heapBytes < headroom ? (100 * headroom) / Math.max(heapBytes, SMALL_HEAP_BYTES) : 0;
  setFlagsFromString(`--heap-growing-percent=${Math.ceil(percent)}`);
}

function afterCollection({ detail }: PerformanceEntry & { readonly detail?: { kind: number } }): void {
  limitYoungGeneration();
  if (detail?.kind !== constants.NODE_PERFORMANCE_GC_MAJOR) return;
  const headroom = performance.now() - collectedAt < BUSY_MS ? BUSY_HEADROOM_BYTES : HEADROOM_BYTES;
  collectedAt = performance.now();
  const old = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith('new_'));
  const bytes = old.reduce((sum, space) => sum + space.space_used_size, 0);
  setHeadroom(headroom, bytes);
}

let isServing = false;

/** Call this once the broker serves, or a command has loaded its code and begins a large job. From then on the heap grows with the load. */
export function growWithUse(environment: Readonly<Record<string, string | undefined>> = {}): void {
  if (isServing) return;
  isServing = true;
  const nodeFlags = [...process.execArgv, environment['NODE_OPTIONS']].join(' ');
  hasOwnSemiSpaceSize = /--max[-_]semi[-_]space[-_]size/.test(nodeFlags);
  limitYoungGeneration();
  setHeadroom(HEADROOM_BYTES, SMALL_HEAP_BYTES);
  new PerformanceObserver((list) => list.getEntries().forEach(afterCollection)).observe({ type: 'gc' });
}
