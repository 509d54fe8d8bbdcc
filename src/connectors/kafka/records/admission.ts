// The rules of a topic, for records that do not come from one of Kafka's producers.
import { BrokerError } from '../../../core/errors.ts';
import type { Translator } from '../../../core/message.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { KafkaConfig } from '../config.ts';
import { topicOfChannel } from '../topics/names.ts';
import { topicRulesOf, type TopicRules } from '../topics/topic-config.ts';
import { findTopic } from '../topics/topics.ts';
import { singleBatchBytes } from '../wire/batch/build.ts';
import { KEY_TAG } from './tags.ts';
import { recordOfMessage, translator, type RecordContent } from './translator.ts';

/** Returns the size of a batch of this record alone. Throws `invalid-argument` if the topic would refuse that batch. */
export function admittedBytes(topic: string, rules: TopicRules, record: RecordContent): number {
  if (rules.isCompacted && record.key === null)
    throw new BrokerError(
      'invalid-argument',
      `Kafka topic '${topic}' is compacted, so every record needs a key. Set the key, or the attribute ${KEY_TAG}.`,
    );
  const length = singleBatchBytes(record);
  if (length <= rules.batchBytesMax) return length;
  throw new BrokerError(
    'invalid-argument',
    `The record has ${length} bytes, but max.message.bytes of Kafka topic '${topic}' is ${rules.batchBytesMax}.`,
  );
}

/** The translator of a running connector, which also checks what other protocols append to a partition. */
export function admittingTranslator(registry: RegistryView, config: KafkaConfig): Translator {
  const admit: Translator['admit'] = (log, message, body) => {
    const topic = findTopic(registry, topicOfChannel(log).topic);
    if (topic !== undefined)
      admittedBytes(topic.name, topicRulesOf(topic.configs, config), recordOfMessage(message, body, 0));
  };
  return Object.assign((origin: Uint8Array) => translator(origin), translator, { admit });
}
