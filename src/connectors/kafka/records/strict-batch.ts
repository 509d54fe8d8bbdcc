import { realTime, type Clock } from '../../../base/clock.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { KAFKA_POINTS } from '../strict-points.ts';
import type { TopicRules } from '../topics/topic-config.ts';
import { BATCH_HEADER_BYTES } from '../wire/batch/header.ts';
import type { ValidBatch } from '../wire/batch/validate.ts';
import { ErrorCode, refusalWith } from '../wire/errors.ts';

/** With a shorter retention, the time that a batch spends in its producer would decide. Kafka checks retention this often. */
const AGE_MS_MIN = 5 * 60_000;

/** The strict points of a produced batch. Throws KafkaError in strict mode. */
export function checkStrictly(
  topic: string,
  { maxTimestamp, decompressedBytes }: ValidBatch,
  rules: TopicRules,
  { strict, clock }: { readonly strict: StrictMode; readonly clock: Clock },
): void {
  const storedBytes = BATCH_HEADER_BYTES + decompressedBytes;
  if (rules.asksForDecompression && storedBytes > rules.batchBytesMax)
    strict.hit(
      KAFKA_POINTS['kafka-uncompressed-size'],
      topic,
      `Topic '${topic}' has compression.type=uncompressed. A batch has ${storedBytes} bytes after decompression, and max.message.bytes allows ${rules.batchBytesMax}.`,
      refusalWith(ErrorCode.MESSAGE_TOO_LARGE),
    );
  const { retentionMs } = rules.retention;
  // Kafka also goes by the time of storing if records have no timestamp.
  if (rules.usesLogAppendTime || retentionMs === 0 || maxTimestamp < 0) return;
  // Moving the test clock does not move the producer's.
  const ageMs = realTime(clock).now() - maxTimestamp;
  if (ageMs > Math.max(retentionMs, AGE_MS_MIN) && clock.now() - maxTimestamp > retentionMs)
    strict.hit(
      KAFKA_POINTS['kafka-expired-on-arrival'],
      topic,
      `A batch for topic '${topic}' has the timestamp ${new Date(maxTimestamp).toISOString()}, which is older than its retention.ms of ${retentionMs}, so Kafka may delete it within minutes. Raise retention.ms, or set message.timestamp.type=LogAppendTime.`,
      refusalWith(ErrorCode.INVALID_TIMESTAMP),
    );
}
