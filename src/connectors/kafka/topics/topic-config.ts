import { realTime, type Clock } from '../../../base/clock.ts';
import type { LogSettings } from '../../../core/log-types.ts';
import type { KafkaConfig } from '../config.ts';
import { defaultOf, itemsOf, type TopicConfigs } from './topic-settings.ts';

export type { TopicConfigs };

/** What a topic's settings mean for its records. Kafka's value for "never" is about 9.2e18 here. */
export interface TopicRules {
  readonly isCompacted: boolean;
  /** Whether retention and DeleteRecords apply. */
  readonly isDeleting: boolean;
  readonly batchBytesMax: number;
  /** Kafka would store its batches uncompressed. Only strict mode reads this. */
  readonly asksForDecompression: boolean;
  readonly usesLogAppendTime: boolean;
  /** How far a producer's timestamp may be from the broker's time. */
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  /** How long compaction keeps a tombstone. */
  readonly deleteRetentionMs: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly minCleanableDirtyRatio: number;
  /** A log has no segments, so these only say which records are too new to be compacted. */
  readonly segmentMs: number;
  readonly segmentBytes: number;
  /** For each partition's log. */
  readonly retention: Pick<LogSettings, 'retentionMs' | 'retentionBytes'>;
}

/** The registry keeps one `configs` object for each version of a topic, and every produced batch needs its rules. */
const known = new WeakMap<TopicConfigs, { readonly defaults: KafkaConfig; readonly rules: TopicRules }>();

export function topicRulesOf(configs: TopicConfigs, defaults: KafkaConfig): TopicRules {
  const cached = known.get(configs);
  if (cached?.defaults === defaults) return cached.rules;
  const rules = readRules((name) => configs[name] ?? defaultOf(name, defaults));
  known.set(configs, { defaults, rules });
  return rules;
}

function readRules(valueOf: (name: string) => string): TopicRules {
  const numberOf = (name: string): number => Number(valueOf(name));
  const policies = itemsOf(valueOf('cleanup.policy'));
  const isDeleting = policies.includes('delete');
  // Kafka's -1 means no limit, for which a log has 0.
  const limitOf = (name: string): number => {
    const value = numberOf(name);
    return !isDeleting || value < 0 || value > Number.MAX_SAFE_INTEGER ? 0 : Math.max(value, 1);
  };
  return {
    isCompacted: policies.includes('compact'),
    isDeleting,
    batchBytesMax: numberOf('max.message.bytes'),
    asksForDecompression: valueOf('compression.type') === 'uncompressed',
    usesLogAppendTime: valueOf('message.timestamp.type') === 'LogAppendTime',
    timestampBeforeMaxMs: numberOf('message.timestamp.before.max.ms'),
    timestampAfterMaxMs: numberOf('message.timestamp.after.max.ms'),
    deleteRetentionMs: numberOf('delete.retention.ms'),
    minCompactionLagMs: numberOf('min.compaction.lag.ms'),
    maxCompactionLagMs: numberOf('max.compaction.lag.ms'),
    minCleanableDirtyRatio: numberOf('min.cleanable.dirty.ratio'),
    segmentMs: numberOf('segment.ms'),
    segmentBytes: numberOf('segment.bytes'),
    retention: { retentionMs: limitOf('retention.ms'), retentionBytes: limitOf('retention.bytes') },
  };
}

/** The timestamps that a producer may set. Moving the test clock does not move the producer's, so both times count as the present. */
export function timestampRangeOf(
  rules: TopicRules,
  clock: Clock,
): { timestampMin?: number; timestampMax?: number } {
  if (rules.usesLogAppendTime) return {};
  const [messageTime, now] = [clock.now(), realTime(clock).now()];
  return {
    timestampMin: Math.min(messageTime, now) - rules.timestampBeforeMaxMs,
    timestampMax: Math.max(messageTime, now) + rules.timestampAfterMaxMs,
  };
}
