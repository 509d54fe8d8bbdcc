import type { LogSettings } from '../../../core/log-types.js';
import type { KafkaConfig } from '../config.js';

/** The settings that a topic overrides, by Kafka's names. */
export type TopicConfigs = Readonly<Record<string, string>>;

/** What a topic's settings mean for its records. */
export interface TopicRules {
  readonly isCompacted: boolean;
  readonly batchBytesMax: number;
  readonly usesLogAppendTime: boolean;
  /** For each partition's log. */
  readonly retention: Pick<LogSettings, 'retentionMs' | 'retentionBytes'>;
}

export function topicRulesOf(configs: TopicConfigs, defaults: KafkaConfig): TopicRules {
  const policies = (configs['cleanup.policy'] ?? 'delete').split(',').map((one) => one.trim());
  // Kafka's -1 means no limit, for which a log has 0.
  const limit = (value: number): number =>
    value < 0 || !policies.includes('delete') ? 0 : Math.min(Math.max(value, 1), Number.MAX_SAFE_INTEGER);
  return {
    isCompacted: policies.includes('compact'),
    batchBytesMax: Number(configs['max.message.bytes'] ?? defaults.maxMessageBytes),
    usesLogAppendTime: configs['message.timestamp.type'] === 'LogAppendTime',
    retention: {
      retentionMs: limit(Number(configs['retention.ms'] ?? defaults.retentionMs)),
      retentionBytes: limit(Number(configs['retention.bytes'] ?? -1)),
    },
  };
}
