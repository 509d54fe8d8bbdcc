import {
  fromBinary,
  ScalarType,
  toJsonString,
  type DescEnum,
  type DescField,
  type DescMessage,
} from '@bufbuild/protobuf';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { shortestFloat, type JsonWriter } from '../decoding/json-writer.js';
import {
  unsignedOf,
  valueEnd,
  WIRE,
  wireFieldsOf,
  type WireField,
  type WireFields,
} from '../decoding/protobuf-fields.js';
import { SchemaError } from './schema-error.js';

/** A larger value of a well-known type, such as a Struct, is shown by its fields instead of in its own JSON form. */
const WELL_KNOWN_BYTES_MAX = 4096;

const FIXED_WIRE_TYPES: Readonly<Partial<Record<ScalarType, number>>> = {
  [ScalarType.DOUBLE]: WIRE.fixed64,
  [ScalarType.FIXED64]: WIRE.fixed64,
  [ScalarType.SFIXED64]: WIRE.fixed64,
  [ScalarType.FLOAT]: WIRE.fixed32,
  [ScalarType.FIXED32]: WIRE.fixed32,
  [ScalarType.SFIXED32]: WIRE.fixed32,
  [ScalarType.STRING]: WIRE.delimited,
  [ScalarType.BYTES]: WIRE.delimited,
};
const ZEROS = Buffer.alloc(8);

/**
 * Writes a binary message as JSON, with the field names of its definition and the defaults that proto3 leaves out. A field that the
 * schema does not have appears under its number, in base64. The library is not used, because its work has no limit. Throws `SchemaError`.
 */
export function writeProtobufJson(message: DescMessage, bytes: Buffer, json: JsonWriter): void {
  const wellKnown = wellKnownJson(message, bytes, json);
  if (wellKnown !== undefined) {
    json.literal(wellKnown);
    return;
  }
  const unread = new Map(fieldsOf(bytes, json));
  json.count(message.fields.length >> 4);
  json.object(() => {
    for (const field of message.fields) {
      const occurrences = unread.get(field.number);
      unread.delete(field.number);
      if (occurrences === undefined && field.presence !== FeatureSet_FieldPresence.IMPLICIT) continue;
      json.key(field.name);
      writeField(field, occurrences ?? [], json);
    }
    for (const [number, occurrences] of unread) {
      json.key(String(number));
      json.scalar(`base64:${joined(occurrences).toString('base64')}`);
    }
  });
}

function wellKnownJson(message: DescMessage, bytes: Buffer, json: JsonWriter): string | undefined {
  if (!message.file.name.startsWith('google/protobuf/') || bytes.length > WELL_KNOWN_BYTES_MAX)
    return undefined;
  json.count(4 + bytes.length);
  try {
    return toJsonString(message, fromBinary(message, bytes));
  } catch {
    // An Any of an unknown type, or a time that is out of range.
    return undefined;
  }
}

function fieldsOf(bytes: Buffer, json: JsonWriter): WireFields {
  const fields = wireFieldsOf(bytes, () => json.count());
  if (fields === undefined) throw new SchemaError('the data is not a Protocol Buffers message');
  return fields;
}

function joined(occurrences: readonly WireField[]): Buffer {
  const [first, second] = occurrences;
  return first !== undefined && second === undefined
    ? first.bytes
    : Buffer.concat(occurrences.map(({ bytes }) => bytes));
}

function writeField(field: DescField, occurrences: readonly WireField[], json: JsonWriter): void {
  if (field.fieldKind === 'map')
    json.object(() => {
      for (const { bytes } of occurrences) {
        const entry = fieldsOf(bytes, json);
        json.key(String(scalarOf(field.mapKey, entry.get(1)?.at(-1))));
        writeValue(field, entry.get(2) ?? [], json);
      }
    });
  else if (field.fieldKind === 'list')
    json.array(() => {
      for (const occurrence of occurrences)
        for (const item of itemsOf(field, occurrence)) writeValue(field, [item], json);
    });
  else writeValue(field, occurrences, json);
}

/** Numbers may be packed into one occurrence. */
function* itemsOf(field: DescField, occurrence: WireField): Generator<WireField> {
  const wireType = wireTypeOf(field.scalar ?? ScalarType.INT32);
  if (field.message !== undefined || wireType === WIRE.delimited || occurrence.wireType !== WIRE.delimited) {
    yield occurrence;
    return;
  }
  for (let at = 0; at < occurrence.bytes.length;) {
    const end = valueEnd(occurrence.bytes, at, wireType);
    if (end < 0) throw new SchemaError('the data is truncated');
    yield { wireType, bytes: occurrence.bytes.subarray(at, (at = end)) };
  }
}

/** The occurrences of a message are merged. Of any other value, the last one counts. */
function writeValue(field: DescField, occurrences: readonly WireField[], json: JsonWriter): void {
  if (field.message !== undefined) writeProtobufJson(field.message, joined(occurrences), json);
  else if (field.enum !== undefined) json.scalar(enumOf(field.enum, occurrences.at(-1)));
  else json.scalar(scalarOf(field.scalar, occurrences.at(-1)));
}

function enumOf({ value }: DescEnum, field: WireField | undefined): string | number {
  const number = Number(scalarOf(ScalarType.INT32, field));
  return value[number]?.name ?? number;
}

function wireTypeOf(type: ScalarType): number {
  return FIXED_WIRE_TYPES[type] ?? WIRE.varint;
}

function scalarOf(type: ScalarType, given: WireField | undefined): string | number | bigint | boolean {
  const wireType = wireTypeOf(type);
  const field = given ?? { wireType, bytes: wireType === WIRE.delimited ? ZEROS.subarray(0, 0) : ZEROS };
  if (field.wireType !== wireType) throw new SchemaError('a field has the wrong wire type');
  switch (type) {
    case ScalarType.STRING:
      return field.bytes.toString();
    case ScalarType.BYTES:
      return field.bytes.toString('base64');
    case ScalarType.DOUBLE:
      return field.bytes.readDoubleLE();
    case ScalarType.FLOAT:
      return shortestFloat(field.bytes.readFloatLE());
    case ScalarType.BOOL:
      return unsignedOf(field) !== 0n;
    case ScalarType.INT32:
    case ScalarType.SFIXED32:
      return BigInt.asIntN(32, unsignedOf(field));
    case ScalarType.INT64:
    case ScalarType.SFIXED64:
      return BigInt.asIntN(64, unsignedOf(field));
    case ScalarType.SINT32:
    case ScalarType.SINT64: {
      const zigzag = unsignedOf(field);
      return (zigzag >> 1n) ^ -(zigzag & 1n);
    }
    default:
      return unsignedOf(field);
  }
}
