import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { GrpcFault, status } from '../grpc-status.js';

/** Messages inside each other; protobuf's own default. */
const DEPTH_MAX = 100;

/**
 * Counts the fields of an encoded message at all levels, before anything is built from them. Throws GrpcFault when there are more
 * than `fieldsMax`, and Error when the bytes are malformed. A message too short to reach the limit is not scanned.
 */
export function requireFewFields(schema: DescMessage, bytes: Uint8Array, fieldsMax: number): void {
  if (bytes.length > fieldsMax) new FieldCounter(bytes, fieldsMax).message(schema, bytes.length, 0);
}

/** The sentence that tells a client about the limit. */
export function tooManyFieldsText(fieldsMax: number): string {
  return `The request has more than ${fieldsMax} fields, counting list items and map entries. Send less in one request.`;
}

class FieldCounter {
  readonly #reader: BinaryReader;
  readonly #fieldsMax: number;
  #fields = 0;

  constructor(bytes: Uint8Array, fieldsMax: number) {
    this.#reader = new BinaryReader(bytes);
    this.#fieldsMax = fieldsMax;
  }

  message(schema: DescMessage, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new GrpcFault(status.INVALID_ARGUMENT, 'The request is nested too deeply.');
    const reader = this.#reader;
    while (reader.pos < end) {
      const [number, wireType] = this.#tag();
      const field = fieldOf(schema, number);
      if (field === undefined) reader.skip(wireType);
      else if (field.fieldKind === 'map') this.#entry(field, this.#end(wireType), depth);
      else if (field.message !== undefined) this.message(field.message, this.#end(wireType), depth + 1);
      else if (
        field.fieldKind === 'list' &&
        wireType === WireType.LengthDelimited &&
        !isDelimited(field.scalar)
      )
        this.#packed(this.#end(wireType));
      else this.#scalar(field.scalar, wireType);
    }
    this.#expectAt(end);
  }

  #entry(field: DescField & { readonly fieldKind: 'map' }, end: number, depth: number): void {
    while (this.#reader.pos < end) {
      const [number, wireType] = this.#tag();
      if (number === 1) this.#scalar(field.mapKey, wireType);
      else if (number !== 2) this.#reader.skip(wireType);
      else if (field.message === undefined) this.#scalar(field.scalar, wireType);
      else this.message(field.message, this.#end(wireType), depth + 1);
    }
    this.#expectAt(end);
  }

  /** Each byte may be an item. */
  #packed(end: number): void {
    this.#count(end - this.#reader.pos);
    this.#reader.pos = end;
  }

  /** A decoder reads a known field by its declared type, so any other wire type could hide fields from this count. */
  #scalar(type: ScalarType | undefined, wireType: WireType): void {
    if (wireType !== wireTypeOf(type)) throw malformed();
    this.#reader.skip(wireType);
  }

  #tag(): [number, WireType] {
    this.#count(1);
    const tag = this.#reader.tag();
    if (tag[1] === WireType.StartGroup) throw malformed();
    return tag;
  }

  #end(wireType: WireType): number {
    if (wireType !== WireType.LengthDelimited) throw malformed();
    const end = this.#reader.uint32() + this.#reader.pos;
    if (end > this.#reader.len) throw malformed();
    return end;
  }

  #expectAt(end: number): void {
    if (this.#reader.pos !== end) throw malformed();
  }

  #count(fields: number): void {
    this.#fields += fields;
    if (this.#fields > this.#fieldsMax)
      throw new GrpcFault(status.INVALID_ARGUMENT, tooManyFieldsText(this.#fieldsMax));
  }
}

function fieldOf(schema: DescMessage, number: number): DescField | undefined {
  for (const field of schema.fields) if (field.number === number) return field;
  return undefined;
}

function isDelimited(type: ScalarType | undefined): boolean {
  return type === ScalarType.STRING || type === ScalarType.BYTES;
}

/** An undefined type is an enum. */
function wireTypeOf(type: ScalarType | undefined): WireType {
  if (isDelimited(type)) return WireType.LengthDelimited;
  if (type === ScalarType.DOUBLE || type === ScalarType.FIXED64 || type === ScalarType.SFIXED64)
    return WireType.Bit64;
  if (type === ScalarType.FLOAT || type === ScalarType.FIXED32 || type === ScalarType.SFIXED32)
    return WireType.Bit32;
  return WireType.Varint;
}

function malformed(): Error {
  return new Error('a field has the wrong wire type or length');
}
