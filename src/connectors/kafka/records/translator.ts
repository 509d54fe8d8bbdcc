// How a Kafka record appears to other protocols, and their messages to Kafka's clients.
import type { ChannelName } from '../../../core/channel-name.ts';
import type {
  AppendedMessage,
  NeutralView,
  OutgoingMessage,
  Translator,
  UnpackedRecord,
} from '../../../core/message.ts';
import { recordIdOf, topicOfChannel } from '../topics/names.ts';
import { buildBatch, type BatchOptions } from '../wire/batch/build.ts';
import { readBatchHeader } from '../wire/batch/header.ts';
import { readRecords, type KafkaRecord } from '../wire/batch/records.ts';
import { partsOfTags, tagsOfParts } from './tags.ts';

/** The `batchFormat` of a partition's log, and the protocol in a record's origin. */
export const FORMAT = 'kafka';

const NO_BYTES = new Uint8Array(0);

export type RecordContent = Omit<KafkaRecord, 'offset'>;

/** The origin is a batch of the one record, with an empty value in place of one that is not null. */
export function messageOfRecord(
  { key, value, headers, timestamp }: RecordContent,
  options?: BatchOptions,
): Pick<OutgoingMessage, 'body' | 'origin'> {
  const bytes = buildBatch([{ key, value: value && NO_BYTES, headers, timestamp }], options);
  return { body: value ?? NO_BYTES, origin: { protocol: FORMAT, bytes } };
}

function recordOfOrigin(origin: Uint8Array): KafkaRecord {
  return readRecords(origin).next().value as KafkaRecord;
}

/** A message that was a record is the same record again. Any other gets its key and headers from its tags. */
export function recordOfMessage(
  { tags, metadata, origin }: AppendedMessage,
  body: Uint8Array,
  storedAt: number,
): RecordContent {
  if (origin?.protocol === FORMAT) {
    const { key, value, headers, timestamp } = recordOfOrigin(origin.bytes);
    return { key, value: value === null && body.length === 0 ? null : body, headers, timestamp };
  }
  const { key, headers, isTombstone } = partsOfTags(tags, metadata, body);
  return { key, value: isTombstone ? null : body, headers, timestamp: storedAt };
}

function translate(origin: Uint8Array): NeutralView {
  const { key, value, headers } = recordOfOrigin(origin);
  return { tags: tagsOfParts({ key, headers, isTombstone: value === null }) };
}

/** A stored batch may have any base offset, so only the records' distances from it count. */
function* unpack(
  log: ChannelName,
  batch: { readonly offset: number; readonly body: Uint8Array },
): Iterable<UnpackedRecord> {
  const { topic, partition } = topicOfChannel(log);
  const { baseOffset } = readBatchHeader(batch.body);
  for (const record of readRecords(batch.body)) {
    const offset = batch.offset + record.offset - baseOffset;
    yield { offset, message: { id: recordIdOf(topic, partition, offset), ...messageOfRecord(record) } };
  }
}

export const translator: Translator = Object.assign(translate, { unpack });
