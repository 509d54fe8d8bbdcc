import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { GrpcFault, status } from '../grpc-status.js';

/** Messages inside each other; protobuf's own default. */
const DEPTH_MAX = 100;

const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;
const FIXED32 = 5;

/** The fields of a message or a map entry by number, as far as counting needs them. */
type Layout = (FieldLayout | undefined)[];

interface FieldLayout {
  readonly wireType: number;
  /** Of a message or a map entry. */
  readonly inner: Layout | undefined;
  /** A map entry has a key and a value even when they are left out. */
  readonly innerFieldsMin: number;
  readonly mayBePacked: boolean;
}

const layouts = new WeakMap<DescMessage, Layout>();

/**
 * Counts the fields of an encoded message at all levels, before anything is built from them. Throws GrpcFault when there are more
 * than `fieldsMax`, and Error when the bytes are malformed. A message of at most `fieldsMax` bytes is not scanned.
 */
export function requireFewFields(schema: DescMessage, bytes: Uint8Array, fieldsMax: number): void {
  if (bytes.length > fieldsMax) new FieldCounter(bytes, fieldsMax).message(layoutOf(schema), bytes.length, 0);
}

/** The sentence that tells a client about the limit. */
export function tooManyFieldsText(fieldsMax: number): string {
  return `The request has more than ${fieldsMax} fields, counting list items and map entries. Send less in one request.`;
}

/** It reads varints itself because every large publish passes through it, and the library's reader allocates for each field. */
class FieldCounter {
  readonly #bytes: Uint8Array;
  readonly #fieldsMax: number;
  #fields = 0;
  #at = 0;

  constructor(bytes: Uint8Array, fieldsMax: number) {
    this.#bytes = bytes;
    this.#fieldsMax = fieldsMax;
  }

  message(layout: Layout, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new GrpcFault(status.INVALID_ARGUMENT, 'The request is nested too deeply.');
    while (this.#at < end) {
      const tag = this.#varint();
      const wireType = tag & 7;
      const field = layout[tag >>> 3];
      const isPacked = field?.mayBePacked === true && wireType === DELIMITED;
      // A decoder may read a known field by its declared type, so another wire type could hide fields from this count.
      if (field !== undefined && field.wireType !== wireType && !isPacked) throw malformed();
      const length = this.#length(wireType);
      if (length > end - this.#at) throw malformed();
      const before = this.#fields;
      if (field?.inner === undefined) this.#at += length;
      else this.message(field.inner, this.#at + length, depth + 1);
      // Each byte of a packed list may be an item.
      this.#fields = 1 + Math.max(this.#fields, before + (isPacked ? length : (field?.innerFieldsMin ?? 0)));
      if (this.#fields > this.#fieldsMax)
        throw new GrpcFault(status.INVALID_ARGUMENT, tooManyFieldsText(this.#fieldsMax));
    }
  }

  /** Reads up to the bytes of a field's value, and gives how many of them remain. */
  #length(wireType: number): number {
    if (wireType === DELIMITED) return this.#varint();
    if (wireType === FIXED64) return 8;
    if (wireType === FIXED32) return 4;
    if (wireType !== VARINT) throw malformed();
    this.#varint();
    return 0;
  }

  /** The low 32 bits. */
  #varint(): number {
    let value = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.#at++] ?? 0;
      if (shift < 32) value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw malformed();
  }
}

function layoutOf(schema: DescMessage): Layout {
  let layout = layouts.get(schema);
  if (layout !== undefined) return layout;
  layout = [];
  // Stored before it is filled, because a message may contain itself.
  layouts.set(schema, layout);
  for (const field of schema.fields) layout[field.number] = fieldLayoutOf(field);
  return layout;
}

function fieldLayoutOf(field: DescField): FieldLayout {
  const value = valueLayoutOf(field.scalar, field.message);
  if (field.fieldKind === 'list') return { ...value, mayBePacked: value.wireType !== DELIMITED };
  if (field.fieldKind !== 'map') return value;
  const inner = [undefined, valueLayoutOf(field.mapKey, undefined), value];
  return { wireType: DELIMITED, inner, innerFieldsMin: 2, mayBePacked: false };
}

/** With neither a scalar type nor a message, the value is an enum. */
function valueLayoutOf(scalar: ScalarType | undefined, message: DescMessage | undefined): FieldLayout {
  const wireType = message === undefined ? wireTypeOf(scalar) : DELIMITED;
  return { wireType, inner: message && layoutOf(message), innerFieldsMin: 0, mayBePacked: false };
}

function wireTypeOf(type: ScalarType | undefined): number {
  if (type === ScalarType.STRING || type === ScalarType.BYTES) return DELIMITED;
  if (type === ScalarType.DOUBLE || type === ScalarType.FIXED64 || type === ScalarType.SFIXED64)
    return FIXED64;
  if (type === ScalarType.FLOAT || type === ScalarType.FIXED32 || type === ScalarType.SFIXED32)
    return FIXED32;
  return VARINT;
}

function malformed(): Error {
  return new Error('a field has the wrong wire type or length');
}
