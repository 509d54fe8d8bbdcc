/** Values of AMQP 1.0 as JSON, with KubeMQ's markers for the types that JSON lacks. */
import { decimalText } from '../../../transport/amqp10/types/decimal.ts';
import { decodeValue } from '../../../transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../../transport/amqp10/types/encoder.ts';
import { NULL, of, type Value } from '../../../transport/amqp10/types/value.ts';

const NUMBER_MARKERS = {
  ubyte: '$u8',
  byte: '$i8',
  ushort: '$u16',
  short: '$i16',
  uint: '$u32',
  int: '$i32',
  float: '$f32',
  double: '$f64',
} as const;
const NUMBER_TYPES = new Map(
  Object.entries(NUMBER_MARKERS).map(([type, marker]) => [
    marker as string,
    type as keyof typeof NUMBER_MARKERS,
  ]),
);
/** Not one of KubeMQ's: any other value, as its encoding in base64. */
const ENCODED = '$amqp';

export function jsonOf(one: Value): unknown {
  const { type, value } = one;
  if (type === 'null' || type === 'boolean' || type === 'string') return value;
  if (type === 'long') return Number.isSafeInteger(Number(value)) ? Number(value) : { $int64: String(value) };
  if (type === 'ulong') return { $u64: String(value) };
  if (type === 'binary') return { $bin: value.toString('base64') };
  if (type === 'uuid') return { $uuid: value };
  if (type === 'timestamp' && Math.abs(Number(value)) < 1e15) return { $ts: Number(value) / 1000 };
  if (Object.hasOwn(NUMBER_MARKERS, type) && Number.isFinite(value))
    return { [NUMBER_MARKERS[type as keyof typeof NUMBER_MARKERS]]: value };
  return { [ENCODED]: encodeValue(one).toString('base64') };
}

/** Any client can write metadata, so this throws for JSON that `jsonOf` cannot have written. */
export function valueOf(json: unknown): Value {
  if (json === null) return NULL;
  if (typeof json === 'boolean') return of.boolean(json);
  if (typeof json === 'string') return of.string(json);
  if (typeof json === 'number') return Number.isInteger(json) ? of.long(json) : of.double(json);
  if (typeof json === 'bigint')
    return BigInt.asIntN(64, json) === json ? of.long(json) : of.string(String(json));
  const [[marker, given] = ['', undefined]] = Object.entries(json as Record<string, unknown>);
  // A large float is written without a point.
  const content = typeof given === 'bigint' ? Number(given) : given;
  const numberType = NUMBER_TYPES.get(marker);
  if (typeof content === 'number' && numberType !== undefined) return { type: numberType, value: content };
  if (typeof content === 'number' && marker === '$ts') return of.timestamp(Math.round(content * 1000));
  if (typeof content === 'string') {
    if (marker === '$int64') return of.long(BigInt(content));
    if (marker === '$u64') return of.ulong(BigInt(content));
    if (marker === '$uuid') return of.uuid(content);
    if (marker === '$bin') return of.binary(Buffer.from(content, 'base64'));
    if (marker === ENCODED) return decodeValue(Buffer.from(content, 'base64'));
  }
  throw new RangeError(`'${marker}' is not the marker of a type`);
}

/** A simple value as a tag. Undefined for any other. */
export function tagOf(one: Value): string | undefined {
  const { type, value } = one;
  if (type === 'binary') return value.toString('base64');
  return typeof value === 'object' ? decimalText(one) : String(value);
}
