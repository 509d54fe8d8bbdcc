import type { Clock } from '../../base/clock.ts';
import { CACHE_BYTES_MAX, JournalCache } from '../../journal/jetstream/index.ts';
import { withinMemory } from '../process/memory-limit.ts';

/** The part of a small container's memory that the cache may take. */
const CACHE_PART = 1 / 8;

/** The cache that all journals of this process share. */
export function createJournalCache(clock: Clock): JournalCache {
  return new JournalCache(clock, withinMemory(CACHE_BYTES_MAX, CACHE_PART));
}
