import { isUtf8 } from 'node:buffer';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { attributeTags, NO_BODY, type Attribute, type PortableMessage } from '../../kit/portable/message.ts';
import type { PortableWriter, WriterRequest } from '../../kit/portable/writer.ts';
import type { PortableReader } from '../../kit/resources/route-endpoints.ts';
import { requireTopic } from '../session/rights.ts';
import type { Shared } from '../shared.ts';
import { timestampRangeOf, topicRulesOf } from '../topics/topic-config.ts';
import { partitionLog } from '../topics/topics.ts';
import type { RecordHeader } from '../wire/batch/record-cursor.ts';
import { admittedBytes } from './admission.ts';
import { partitionOfKey } from './partitioner.ts';
import { HEADERS_TAG, partsOfTags, tagsOfHeaders, TOMBSTONE_TAG } from './tags.ts';
import { FORMAT, messageOfRecord, recordOfMessage, type RecordContent } from './translator.ts';
import { KAFKA_RIGHTS } from '../session/declarations.ts';

export const readPortable: PortableReader = (message, { storedAt }) => {
  const { origin, body } = message;
  // The tags of a record would be derived from its origin, and then not be used.
  const { metadata, tags } = origin?.protocol === FORMAT ? { metadata: '', tags: [] } : message;
  const { key, value, headers, timestamp } = recordOfMessage(
    { id: '', metadata, tags: [...tags], origin },
    body,
    storedAt,
  );
  const attributes: Attribute[] = [];
  if (value === null) attributes.push({ name: TOMBSTONE_TAG, value: 'true', isOptional: true });
  if (headers.length > 0) {
    const last = new Map(headers.map((one) => [one.name, one.value ?? NO_BODY]));
    for (const [name, text] of tagsOfHeaders(headers)) {
      const isOptional = name === HEADERS_TAG;
      const type = isOptional || isUtf8(last.get(name) ?? NO_BODY) ? undefined : 'binary';
      attributes.push({ name, value: text, type, isOptional });
    }
  }
  return { body: value, key: key ?? undefined, attributes, properties: {}, time: timestamp };
};

export function fromPortable(
  { body, key, attributes, properties }: PortableMessage,
  timestamp: number,
): RecordContent {
  const parts = partsOfTags(attributeTags(attributes), properties.metadata ?? '', body ?? NO_BODY);
  const headers = withBinaryValues(parts.headers, attributes);
  return { key: key ?? parts.key, value: parts.isTombstone ? null : body, headers, timestamp };
}

/** Appends each message as a single record. Those without a key or a partition go to the partition that `turn` chooses. */
export function portableWriter(
  { config, counters }: Shared,
  { clock, ids }: Pick<ServerContext, 'clock' | 'ids'>,
  { client, resource, senderId: clientId }: WriterRequest,
  turn: number,
): PortableWriter {
  const topic = requireTopic({ client, rights: KAFKA_RIGHTS.Produce }, resource.id, { isWritten: true });
  const rules = topicRulesOf(topic.configs, config);
  const { usesLogAppendTime: isLogAppendTime } = rules;
  const { timestampMin = -1, timestampMax = Infinity } = timestampRangeOf(rules, clock);
  const partitionOf = (key: Uint8Array | null, from: PortableMessage['partition']): number =>
    key === null || from?.[1] === topic.partitions
      ? (from?.[0] ?? turn) % topic.partitions
      : partitionOfKey(key, topic.partitions);
  return {
    holdsKey: () => true,
    prepare(message, { note }) {
      const { partition, time = NaN } = message;
      // Only a record keeps its time. Other protocols' senders do not agree on the unit.
      const keepsTime =
        partition !== undefined && !isLogAppendTime && time >= timestampMin && time <= timestampMax;
      const timestamp = keepsTime ? time : clock.now();
      const record = fromPortable(message, timestamp);
      const bytes = admittedBytes(topic.name, rules, record);
      const channel = partitionLog(topic, resource.partition ?? partitionOf(record.key, partition));
      const { body, origin } = messageOfRecord(record, { isLogAppendTime, maxTimestamp: timestamp });
      const id = ids.uuid();
      return {
        id,
        publish() {
          counters.produced_records_total++;
          counters.produced_bytes_total += bytes;
          return { appends: [{ channel, id, clientId, note, body, origin }] };
        },
      };
    },
  };
}

/** Decodes the headers that were made from the Base64 text of binary attributes. */
function withBinaryValues(
  headers: readonly RecordHeader[],
  attributes: readonly Attribute[],
): readonly RecordHeader[] {
  if (!attributes.some(({ type }) => type === 'binary')) return headers;
  const binary = attributeTags(attributes.filter(({ type }) => type === 'binary'));
  return headers.map(({ name, value }) => {
    const text = binary.get(name);
    const isEncoded = text !== undefined && value !== null && Buffer.from(text).equals(value);
    return { name, value: isEncoded ? Buffer.from(text, 'base64') : value };
  });
}
