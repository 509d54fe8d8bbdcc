// The two ways in which a record names its schema: a prefix before the data, or a header beside it.
import { isUtf8 } from 'node:buffer';
import { fromCanonicalBase64 } from '../../../../base/base64.ts';
import { bufferOf } from '../../../../base/bytes.ts';
import type { EncodedBody } from '../../../kit/decoding/body-decoder.ts';
import { ADDED } from '../../../kit/portable/additions.ts';
import { BINARY_KEY_TAG, KEY_TAG } from '../../records/tags.ts';

export const SCHEMA_HEADERS = { value: '__value_schema_id', key: '__key_schema_id' } as const;
export type Part = keyof typeof SCHEMA_HEADERS;

/** A zero, and the schema's id in four bytes. */
export const PREFIX_BYTES = 5;
/** A one, and the schema's GUID. */
const GUID_PREFIX_BYTES = 17;
/** A longer attribute is not read as a key or a header. */
const ATTRIBUTE_CHARS_MAX = 64 * 1024;
/** The attributes in which traces, aliases and routes show a record's key. */
const KEY_ATTRIBUTES = [BINARY_KEY_TAG, KEY_TAG, ADDED.binaryKey, ADDED.key];

/** An id, or a GUID. */
export type SchemaId = number | string;

export interface Frame {
  readonly id: SchemaId;
  readonly payload: Buffer;
  /** Of the header format: what follows the id in the header, which is Protobuf's message indexes. */
  readonly headerRest?: Buffer;
}

/** Undefined if the data does not name a schema. */
export function readFrame(part: Part, content: EncodedBody): Frame | undefined {
  const header = readHeader(SCHEMA_HEADERS[part], content);
  const data = part === 'value' ? valueOf(content) : keyOf(content);
  if (data === undefined) return undefined;
  const inHeader = header && splitId(header);
  if (inHeader !== undefined) return { id: inHeader.id, payload: data, headerRest: inHeader.payload };
  return data[0] === 0 ? splitId(data) : undefined;
}

export function writePrefix(id: number): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeInt32BE(id, 1);
  return prefix;
}

function splitId(bytes: Buffer): Frame | undefined {
  if (bytes[0] === 0 && bytes.length >= PREFIX_BYTES) {
    const id = bytes.readInt32BE(1);
    return id > 0 ? { id, payload: bytes.subarray(PREFIX_BYTES) } : undefined;
  }
  if (bytes[0] !== 1 || bytes.length < GUID_PREFIX_BYTES) return undefined;
  const id = bytes.toString('hex', 1, GUID_PREFIX_BYTES).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  return { id, payload: bytes.subarray(GUID_PREFIX_BYTES) };
}

/** Bytes that are not UTF-8 are in Base64: in a trace beside a damaged text, and elsewhere in its place. */
function readHeader(name: string, { attributes, details }: EncodedBody): Buffer | undefined {
  const text = attributes.get(name);
  if (text === undefined) return undefined;
  const exact = text.includes('\ufffd') ? details?.otherValues?.findLast(([one]) => one === name)?.[1] : text;
  if (exact === undefined || exact.length > ATTRIBUTE_CHARS_MAX) return undefined;
  return fromCanonicalBase64(exact) ?? Buffer.from(exact);
}

/** A route with `encode` puts a binary value into Base64 for a target that takes only text. */
function valueOf({ body, attributes }: EncodedBody): Buffer {
  const isEncoded = attributes.get(ADDED.encoded)?.startsWith('{"body":"base64"') === true;
  return (isEncoded ? fromCanonicalBase64(body.toString('latin1')) : undefined) ?? body;
}

function keyOf({ key, attributes, details }: EncodedBody): Buffer | undefined {
  if (key !== undefined) return bufferOf(key);
  const traced = details?.otherValues?.find(([name]) => name === BINARY_KEY_TAG)?.[1];
  const name = traced === undefined ? KEY_ATTRIBUTES.find((one) => attributes.has(one)) : BINARY_KEY_TAG;
  const text = traced ?? (name && attributes.get(name));
  if (text === undefined || text.length > ATTRIBUTE_CHARS_MAX) return undefined;
  const bytes = name === KEY_TAG ? undefined : fromCanonicalBase64(text);
  // A route's attribute has Base64 only for a key that is not UTF-8.
  return bytes === undefined || (name === ADDED.key && isUtf8(bytes)) ? Buffer.from(text) : bytes;
}
