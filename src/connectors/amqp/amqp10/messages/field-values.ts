/** Converts between the values of AMQP 1.0 and the fields of AMQP 0-9-1, as RabbitMQ does. */
import { isUtf8 } from 'node:buffer';
import { formatDecimal } from '../../../../transport/amqp10/types/decimal.ts';
import {
  as,
  NULL,
  of,
  uuidBytes,
  type Fields,
  type Value,
} from '../../../../transport/amqp10/types/value.ts';
import { stringField, TABLE_DEPTH_MAX, type FieldTable, type FieldValue } from '../../wire/field-table.ts';

const NUMBER_TAGS = {
  byte: 'b',
  ubyte: 'B',
  short: 's',
  ushort: 'u',
  int: 'I',
  uint: 'i',
  float: 'f',
  double: 'd',
} as const;
const NUMBER_TYPES = {
  b: 'byte',
  B: 'ubyte',
  s: 'short',
  u: 'ushort',
  I: 'int',
  i: 'uint',
  f: 'float',
  d: 'double',
} as const;

const SHORT_STRING_BYTES_MAX = 255;
/** RabbitMQ takes a longer string for binary data without looking at it. */
const TEXT_BYTES_MAX = 4096;
const LONG_MAX = 2n ** 63n - 1n;

/** The text, if AMQP 0-9-1 has room for it. */
export function shortText(text: string | undefined): string | undefined {
  if (text === undefined || text.length * 3 <= SHORT_STRING_BYTES_MAX) return text;
  return Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX ? text : undefined;
}

/** Unix seconds for Unix ms. The field has no room for a time before 1970. */
export function secondsOf(unixMs: bigint): bigint {
  return unixMs < 0n ? 0n : unixMs / 1000n;
}

export function millisecondsOf(seconds: bigint): bigint {
  return seconds > LONG_MAX / 1000n ? LONG_MAX : seconds * 1000n;
}

/** Undefined for a value that AMQP 0-9-1 has no type for. */
export function fieldOf(one: Value, depth = 1): FieldValue | undefined {
  switch (one.type) {
    case 'null':
      return { tag: 'V', value: null };
    case 'boolean':
      return { tag: 't', value: one.value };
    case 'string':
    case 'symbol':
      return stringField(one.value);
    case 'uuid':
      return { tag: 'S', value: uuidBytes(one.value) };
    case 'binary':
      return { tag: 'S', value: Buffer.from(one.value) };
    case 'long':
    case 'ulong':
      return one.value > LONG_MAX ? undefined : { tag: 'l', value: one.value };
    case 'timestamp':
      return { tag: 'T', value: secondsOf(one.value) };
    case 'list':
    case 'array':
    case 'map':
      if (depth >= TABLE_DEPTH_MAX - 1) return undefined;
      if (one.type === 'map') return { tag: 'F', value: tableOf(as.fields(one) ?? new Map(), depth + 1) };
      return { tag: 'A', value: one.value.flatMap((item) => fieldOf(item, depth + 1) ?? []) };
    case 'decimal32':
    case 'decimal64':
    case 'decimal128':
      return decimalField(formatDecimal(one.value));
    case 'char':
    case 'described':
      return undefined;
    default:
      return { tag: NUMBER_TAGS[one.type], value: one.value };
  }
}

/** Clients disagree on whether a decimal field has a sign, so a negative value becomes text, like one that is too long. */
function decimalField(text: string): FieldValue {
  const [, whole, fraction = ''] = /^(\d+)(?:\.(\d+))?$/.exec(text) ?? [];
  const unscaled = whole === undefined ? Infinity : Number(whole + fraction);
  return unscaled < 2 ** 31 ? { tag: 'D', value: { scale: fraction.length, unscaled } } : stringField(text);
}

/** Leaves out the entries that a field table cannot hold. */
export function tableOf(fields: Fields, depth = 1): Map<string, FieldValue> {
  const table = new Map<string, FieldValue>();
  for (const [name, value] of fields) {
    const field = shortText(name) === undefined ? undefined : fieldOf(value, depth);
    if (field !== undefined) table.set(name, field);
  }
  return table;
}

export function valueOf(field: FieldValue): Value {
  switch (field.tag) {
    case 'V':
      return NULL;
    case 't':
      return of.boolean(field.value);
    case 'S':
    case 'x': {
      const bytes = Buffer.from(field.value.buffer, field.value.byteOffset, field.value.length);
      const isText =
        field.tag === 'S' && bytes.length <= TEXT_BYTES_MAX && isUtf8(bytes) && !bytes.includes(0);
      return isText ? of.string(bytes.toString()) : of.binary(bytes);
    }
    case 'l':
    case 'L':
      return of.long(field.value);
    case 'T':
      return of.timestamp(millisecondsOf(field.value));
    case 'D':
      return of.double(field.value.unscaled / 10 ** field.value.scale);
    case 'A':
      return of.list(field.value.map(valueOf));
    case 'F':
      return of.symbolMap(fieldsOf(field.value));
    default:
      return { type: NUMBER_TYPES[field.tag], value: field.value };
  }
}

export function fieldsOf(table: FieldTable): Map<string, Value> {
  return new Map([...table].map(([name, field]) => [name, valueOf(field)]));
}
