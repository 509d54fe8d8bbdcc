// A message in no protocol's form. It is a view that is made on demand. See docs/adr/0061-routes-transfer.md.
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../base/bytes.ts';
import type { Origin, StoredMessage, Tags } from '../../../core/message.ts';

/** The types that several protocols have, besides text. */
export type AttributeType = 'integer' | 'number' | 'boolean' | 'binary';

export interface Attribute {
  readonly name: string;
  /** In Base64 if it is binary. */
  readonly value: string;
  /** Absent: text. */
  readonly type?: AttributeType | undefined;
  /** The broker has added it, so it is left out where it does not fit. */
  readonly isOptional?: boolean | undefined;
}

/** The properties that several protocols share. Where only some fit, the earlier ones are kept. */
export const PROPERTY_NAMES = [
  // The native API's metadata.
  'metadata',
  'content-encoding',
  'content-type',
  'correlation-id',
  'reply-to',
  'subject',
  // Only an id that a sender can choose.
  'id',
  'trace-context',
  'priority',
  // The time to live, in milliseconds.
  'expiry',
] as const;

export type PropertyName = (typeof PROPERTY_NAMES)[number];
export type PortableProperties = { readonly [Name in PropertyName]?: string | undefined };

export interface PortableMessage {
  /** Null for a tombstone. */
  readonly body: Uint8Array | null;
  /** Its group, ordering key, record key, session, routing key or topic. */
  readonly key: Uint8Array | undefined;
  /** In order. Names may repeat. */
  readonly attributes: readonly Attribute[];
  readonly properties: PortableProperties;
  /** The exact bytes of the correlation id, from a protocol in which it is binary. They take precedence over the property. */
  readonly correlationData?: Buffer | undefined;
  /** The sender did not ask for it to be stored. Only the MQTT bridge passes that on. */
  readonly isTransient?: boolean | undefined;
  /** The sender's timestamp, in Unix ms. */
  readonly time?: number | undefined;
  /** Of a message from a topic with partitions: its partition, and how many the topic has. */
  readonly partition?: readonly [index: number, count: number] | undefined;
  /** The source protocol's own form, from which that protocol restores what the other fields cannot say. */
  readonly own?: Origin | undefined;
}

export const NO_BODY: Uint8Array = Buffer.alloc(0);

/** Bytes as text, in Base64 unless they are UTF-8. */
export function formatBytes(bytes: Uint8Array): string {
  return bufferOf(bytes).toString(isUtf8(bytes) ? 'utf8' : 'base64');
}

/** An empty text is no key. */
export function encodeKey(text: string | undefined): Uint8Array | undefined {
  return text ? Buffer.from(text) : undefined;
}

export function textAttributes(pairs: Iterable<readonly [string, string]>): Attribute[] {
  const attributes: Attribute[] = [];
  for (const [name, value] of pairs) attributes.push({ name, value });
  return attributes;
}

/** Of a repeated name, the last value counts. */
export function attributeTags(attributes: readonly Attribute[]): Tags {
  const tags = new Map<string, string>();
  for (const { name, value } of attributes) tags.set(name, value);
  return tags;
}

/** The type that a number's text fits without loss. */
export function numberTypeOf(text: string): AttributeType | undefined {
  if (/^-?\d{1,19}$/.test(text))
    return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? 'integer' : undefined;
  const digits = text
    .replace(/e.*/i, '')
    .replace(/\D/g, '')
    .replace(/^0+|0+$/g, '');
  const isExact = digits.length <= 15 || String(Number(text)) === text;
  return text.trim() !== '' && Number.isFinite(Number(text)) && isExact ? 'number' : undefined;
}

/** Reads a message of a native queue or log, or of a kind that has no form of its own. */
export function readPlain({ id, hasOwnId, body, tags, metadata, policy }: StoredMessage): PortableMessage {
  const properties = {
    id: hasOwnId ? id : undefined,
    metadata: metadata || undefined,
    expiry: policy.expirationMs?.toString(),
  };
  return { body, key: undefined, attributes: textAttributes(tags), properties };
}
