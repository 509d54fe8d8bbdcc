import type { QueueSettings } from '../../../../core/queue-types.js';

/** How long a FIFO topic remembers deduplication ids. */
const DEDUP_WINDOW_MS = 5 * 60 * 1000;

/**
 * Settings of a FIFO topic's ledger, the internal queue that provides its deduplication window and sequence
 * numbers. Each publish adds an empty message, and only the newest is kept.
 */
export const LEDGER_SETTINGS: Partial<QueueSettings> = {
  dedupWindowMs: DEDUP_WINDOW_MS,
  maxLength: 1,
  overflow: 'drop-head',
};
