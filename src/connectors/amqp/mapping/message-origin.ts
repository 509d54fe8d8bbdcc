import type { Origin, OutgoingMessage } from '../../../core/message.ts';

/** The protocol name of our origin bytes, and of the translator for them. */
export const ORIGIN_PROTOCOL = 'amqp';

/**
 * Origin bytes of a published message: a format version, then exchange and routing key as two short strings, then property
 * flags and list, all as they stood on the wire. Delivering to AMQP copies them back without decoding.
 */
const FORMAT_VERSION = 1;
/**
 * Like version 1, but with the BCC keys before the exchange: a two-byte length, then the keys as
 * short strings.
 */
const FORMAT_WITH_BCC = 2;

/** For a message that was sent over AMQP 1.0: a four-byte length, its sections, and then an origin of another version. */
const FORMAT_WITH_SECTIONS = 3;
const SECTIONS_AT = 5;

const NO_KEYS: readonly string[] = [];

export interface MessageParts {
  /** Exchange and routing key as two short strings. */
  readonly route: Uint8Array;
  /** Property flags and list. */
  readonly properties: Uint8Array;
  /**
   * The keys of the BCC header, if any. Consumers never see them, but dead-lettering routes by them
   * again.
   */
  readonly bcc?: readonly string[];
  /** Of a message that was sent over AMQP 1.0, as `amqp10/messages/stored-sections.ts` encodes them. */
  readonly sections?: Uint8Array | undefined;
}

export function encodeOrigin(
  route: Uint8Array,
  properties: Uint8Array,
  bcc: readonly string[] = NO_KEYS,
): Origin {
  if (bcc.length > 0) return encodeWithBcc(route, properties, bcc);
  const bytes = Buffer.allocUnsafe(1 + route.length + properties.length);
  bytes[0] = FORMAT_VERSION;
  bytes.set(route, 1);
  bytes.set(properties, 1 + route.length);
  return { protocol: ORIGIN_PROTOCOL, bytes };
}

/** Adds the sections of a message that was sent over AMQP 1.0, if there are any. */
export function withSections(origin: Origin, sections: Uint8Array | undefined): Origin {
  if (sections === undefined) return origin;
  const bytes = Buffer.allocUnsafe(SECTIONS_AT + sections.length + origin.bytes.length);
  bytes[0] = FORMAT_WITH_SECTIONS;
  bytes.writeUInt32BE(sections.length, 1);
  bytes.set(sections, SECTIONS_AT);
  bytes.set(origin.bytes, SECTIONS_AT + sections.length);
  return { protocol: ORIGIN_PROTOCOL, bytes };
}

function splitWithSections(bytes: Uint8Array): MessageParts | undefined {
  if (bytes.length < SECTIONS_AT) return undefined;
  const end = SECTIONS_AT + new DataView(bytes.buffer, bytes.byteOffset, SECTIONS_AT).getUint32(1);
  const parts = bytes[end] === FORMAT_WITH_SECTIONS ? undefined : splitOrigin(bytes.subarray(end));
  if (parts === undefined) return undefined;
  return {
    route: parts.route,
    properties: parts.properties,
    bcc: parts.bcc ?? NO_KEYS,
    sections: bytes.subarray(SECTIONS_AT, end),
  };
}

function encodeWithBcc(route: Uint8Array, properties: Uint8Array, bcc: readonly string[]): Origin {
  const keys = Buffer.concat(bcc.map((key) => encodeRoute(key)));
  const head = Buffer.alloc(3);
  head[0] = FORMAT_WITH_BCC;
  head.writeUInt16BE(keys.length, 1);
  return { protocol: ORIGIN_PROTOCOL, bytes: Buffer.concat([head, keys, route, properties]) };
}

/** The parts of origin bytes, as views; undefined when they are not of a format we know. */
export function splitOrigin(bytes: Uint8Array): MessageParts | undefined {
  if (bytes[0] === FORMAT_WITH_SECTIONS) return splitWithSections(bytes);
  if (bytes[0] === FORMAT_WITH_BCC) return splitWithBcc(bytes);
  if (bytes[0] !== FORMAT_VERSION) return undefined;
  const keyAt = 2 + (bytes[1] ?? 0);
  const end = keyAt + 1 + (bytes[keyAt] ?? 0);
  if (end + 2 > bytes.length) return undefined;
  return { route: bytes.subarray(1, end), properties: bytes.subarray(end) };
}

function splitWithBcc(bytes: Uint8Array): MessageParts | undefined {
  if (bytes.length < 3) return undefined;
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const keysEnd = 3 + view.readUInt16BE(1);
  const bcc: string[] = [];
  for (let at = 3; at < keysEnd; at += 1 + (view[at] ?? 0)) {
    bcc.push(view.toString('utf8', at + 1, at + 1 + (view[at] ?? 0)));
  }
  // The rest has the layout of version 1. The byte before it is overwritten, in a copy, with that
  // version.
  const rest = Buffer.from(view.subarray(keysEnd - 1));
  rest[0] = FORMAT_VERSION;
  const parts = splitOrigin(rest);
  return parts === undefined ? undefined : { ...parts, bcc };
}

/** The parts of a message that was published over AMQP; undefined for messages of other protocols. */
export function partsOf(message: Pick<OutgoingMessage, 'origin'>): MessageParts | undefined {
  const origin = message.origin;
  return origin?.protocol === ORIGIN_PROTOCOL ? splitOrigin(origin.bytes) : undefined;
}

/** Texts as short strings, e.g. exchange and routing key. All are at most 255 bytes. */
export function encodeRoute(...texts: readonly string[]): Buffer {
  return Buffer.concat(
    texts.flatMap((text) => {
      const bytes = Buffer.from(text, 'utf8');
      return [Buffer.from([bytes.length]), bytes];
    }),
  );
}

export function decodeRoute(route: Uint8Array): { readonly exchange: string; readonly routingKey: string } {
  const bytes = Buffer.from(route.buffer, route.byteOffset, route.length);
  const keyAt = 1 + (bytes[0] ?? 0);
  return { exchange: bytes.toString('utf8', 1, keyAt), routingKey: bytes.toString('utf8', keyAt + 1) };
}
