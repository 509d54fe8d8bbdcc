import type { CoreLimits } from '../../../src/core/core-context.ts';

/** Limits with which a log of a few events has index pages. The cache holds a single page. */
export const TINY_PAGES = { indexTailEventsMax: 1, indexPageEvents: 4, indexCacheBytesMax: 0 };

/** For `it.each`. With `isExact`, retention never has to wait for a page that the cache has dropped. */
export function indexVariants(isExact = false): [string, Partial<CoreLimits>][] {
  return [
    ['in memory', {}],
    ['in pages', { ...TINY_PAGES, ...(isExact && { indexCacheBytesMax: Infinity }) }],
  ];
}
