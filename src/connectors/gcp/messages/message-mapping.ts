import { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { NeutralView, OutgoingMessage, StoredMessage } from '../../../core/message.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { orderingKeyOfChannel } from '../names/resource-names.ts';
import {
  decodeMessageFields,
  encodeMessageFields,
  encodePublishTime,
  orderingKeyOf,
  writeMessageFields,
} from '../wire/message-fields.ts';
import type { AttributeView, PublishedMessage } from '../wire/publish.ts';
import { tagsWithHeaders } from '../../kit/portable/metadata-headers.ts';
import { GCP_LIMITS } from '../config.ts';
import { isValidAttribute } from '../publisher/publish-checks.ts';

/**
 * A PubsubMessage as a broker message and back. The data is the body; everything else travels as origin bytes (an encoded
 * PubsubMessage without data), so that what one Pub/Sub client sent reaches another untouched. Other protocols see the
 * attributes as tags, and three reserved tags.
 */

/** Name the translator is registered under. */
export const GCP_PROTOCOL = 'gcp';

export const MESSAGE_ID_TAG = '_pubsub_message_id';
export const PUBLISH_TIME_TAG = '_pubsub_publish_time';
export const ORDERING_KEY_TAG = '_pubsub_ordering_key';
const RESERVED_TAGS: ReadonlySet<string> = new Set([MESSAGE_ID_TAG, PUBLISH_TIME_TAG, ORDERING_KEY_TAG]);
const RESERVED_PREFIX = Buffer.from('_pubsub_');
/** An estimate for a message id, its field header and that of the ordering key. */
const ID_AND_HEADERS_BYTES = 25;

export interface PublishBatch {
  readonly channel: ChannelName;
  readonly messages: readonly PublishedMessage[];
  /** One for each message. */
  readonly messageIds: readonly string[];
  /** Unix ms. */
  readonly publishTime: number;
}

/** The messages of one Publish, their origin bytes side by side in one buffer. With `observed`, they also carry their id and sender. */
export function outgoingMessages(
  batch: PublishBatch,
  observed?: { readonly clientId: string | undefined },
): readonly OutgoingMessage[] {
  const publishTime = encodePublishTime(batch.publishTime);
  let capacity = 0;
  for (const { orderingKey, attributes } of batch.messages)
    capacity += ID_AND_HEADERS_BYTES + publishTime.length + orderingKey.length + attributeBytes(attributes);
  const writer = new ProtobufWriter(capacity);
  return batch.messages.map(({ data, attributes, orderingKey }, i) => {
    const bytes = writeMessageFields(writer, {
      orderingKey,
      messageId: batch.messageIds[i] ?? '',
      publishTime,
      attributes: attributes.length === 0 ? attributes : attributes.filter(isOwnAttribute),
    });
    const { channel } = batch;
    const origin = { protocol: GCP_PROTOCOL, bytes };
    if (observed === undefined) return { channel, body: data, origin };
    return { channel, body: data, origin, id: batch.messageIds[i], clientId: observed.clientId };
  });
}

/** Translates origin bytes to the view that other protocols get. */
export function translateOrigin(origin: Uint8Array): NeutralView {
  const fields = decodeMessageFields(origin);
  const tags = new Map(fields.attributes);
  tags.set(MESSAGE_ID_TAG, fields.messageId);
  tags.set(PUBLISH_TIME_TAG, new Date(fields.publishTime).toISOString());
  if (fields.orderingKey !== '') tags.set(ORDERING_KEY_TAG, fields.orderingKey);
  return { id: fields.messageId, tags };
}

/** The PubsubMessage (without data) of a stored message, whoever sent it. `channelKey` is the ordering key of one that names none. */
export function messageFields(message: StoredMessage, enqueuedAt: number, channelKey = ''): Uint8Array {
  const { origin } = message;
  if (origin?.protocol === GCP_PROTOCOL) return origin.bytes;
  const { tags } = message;
  const stamped = Date.parse(tags.get(PUBLISH_TIME_TAG) ?? '');
  return encodeMessageFields({
    messageId: tags.get(MESSAGE_ID_TAG) ?? message.id,
    publishTime: Number.isNaN(stamped) ? enqueuedAt : stamped,
    orderingKey: tags.get(ORDERING_KEY_TAG) ?? channelKey,
    attributes: new Map([...foreignAttributes(message)].filter(([key]) => !RESERVED_TAGS.has(key))),
  });
}

/** The PubsubMessage (without data) of a message in a subscription. Sent to an ordering key's channel, it has that key. */
export function deliveredFields(
  subscriptionId: string,
  { message, channel, enqueuedAt }: Pick<Delivery, 'message' | 'channel' | 'enqueuedAt'>,
): Uint8Array {
  const { origin } = message;
  return origin?.protocol === GCP_PROTOCOL
    ? origin.bytes
    : messageFields(message, enqueuedAt, orderingKeyOfChannel(subscriptionId, channel));
}

/** The ordering key of a message, or ''. */
export function messageOrderingKey(message: StoredMessage): string {
  const { origin } = message;
  if (origin?.protocol === GCP_PROTOCOL) return orderingKeyOf(origin.bytes);
  return message.tags.get(ORDERING_KEY_TAG) ?? '';
}

/** The attributes of a message as filters see them. */
export function messageAttributes(message: StoredMessage): ReadonlyMap<string, string> {
  const { origin } = message;
  return origin?.protocol === GCP_PROTOCOL
    ? decodeMessageFields(origin.bytes).attributes
    : foreignAttributes(message);
}

function foreignAttributes(message: StoredMessage): ReadonlyMap<string, string> {
  return tagsWithHeaders(
    message,
    (header, count) => count < GCP_LIMITS.attributesMax && isValidAttribute(...header),
  );
}

function attributeBytes(attributes: readonly AttributeView[]): number {
  let bytes = 0;
  for (const attribute of attributes) if (isOwnAttribute(attribute)) bytes += attribute.field.length;
  return bytes;
}

/**
 * Only the server may set the three reserved tags, so a client's attributes with these names are
 * dropped.
 */
function isOwnAttribute({ key }: AttributeView): boolean {
  if (key.length < RESERVED_PREFIX.length || key[0] !== RESERVED_PREFIX[0]) return true;
  return !RESERVED_TAGS.has(Buffer.from(key).toString());
}
