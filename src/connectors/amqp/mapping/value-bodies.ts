/**
 * The body of an AMQP 1.0 message that is one string or binary value. It is stored as its plain bytes, which other protocols read, and
 * the property `type` says which value it was. Clients of AMQP 0-9-1 get its encoding, as they do from RabbitMQ.
 */
import { isUtf8 } from 'node:buffer';
import type { Content } from '../wire/frame-writer.ts';
import { encodeProperties } from '../wire/properties.ts';
import { readable } from './edited-properties.ts';

/** The `type` of an AMQP 0-9-1 message whose body is encoded sections of AMQP 1.0. */
export const ENCODED_BODY = 'amqp-1.0';
export const STRING_BODY = 'amqp-1.0-string';
export const BINARY_BODY = 'amqp-1.0-binary';

/** The flag of `type`, in the second byte of a property list. */
const FLAG_TYPE = 0x20;
const ENCODED_BODY_BYTES = Buffer.from(ENCODED_BODY);
/** The descriptor of the section `amqp-value`. */
const AMQP_VALUE = 0x005377;
const DESCRIPTOR_BYTES = 3;
/** The narrow format codes. The wide ones, with a size of four bytes, are 0x10 higher. */
const BINARY = 0xa0;
const STRING = 0xa1;
const WIDE = 0x10;

interface PlainValue {
  readonly type: typeof STRING_BODY | typeof BINARY_BODY;
  readonly bytes: Buffer;
}

/** The content of an encoded string or binary value that ends where `encoded` does. Undefined for anything else. */
export function plainValueOf(encoded: Buffer): PlainValue | undefined {
  const code = encoded[0] ?? 0;
  const narrow = code & ~WIDE;
  const sizeBytes = code === narrow ? 1 : 4;
  if ((narrow !== STRING && narrow !== BINARY) || encoded.length <= sizeBytes) return undefined;
  const bytes = encoded.subarray(1 + sizeBytes);
  if (encoded.readUIntBE(1, sizeBytes) !== bytes.length) return undefined;
  if (narrow === BINARY) return { type: BINARY_BODY, bytes };
  return isUtf8(bytes) ? { type: STRING_BODY, bytes } : undefined;
}

/** The section for a plain body, or undefined if `type` names no value. An edit can leave a string that is no text, which becomes binary. */
export function valueSectionOf(type: string | undefined, body: Uint8Array): Buffer | undefined {
  if (type !== STRING_BODY && type !== BINARY_BODY) return undefined;
  const sizeBytes = body.length > 0xff ? 4 : 1;
  const head = Buffer.allocUnsafe(DESCRIPTOR_BYTES + 1 + sizeBytes);
  head.writeUIntBE(AMQP_VALUE, 0, DESCRIPTOR_BYTES);
  head[DESCRIPTOR_BYTES] =
    (type === STRING_BODY && isUtf8(body) ? STRING : BINARY) + (sizeBytes > 1 ? WIDE : 0);
  head.writeUIntBE(body.length, DESCRIPTOR_BYTES + 1, sizeBytes);
  return Buffer.concat([head, body]);
}

/** A stored message as clients of AMQP 0-9-1 get it. */
export function withEncodedValue<T extends Content>(content: T): T {
  if (!mayBeValue(content.properties)) return content;
  const properties = readable(content.properties);
  const body = valueSectionOf(properties.type, content.body);
  if (body === undefined) return content;
  return { ...content, properties: encodeProperties({ ...properties, type: ENCODED_BODY }), body };
}

/** The reverse of `withEncodedValue`, for a message that was received over AMQP 0-9-1. */
export function withPlainValue<T extends { readonly properties: Buffer; readonly body: Buffer }>(
  content: T,
): T {
  const { body } = content;
  if (!mayBeValue(content.properties) || body.length < DESCRIPTOR_BYTES) return content;
  const properties = readable(content.properties);
  const isValue = properties.type === ENCODED_BODY && body.readUIntBE(0, DESCRIPTOR_BYTES) === AMQP_VALUE;
  const value = isValue ? plainValueOf(body.subarray(DESCRIPTOR_BYTES)) : undefined;
  if (value === undefined) return content;
  return { ...content, properties: encodeProperties({ ...properties, type: value.type }), body: value.bytes };
}

/** Spares nearly all other messages the decoding of their properties. */
function mayBeValue(list: Uint8Array): boolean {
  return (
    ((list[1] ?? 0) & FLAG_TYPE) !== 0 &&
    Buffer.from(list.buffer, list.byteOffset, list.length).includes(ENCODED_BODY_BYTES)
  );
}
