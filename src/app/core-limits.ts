import type { MemoryLimits } from '../base/memory/account.ts';
import { heapLimitBytes } from '../base/memory/process-limit.ts';
import { DEFAULT_CORE_LIMITS, type CoreLimits } from '../core/core-context.ts';
import { selectPoints } from '../core/strict/selection.ts';
import { DESCRIPTORS } from './serving/connectors.ts';
import { withinMemory } from './process/memory-limit.ts';
import type { Config } from './settings.ts';
import { EVENT_MEMORY_BYTES } from '../core/log/event-index.ts';

/** The share of the heap for unwritten journal data. With its reserve, it can take twice as much. */
const BACKLOG_PART = 1 / 8;

/** The core's limits for this machine, scaled down for a small heap. */
export function coreLimits({ store, strict }: Config): Partial<CoreLimits> {
  const heapBytes = heapLimitBytes();
  const enforces = selectPoints(strict.enable, strict.points);
  const strictLimits: Partial<CoreLimits> = {};
  for (const descriptor of DESCRIPTORS) Object.assign(strictLimits, descriptor.strictLimits?.(enforces));
  return {
    ...strictLimits,
    memoryBytesMax: store.memoryMaxBytes || Infinity,
    ...indexLimits(store.memoryMaxBytes || Infinity),
    logRetention: {
      retentionMs: store.maxRetention * 60_000,
      retentionCount: store.maxMessages,
      retentionBytes: store.maxQueueSize,
    },
    backlogBytesMax: Math.min(DEFAULT_CORE_LIMITS.backlogBytesMax, Math.floor(heapBytes * BACKLOG_PART)),
  };
}

/** The parts of a journal's memory for the tails of log indexes, and for cached pages. Before its first page, a store allows four times the tails. */
const INDEX_PARTS = { tails: 1 / 32, cache: 1 / 16 } as const;

/** Keeps the indexes of logs well below a small memory limit, or they would raise an alarm that never ends. */
export function indexLimits(memoryBytes: number): Partial<CoreLimits> {
  const { indexTailEventsMax, indexCacheBytesMax } = DEFAULT_CORE_LIMITS;
  return {
    indexTailEventsMax: Math.min(
      indexTailEventsMax,
      Math.ceil((memoryBytes * INDEX_PARTS.tails) / EVENT_MEMORY_BYTES),
    ),
    indexCacheBytesMax: Math.min(indexCacheBytesMax, memoryBytes * INDEX_PARTS.cache),
  };
}

/** Unless they are set, these limits are so many bytes, but at most this part of the process's memory. */
const AUTOMATIC = { requests: [256 << 20, 1 / 8], connections: [512 << 20, 1 / 16] } as const;

export function memoryLimits({ store, requests, connections }: Config): MemoryLimits {
  return {
    stored: store.memoryMaxBytes || Infinity,
    requests: requests.memoryMaxBytes || withinMemory(...AUTOMATIC.requests),
    connections: connections.memoryMaxBytes || withinMemory(...AUTOMATIC.connections),
  };
}
