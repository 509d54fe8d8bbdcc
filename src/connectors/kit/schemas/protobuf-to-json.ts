import {
  createRegistry,
  fromBinary,
  ScalarType,
  toJsonString,
  type DescEnum,
  type DescField,
  type DescMessage,
  type Registry,
} from '@bufbuild/protobuf';
import {
  EmptySchema,
  FeatureSet_FieldPresence,
  file_google_protobuf_any,
  file_google_protobuf_duration,
  file_google_protobuf_field_mask,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_wrappers,
} from '@bufbuild/protobuf/wkt';
import { shortestFloat, type JsonWriter } from '../decoding/json-writer.ts';
import {
  unsignedOf,
  valueEnd,
  WIRE,
  wireFieldsOf,
  type WireField,
  type WireFields,
} from '../decoding/protobuf-fields.ts';
import { decodeString } from './decode-string.ts';
import { SchemaError } from './schema-error.ts';

/** The well-known types of any size that stand for their one field. The reader writes those that the library does not, in the same form. */
const UNWRAPPED = /^(?:Struct|(?:List|String|Bytes)?Value)$/;
/** A larger value of these types is not given to the library, which could not stop at a limit. */
const WELL_KNOWN_BYTES_MAX = 4096;

/** The types that have a JSON form of their own. */
const WELL_KNOWN: ReadonlyMap<string, DescMessage> = new Map(
  [
    file_google_protobuf_any,
    file_google_protobuf_duration,
    file_google_protobuf_field_mask,
    file_google_protobuf_struct,
    file_google_protobuf_timestamp,
    file_google_protobuf_wrappers,
  ].flatMap(({ messages }) => messages.map((type) => [type.typeName, type] as const)),
);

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
 * schema does not have appears under its number, in base64. The library gets only small parts, because its work has no limit. Throws `SchemaError`.
 */
export function writeProtobufJson(
  message: DescMessage,
  bytes: Buffer,
  json: JsonWriter,
  types?: Registry,
): void {
  json.countData(bytes.length);
  json.recordType = message.typeName;
  new Reader(json, () => types ?? createRegistry(message.file)).message(message, bytes);
}

class Reader {
  readonly #json: JsonWriter;
  readonly #loadTypes: () => Registry;
  /** The schema's types, which an Any can hold. */
  #types: Registry | undefined;

  constructor(json: JsonWriter, loadTypes: () => Registry) {
    this.#json = json;
    this.#loadTypes = loadTypes;
  }

  message(message: DescMessage, bytes: Buffer): void {
    const json = this.#json;
    const known = WELL_KNOWN.get(message.typeName);
    const text = known && wellKnownJson(known, bytes, json);
    if (text !== undefined) json.literal(text);
    else if (known !== undefined && UNWRAPPED.test(known.name)) this.#unwrapped(known, bytes);
    else if (known !== undefined && json.choosesStandard()) this.#standard(known, bytes);
    else json.object(() => this.#members(message, bytes));
  }

  #members(message: DescMessage, bytes: Buffer): void {
    const json = this.#json;
    const unread = new Map(fieldsOf(bytes, json));
    json.count(message.fields.length >> 4);
    for (const field of message.fields) {
      const occurrences = unread.get(field.number);
      unread.delete(field.number);
      if (occurrences === undefined && field.presence !== FeatureSet_FieldPresence.IMPLICIT) continue;
      json.key(field.name);
      this.#field(field, occurrences ?? []);
    }
    for (const [number, occurrences] of unread) {
      json.key(String(number));
      json.scalar(`base64:${joined(occurrences, json).toString('base64')}`);
    }
  }

  /** Of the kinds of a Value, the last one in the data counts. */
  #unwrapped(type: DescMessage, bytes: Buffer): void {
    const fields = fieldsOf(bytes, this.#json);
    const offsetOf = ({ number }: DescField): number => fields.get(number)?.at(-1)?.bytes.byteOffset ?? -1;
    const field = type.fields.reduce((last, one) => (offsetOf(one) > offsetOf(last) ? one : last));
    this.#field(field, fields.get(field.number) ?? []);
  }

