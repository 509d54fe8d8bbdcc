/** An application message, and how its copies are stored in queues. */
import { bufferOf } from '../../../base/bytes.ts';
import type { Origin, StoredMessage } from '../../../core/message.ts';
import { tagsWithHeaders } from '../../kit/portable/metadata-headers.ts';
import { topicProblem, textProblem } from '../topics/filters.ts';
import { isReserved } from '../topics/reserved.ts';
import { FIELD_BYTES_MAX, Fields, withValidCharacters } from '../wire/fields.ts';
import { NO_BYTES, type Qos } from '../wire/packets.ts';
import { encodeProperties, type UserProperty } from '../wire/properties.ts';

export const ORIGIN_PROTOCOL = 'mqtt';
/** The tag under which other protocols see a message's topic, and with which they can choose one. */
export const TOPIC_TAG = 'mqtt_topic';

export const NO_IDS: readonly number[] = [];

export interface Message {
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly qos: Qos;
  readonly retain: boolean;
  /** See `Properties.forwarded`. */
  readonly forwarded: Buffer;
  /** Unix ms; 0 = never. */
  readonly expiresAt: number;
}

/** What differs between the copies of a message. */
export interface CopyOptions {
  readonly qos: Qos;
  readonly retain: boolean;
  readonly subscriptionIds: readonly number[];
}

export type Copy = Message & CopyOptions;

const RETAIN = 0x04;
const EXPIRES = 0x08;
const HAS_IDS = 0x10;
const TIME_BYTES = 6;

/** A message with an interval of 0 lives this long, so that it reaches the clients that are connected. It rounds to 0 seconds. */
const SHORTEST_LIFE_MS = 400;

/** `secondsMax` 0 is no limit. */
export function expiryOf(seconds: number | undefined, secondsMax: number, now: number): number {
  if (seconds === undefined && secondsMax === 0) return 0;
  return now + Math.max(Math.min(seconds ?? Infinity, secondsMax || Infinity) * 1000, SHORTEST_LIFE_MS);
}

/** The Message Expiry Interval that a subscriber gets [MQTT-3.3.2-6]. */
export function secondsLeft({ expiresAt }: Message, now: number): number | undefined {
  return expiresAt === 0 ? undefined : Math.max(Math.round((expiresAt - now) / 1000), 0);
}

export function isExpired({ expiresAt }: Message, now: number): boolean {
  return expiresAt !== 0 && expiresAt <= now;
}

/** The format: flags, the expiry time and the subscription identifiers if there are any, the topic, and the forwarded properties. */
export function originOf(message: Message, { qos, retain, subscriptionIds }: CopyOptions): Origin {
  const { topic, forwarded, expiresAt } = message;
  const topicBytes = Buffer.byteLength(topic);
  const idBytes = subscriptionIds.length === 0 ? 0 : 2 + 4 * subscriptionIds.length;
  const bytes = Buffer.allocUnsafe(
    3 + (expiresAt > 0 ? TIME_BYTES : 0) + idBytes + topicBytes + forwarded.length,
  );
  bytes[0] = qos | (retain ? RETAIN : 0) | (expiresAt > 0 ? EXPIRES : 0) | (idBytes > 0 ? HAS_IDS : 0);
  let at = expiresAt > 0 ? bytes.writeUIntBE(expiresAt, 1, TIME_BYTES) : 1;
  if (idBytes > 0) at = bytes.writeUInt16BE(subscriptionIds.length, at);
  for (const id of subscriptionIds) at = bytes.writeUInt32BE(id, at);
  at = bytes.writeUInt16BE(topicBytes, at);
  at += bytes.write(topic, at);
  if (forwarded.length > 0) forwarded.copy(bytes, at);
  return { protocol: ORIGIN_PROTOCOL, bytes };
}

export function readOrigin(origin: Uint8Array, payload: Uint8Array): Copy {
  const fields = new Fields(bufferOf(origin));
  const flags = fields.u8();
  const expiresAt =
    (flags & EXPIRES) === 0 ? 0 : fields.bytes.readUIntBE(fields.skip(TIME_BYTES), TIME_BYTES);
  const subscriptionIds =
    (flags & HAS_IDS) === 0 ? NO_IDS : Array.from({ length: fields.u16() }, () => fields.u32());
  const topic = fields.text();
  const forwarded = fields.isDone ? NO_BYTES : fields.rest();
  const qos = (flags & 3) as Qos;
  return { topic, payload, qos, retain: (flags & RETAIN) !== 0, forwarded, expiresAt, subscriptionIds };
}

/** Reads a stored message. One of another protocol has QoS 1, its tags as user properties, and the topic of its tag or else `topic`. */
export function copyOf(stored: StoredMessage, topic: string): Copy {
  const { origin, body } = stored;
  if (origin?.protocol === ORIGIN_PROTOCOL) return readOrigin(origin.bytes, body);
  const tags = new Map(tagsWithHeaders(stored, ([name]) => name !== TOPIC_TAG));
  const chosen = tags.get(TOPIC_TAG) ?? '';
  const hasTopic = textProblem(chosen, topicProblem) === undefined && !isReserved(chosen);
  if (hasTopic) tags.delete(TOPIC_TAG);
  return {
    topic: hasTopic ? chosen : topic,
    payload: body,
    qos: 1,
    retain: false,
    forwarded: encodeProperties({ user: userPropertiesOf(tags) }),
    expiresAt: 0,
    subscriptionIds: NO_IDS,
  };
}

/** Makes each name and value a string that every client accepts, by replacing control characters and cutting what is too long. */
export function userPropertiesOf(tags: Iterable<readonly [string, string]>): readonly UserProperty[] {
  return Array.from(tags, ([name, value]) => [fitted(name), fitted(value)]);
}

function fitted(text: string): string {
  const valid = withValidCharacters(text);
  if (Buffer.byteLength(valid) <= FIELD_BYTES_MAX) return valid;
  const bytes = Buffer.allocUnsafe(FIELD_BYTES_MAX);
  return bytes.toString('utf8', 0, bytes.write(valid));
}
