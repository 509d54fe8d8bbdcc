import type { QueueSettings } from '../../../../core/queue-types.ts';

/**
 * Undelivered messages expire after 14 days, the longest retention of an SQS queue, however slow the endpoint's
 * throttle is.
 */
const KEPT_MS = 14 * 24 * 60 * 60 * 1000;

/** The settings of a subscription's delivery queue. */
export const DELIVERY_QUEUE: Partial<QueueSettings> = {
  isInternal: true,
  retentionMs: KEPT_MS,
  expiredLeaseTo: 'origin',
};