  /** An Any, or a value that the library has refused and that throws its reason here. */
  #standard(type: DescMessage, bytes: Buffer): void {
    if (type.name === 'Any') this.#any(fieldsOf(bytes, this.#json));
    else this.#json.literal(toJsonString(type, fromBinary(type, bytes)));
  }

  #any(fields: WireFields): void {
    const json = this.#json;
    const url = String(scalarOf(ScalarType.STRING, fields.get(1)?.at(-1)));
    const name = url.slice(url.lastIndexOf('/') + 1);
    const bytes = fields.get(2)?.at(-1)?.bytes ?? Buffer.alloc(0);
    const type =
      name === EmptySchema.typeName
        ? EmptySchema
        : (WELL_KNOWN.get(name) ?? (this.#types ??= this.#loadTypes()).getMessage(name));
    if (type === undefined)
      throw new SchemaError(
        `an Any holds the type '${name.slice(0, 200)}', which the schema neither has nor imports`,
      );
    json.object(() => {
      json.key('@type');
      json.scalar(url);
      if (WELL_KNOWN.has(name)) {
        json.key('value');
        this.message(type, bytes);
      } else this.#members(type, bytes);
    });
  }

  #field(field: DescField, occurrences: readonly WireField[]): void {
    const json = this.#json;
    if (field.fieldKind === 'map')
      json.object(() => {
        for (const { bytes } of occurrences) {
          const entry = fieldsOf(bytes, json);
          json.key(String(scalarOf(field.mapKey, entry.get(1)?.at(-1))));
          this.#value(field, entry.get(2) ?? []);
        }
      });
    else if (field.fieldKind === 'list')
      json.array(() => {
        for (const occurrence of occurrences)
          for (const item of itemsOf(field, occurrence)) this.#value(field, [item]);
      });
    else this.#value(field, occurrences);
  }

  /** The occurrences of a message are merged. Of any other value, the last one counts. */
  #value(field: DescField, occurrences: readonly WireField[]): void {
    const json = this.#json;
    if (field.message !== undefined) this.message(field.message, joined(occurrences, json));
    else if (field.enum !== undefined) json.scalar(enumOf(field.enum, occurrences.at(-1)));
    else json.scalar(scalarOf(field.scalar, occurrences.at(-1)));
  }
}

function wellKnownJson(type: DescMessage, bytes: Buffer, json: JsonWriter): string | undefined {
  const isLarge = bytes.length > WELL_KNOWN_BYTES_MAX;
  if ((isLarge && UNWRAPPED.test(type.name)) || (type.name === 'Any' && bytes.length > 0)) return undefined;
  // Only these types have more values in more bytes. The others are large only with repeated or unknown fields.
  json.count(
    isLarge || /^(?:Struct|Value|ListValue|FieldMask)$/.test(type.name)
      ? 1 + (bytes.length >> 3)
      : 2 + (bytes.length >> 5),
  );
  try {
    const text = toJsonString(type, fromBinary(type, bytes));
    return type.name === 'FloatValue' && !text.startsWith('"')
      ? String(shortestFloat(Math.fround(Number(text))))
      : text;
  } catch {
    // For example, a time that is out of range.
    return undefined;
  }
}

function fieldsOf(bytes: Buffer, json: JsonWriter): WireFields {
  const fields = wireFieldsOf(bytes, () => json.count());
  if (fields === undefined) throw new SchemaError('the data is not a Protocol Buffers message');
  return fields;
}

function joined(occurrences: readonly WireField[], json: JsonWriter): Buffer {
  const [first, second] = occurrences;
  if (first !== undefined && second === undefined) return first.bytes;
  for (const { bytes } of occurrences) json.countData(bytes.length);
  return Buffer.concat(occurrences.map(({ bytes }) => bytes));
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

function enumOf({ value, typeName }: DescEnum, field: WireField | undefined): string | number | null {
  if (typeName === 'google.protobuf.NullValue') return null;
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
      return decodeString(field.bytes);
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
