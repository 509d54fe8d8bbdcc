import { strictPoints } from '../../core/strict/points.ts';

const RECORDED = 'The answer of Kafka 4.4';

export const KAFKA_POINTS = strictPoints('Kafka', {
  'kafka-expired-on-arrival': {
    isWarning: true,
    rule: "A batch's newest timestamp must be within its topic's `retention.ms`. Kafka accepts an older batch, but may delete it within minutes.",
    otherwise: 'The batch is kept for the whole retention time.',
    source: "[Kafka's log deletion](https://kafka.apache.org/documentation/#impl_deletes)",
  },
  'kafka-auto-creation': {
    isRoutine: true,
    rule: 'The Metadata request that creates a topic gets the retriable error `UNKNOWN_TOPIC_OR_PARTITION`. The next one finds the topic.',
    otherwise: 'The first request finds it, so a client needs no retry.',
    source: "Kafka's `AutoTopicCreationManager`",
  },
  'kafka-uncompressed-size': {
    rule: 'In a topic with `compression.type=uncompressed`, a batch must fit `max.message.bytes` after decompression.',
    otherwise: 'Only the compressed size counts.',
    source: RECORDED,
  },
  'kafka-regex-syntax': {
    rule: 'A subscription with `group.protocol=consumer` must use the syntax of RE2, which has no lookaround, backreferences, atomic groups or possessive repetition.',
    otherwise: 'It is read as PCRE.',
    source: RECORDED,
  },
  'kafka-software-name': {
    rule: "A client's software name and version may have only letters, digits, dots and hyphens, and must begin and end with a letter or a digit.",
    otherwise: 'Any text is accepted.',
    source: RECORDED,
  },
  'kafka-repeated-partition': {
    rule: 'A ListOffsets request may name a partition only once.',
    otherwise: 'Each entry is answered.',
    source: RECORDED,
  },
});
