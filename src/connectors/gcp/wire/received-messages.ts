import { tagOf, WIRE_LENGTH, WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import { ProtobufWriter, varintLength } from '../../../base/protobuf/writer.ts';
import { ackIdLength, writeAckId, type AckToken } from './ack-id.ts';

/** Codec of the `received_messages` of google.pubsub.v1.PullResponse and StreamingPullResponse (field 1 in both). */

/** One message to write. */
export interface ReceivedParts {
  readonly token: AckToken;
  readonly data: Uint8Array;
  /** The PubsubMessage without its data: encoded fields. */
  readonly fields: Uint8Array;
  /** 0 omits the field. */
  readonly deliveryAttempt: number;
}

const RECEIVED_MESSAGES = tagOf(1, WIRE_LENGTH);
const RECEIVED_ACK_ID = tagOf(1, WIRE_LENGTH);
const RECEIVED_MESSAGE = tagOf(2, WIRE_LENGTH);
const RECEIVED_ATTEMPT = tagOf(3, WIRE_VARINT);
const MESSAGE_DATA = tagOf(1, WIRE_LENGTH);
const RESPONSE_PROPERTIES = tagOf(4, WIRE_LENGTH);
const PROPERTIES_EXACTLY_ONCE = tagOf(1, WIRE_VARINT);
const PROPERTIES_ORDERING = tagOf(2, WIRE_VARINT);

/** The `subscription_properties` field of a StreamingPullResponse, present even when both are false. */
export function encodeSubscriptionProperties(exactlyOnce: boolean, ordering: boolean): Uint8Array {
  const inner: number[] = [];
  if (exactlyOnce) inner.push(PROPERTIES_EXACTLY_ONCE, 1);
  if (ordering) inner.push(PROPERTIES_ORDERING, 1);
  return Uint8Array.from([RESPONSE_PROPERTIES, inner.length, ...inner]);
}

/** Bytes one message adds to a response. */
export function receivedLength(parts: ReceivedParts): number {
  const { data, fields, token, deliveryAttempt } = parts;
  const message = fields.length + (data.length === 0 ? 0 : fieldLength(data.length));
  const attempt = deliveryAttempt === 0 ? 0 : 1 + varintLength(deliveryAttempt);
  return fieldLength(fieldLength(ackIdLength(token.suffix)) + fieldLength(message) + attempt);
}

function fieldLength(valueLength: number): number {
  return 1 + varintLength(valueLength) + valueLength;
}

/**
 * A response with these messages and, behind them, further encoded fields of it (`trailer`). One buffer, each body copied
 * once. `seed` is the subscription's ack id seed.
 */
export function encodeReceivedMessages(
  messages: readonly ReceivedParts[],
  seed: number,
  trailer: Uint8Array,
): Buffer {
  let length = trailer.length;
  for (const parts of messages) length += receivedLength(parts);
  const writer = new ProtobufWriter(length);
  writer.raw(trailer);
  for (let i = messages.length - 1; i >= 0; i--) writeReceived(writer, messages[i] as ReceivedParts, seed);
  return writer.view();
}

function writeReceived(writer: ProtobufWriter, parts: ReceivedParts, seed: number): void {
  const { data, fields, token, deliveryAttempt } = parts;
  const received = writer.length;
  if (deliveryAttempt !== 0) writer.int(RECEIVED_ATTEMPT, deliveryAttempt);
  const message = writer.length;
  writer.raw(fields);
  if (data.length > 0) writer.bytes(MESSAGE_DATA, data);
  writer.header(RECEIVED_MESSAGE, message);
  const ackId = writer.length;
  const at = writer.reserve(ackIdLength(token.suffix));
  writeAckId(writer.buffer, at, seed, token);
  writer.header(RECEIVED_ACK_ID, ackId);
  writer.header(RECEIVED_MESSAGES, received);
}
