import type { Json } from '../api/responses/json.js';
import { bodyJson, decodedJson } from '../messages/decode/decoded-json.js';
import type { WaitingSteps } from '../messages/decode/waiting-steps.js';
import type { PlacedRecord } from './partition-scan.js';
import type { PartitionedTopic } from './topic.js';

export const NO_VALUE = new Uint8Array(0);

export function formatBytes(bytes: Uint8Array): string {
  return bodyJson(bytes, Infinity).body;
}

/** The body and the decoded body are cut to their sizes. */
export function* recordJson(
  { format, decoders }: PartitionedTopic,
  { messageId, partition, offset, timestamp, key, value, headers, attributes, properties }: PlacedRecord,
  sizes: { readonly bodyBytesMax: number; readonly decodedBytesMax: number },
): WaitingSteps<Json<'TopicRecord'>> {
  const body = value ?? NO_VALUE;
  const shownKey = key === null ? undefined : bodyJson(key, Infinity);
  return {
    messageId,
    partition,
    offset,
    timestamp,
    key: shownKey?.body,
    keyEncoding: shownKey?.bodyEncoding,
    tombstone: value === null || undefined,
    ...bodyJson(body, sizes.bodyBytesMax),
    decoded: yield* decodedJson({ body, attributes, key: key ?? undefined }, decoders, sizes.decodedBytesMax),
    headers: headers.map(({ name, value: bytes }) => {
      const shown = bytes === null ? undefined : bodyJson(bytes, Infinity);
      return { name, value: shown?.body, encoding: shown?.bodyEncoding };
    }),
    protocol: format.protocol,
    attributes: Object.fromEntries(attributes),
    properties,
  };
}
