import {
  checkDuration,
  durationMs,
  RETENTION_SECONDS_MAX,
  RETENTION_SECONDS_MIN,
} from '../requests/durations.ts';
import { invalidArgument } from '../errors.ts';
import { checkLabels } from '../requests/labels.ts';
import type { Subscription, Topic } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** The minimum retention of a topic's log, which equals the longest life of a snapshot. */
export const LOG_RETENTION_MS = 7 * 24 * 3600 * 1000;

/** Checks a topic that is about to be stored; throws `invalid-argument`. */
export function checkTopic(topic: Topic): void {
  checkLabels(topic.labels);
  if (topic.ingestionDataSourceSettings !== undefined) {
    throw invalidArgument('Ingestion from other products (ingestion_data_source_settings) is not supported.');
  }
  checkDuration(topic.messageRetentionDuration, {
    name: 'message_retention_duration',
    minSeconds: RETENTION_SECONDS_MIN,
    maxSeconds: RETENTION_SECONDS_MAX,
  });
}

/** Throws `invalid-argument` unless a storage policy that is being set allows a region. */
export function checkRegions(regions: readonly string[]): void {
  if (regions.length > 0 && !regions.includes('')) return;
  throw invalidArgument(
    'The message_storage_policy.allowed_persistence_regions must name at least one region, and no name may be empty. ' +
      'To allow all regions, leave message_storage_policy unset.',
  );
}

/**
 * The retention that a topic's log needs, so that each subscription can seek as far back as it is
 * allowed to.
 */
export function logRetentionMs(topic: Topic, longestOfSubscriptionsMs: number): number {
  return Math.max(LOG_RETENTION_MS, retentionMs(topic), longestOfSubscriptionsMs);
}

/** The message retention of a topic or subscription; 0 when it has none. */
export function retentionMs(resource: Topic | Subscription): number {
  const { messageRetentionDuration: duration } = resource;
  return duration === undefined ? 0 : durationMs(duration);
}
