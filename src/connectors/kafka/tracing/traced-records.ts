// Records as traces show them. A batch is decompressed only when an observer asks for a record's content, or when compaction has left gaps in it.
import { isUtf8 } from 'node:buffer';
import type { BatchLogs, BatchPage, StoredBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { isCommitted } from '../../../core/log/batches/committed-records.ts';
import type { StoredMessage, Tags } from '../../../core/message.ts';
import { plainContentOf, type MessageContent, type ContentDetails } from '../../../core/ports/observer.ts';
import { BINARY_KEY_TAG, KEY_TAG, partsOfTags, TOMBSTONE_TAG } from '../records/tags.ts';
import { recordOfMessage, type RecordContent } from '../records/translator.ts';
import { recordIdOf, topicOfChannel } from '../topics/names.ts';
import { readBatchHeader } from '../wire/batch/header.ts';
import { readRecords, type KafkaRecord } from '../wire/batch/records.ts';
import { asBuffer } from '../wire/bytes.ts';
import { formatBytes } from '../../kit/portable/message.ts';

const PAGE_BYTES = 256 * 1024;
const NO_BYTES = new Uint8Array(0);

const DETAILS: ContentDetails = {
  propertyAliases: { [TOMBSTONE_TAG]: 'tombstone' },
  propertyDefaults: { tombstone: 'false' },
  untracedProperties: ['topic', 'partition', 'offset', 'timestamp'],
};

export interface TracedRecord {
  readonly offset: number;
  readonly id: string;
  readonly content: () => MessageContent;
}

export type TracedBatch = Pick<StoredBatch, 'kind' | 'offset' | 'count' | 'body' | 'storedAt' | 'message'>;

/** The attributes are those that other protocols see: the headers, and the key as `KEY_TAG`. */
export function contentOfRecord(
  { key, value, headers, timestamp }: RecordContent,
  place: { readonly partition: number; readonly offset?: number },
): MessageContent {
  const decodeUtf8 = (bytes: Uint8Array | null): string => asBuffer(bytes ?? NO_BYTES).toString();
  const attributes = new Map(headers.map(({ name, value: bytes }) => [name, decodeUtf8(bytes)]));
  const keyText = key === null ? undefined : decodeUtf8(key);
  if (keyText !== undefined) attributes.set(KEY_TAG, keyText);
  const readProperties: MessageContent['readProperties'] = () => ({
    key: keyText,
    partition: String(place.partition),
    offset: place.offset?.toString(),
    timestamp: String(timestamp),
    tombstone: value === null ? 'true' : undefined,
  });
  return {
    body: value ?? NO_BYTES,
    attributes,
    readProperties,
    details: detailsOf({ key, headers }, attributes),
  };
}

/** Adds what `attributes` lacks: the earlier values of a repeated header, and binary values in Base64 and as integers. */
function detailsOf(
  { key, headers }: Pick<RecordContent, 'key' | 'headers'>,
  attributes: Tags,
): ContentDetails {
  const otherValues: [string, string][] = [];
  for (const { name, value } of headers) {
    const text = formatBytes(value ?? NO_BYTES);
    if (text !== attributes.get(name)) otherValues.push([name, text]);
    for (const form of formsOfBinary(value)) otherValues.push([name, form]);
  }
  for (const form of formsOfBinary(key)) otherValues.push(['key', form]);
  if (key !== null && !isUtf8(key))
    otherValues.push(['key', formatBytes(key)], [BINARY_KEY_TAG, formatBytes(key)]);
  return otherValues.length === 0 ? DETAILS : { ...DETAILS, otherValues };
}

/** Kafka's serializers write an integer as 4 or 8 bytes. No text begins as a small one does, although that may be valid UTF-8. */
function formsOfBinary(value: Uint8Array | null): readonly string[] {
  if (value === null || (value[0] !== 0 && isUtf8(value))) return [];
  const bytes = Buffer.from(value);
  const forms = isUtf8(bytes) ? [bytes.toString('base64')] : [];
  if (bytes.length === 4) forms.push(String(bytes.readInt32BE()));
  if (bytes.length === 8) forms.push(String(bytes.readBigInt64BE()));
  return forms;
}

/** For the events that the core reports, which do not know a message's partition and offset. */
export function contentOfMessage(stored: StoredMessage): MessageContent {
  const plain = plainContentOf(stored);
  const record = partsOfTags(stored.tags, stored.metadata, stored.body);
  const readProperties: MessageContent['readProperties'] = () => ({
    ...plain.readProperties?.(),
    key: stored.tags.get(KEY_TAG),
    tombstone: record.isTombstone ? 'true' : undefined,
  });
  return { ...plain, readProperties, stored, details: detailsOf(record, plain.attributes) };
}

/** The records of a batch from the offset `from` on. A marker has none. */
export function* recordsOf(log: ChannelName, batch: TracedBatch, from = 0): Generator<TracedRecord> {
  const { kind, body, message, storedAt } = batch;
  if (kind === 'commit' || kind === 'abort') return;
  const { topic, partition } = topicOfChannel(log);
  const traced = (offset: number, id: string, read: () => RecordContent): TracedRecord => {
    let content: MessageContent | undefined;
    return { offset, id, content: () => (content ??= contentOfRecord(read(), { partition, offset })) };
  };
  if (message !== undefined) {
    if (batch.offset >= from)
      yield traced(batch.offset, message.id, () => recordOfMessage(message, body, storedAt));
    return;
  }
  const { baseOffset, recordCount } = readBatchHeader(body);
  const decoded: KafkaRecord[] = [];
  const records = readRecords(body);
  const recordAt = (index: number): KafkaRecord => {
    while (decoded.length <= index) {
      const next = records.next();
      if (next.done === true) throw new Error(`A batch of '${log}' has fewer records than it declares`);
      decoded.push(next.value);
    }
    return decoded[index] as KafkaRecord;
  };
  const hasGaps = recordCount !== batch.count;
  for (let index = hasGaps ? 0 : Math.max(from - batch.offset, 0); index < recordCount; index++) {
    const offset = batch.offset + (hasGaps ? recordAt(index).offset - baseOffset : index);
    if (offset >= from) yield traced(offset, recordIdOf(topic, partition, offset), () => recordAt(index));
  }
}

/** The batches of a page that a consumer passes on to its application. A page lists aborted transactions only for `read_committed`. */
export function visibleBatchesOf({
  batches,
  aborted,
}: Pick<BatchPage, 'batches' | 'aborted'>): StoredBatch[] {
  return batches.filter((batch) => isCommitted(batch, aborted));
}

/** The page at an offset, or at the log's start. It lists the aborted transactions, unless it is behind an open one. */
export async function pageAt(batches: BatchLogs, channel: ChannelName, offset: number): Promise<BatchPage> {
  const request = { channel, offset, maxBytes: PAGE_BYTES, atLeastOne: true };
  const page = await batches.read({ ...request, committedOnly: true });
  if (offset < page.offsets.start) return pageAt(batches, channel, page.offsets.start);
  const isBehindOpen = offset >= page.offsets.stable && offset < page.offsets.end;
  return isBehindOpen ? batches.read({ ...request, committedOnly: false }) : page;
}
