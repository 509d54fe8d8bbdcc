import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { MalformedMessage, ProtobufReader } from '../../base/protobuf/reader.ts';
import {
  WIRE_FIXED32,
  WIRE_FIXED64,
  WIRE_GROUP,
  WIRE_LENGTH,
  WIRE_VARINT,
} from '../../base/protobuf/tags.ts';
import { GrpcError, status } from '../grpc/status-codes.ts';

/** Messages inside each other; protobuf's own default. */
const DEPTH_MAX = 100;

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
 * Counts the fields of an encoded message at all levels, before anything is built from them. Throws GrpcError when there are more
 * than `fieldsMax`, and MalformedMessage when the bytes are malformed. A message of at most `fieldsMax` bytes is not scanned.
 */
export function requireFewFields(schema: DescMessage, bytes: Uint8Array, fieldsMax: number): void {
  if (bytes.length > fieldsMax) new FieldCounter(bytes, fieldsMax).message(layoutOf(schema), 0);
}

/** The sentence that tells a client about the limit. */
export function tooManyFieldsText(fieldsMax: number): string {
  return `The request has more than ${fieldsMax} fields, counting list items and map entries. Send less in one request.`;
}

class FieldCounter {
  readonly #reader: ProtobufReader;
  readonly #fieldsMax: number;
  #fields = 0;

  constructor(bytes: Uint8Array, fieldsMax: number) {
    this.#reader = new ProtobufReader(bytes);
    this.#fieldsMax = fieldsMax;
  }

  message(layout: Layout, depth: number): void {
    if (depth > DEPTH_MAX) throw new GrpcError(status.INVALID_ARGUMENT, 'The request is nested too deeply.');
    const reader = this.#reader;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) this.#field(layout[tag >>> 3], tag, depth);
  }

  #field(field: FieldLayout | undefined, tag: number, depth: number): void {
    const reader = this.#reader;
    const wireType = tag & 7;
    const before = this.#fields;
    if (field?.mayBePacked === true && wireType === WIRE_LENGTH) {
      // Each byte of a packed list may be an item.
      const start = reader.span();
      this.#fields += reader.at - start;
    } else if (field === undefined ? wireType === WIRE_GROUP : wireType !== field.wireType) {
      // A decoder may read a known field by its declared type, so another wire type could hide fields from this count.
      throw new MalformedMessage('a field has the wrong wire type');
    } else if (field?.inner === undefined) reader.skip(tag);
    else {
      const outerEnd = reader.enter();
      this.message(field.inner, depth + 1);
      reader.leave(outerEnd);
      this.#fields = Math.max(this.#fields, before + field.innerFieldsMin);
    }
    if (++this.#fields > this.#fieldsMax)
      throw new GrpcError(status.INVALID_ARGUMENT, tooManyFieldsText(this.#fieldsMax));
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
  if (field.fieldKind === 'list') return { ...value, mayBePacked: value.wireType !== WIRE_LENGTH };
  if (field.fieldKind !== 'map') return value;
  const inner = [undefined, valueLayoutOf(field.mapKey, undefined), value];
  return { wireType: WIRE_LENGTH, inner, innerFieldsMin: 2, mayBePacked: false };
}

/** With neither a scalar type nor a message, the value is an enum. */
function valueLayoutOf(scalar: ScalarType | undefined, message: DescMessage | undefined): FieldLayout {
  const wireType = message === undefined ? wireTypeOf(scalar) : WIRE_LENGTH;
  return { wireType, inner: message && layoutOf(message), innerFieldsMin: 0, mayBePacked: false };
}

function wireTypeOf(type: ScalarType | undefined): number {
  if (type === ScalarType.STRING || type === ScalarType.BYTES) return WIRE_LENGTH;
  if (type === ScalarType.DOUBLE || type === ScalarType.FIXED64 || type === ScalarType.SFIXED64)
    return WIRE_FIXED64;
  if (type === ScalarType.FLOAT || type === ScalarType.FIXED32 || type === ScalarType.SFIXED32)
    return WIRE_FIXED32;
  return WIRE_VARINT;
}
