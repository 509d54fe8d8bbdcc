/** Converts between the AMQP values of message properties and the .NET values that rules work with. */
import { formatDecimal, parseDecimal } from '../../../transport/amqp10/types/decimal.ts';
import { as, NULL, of, type Value as AmqpValue } from '../../../transport/amqp10/types/value.ts';
import type { Value } from './sql/values.ts';
import { msOfTicks, TICKS_PER_MS, TIME_MIN } from './ticks.ts';

const TIME_SPAN = 'com.microsoft:timespan';
const DATE_TIME_OFFSET = 'com.microsoft:datetime-offset';
const URI = 'com.microsoft:uri';

/** The originals of values that rules cannot hold exactly, so that an action copies them unchanged. */
const originals = new WeakMap<object, AmqpValue>();

function inexact(value: Value & object, original: AmqpValue): Value {
  originals.set(value, original);
  return value;
}

function fromDescribed(descriptor: string | undefined, inner: AmqpValue): Value | undefined {
  const ticks = as.bigint(inner);
  if (descriptor === URI && inner.type === 'string') return { type: 'Uri', value: inner.value };
  if (ticks === undefined) return undefined;
  if (descriptor === TIME_SPAN) return { type: 'TimeSpan', value: ticks };
  return descriptor === DATE_TIME_OFFSET ? { type: 'DateTimeOffset', value: ticks + TIME_MIN } : undefined;
}

export function fromAmqp(value: AmqpValue): Value {
  switch (value.type) {
    case 'null':
    case 'boolean':
    case 'string':
    case 'symbol':
      return value.value;
    case 'byte':
    case 'ubyte':
      return { type: value.type === 'byte' ? 'sbyte' : 'byte', value: BigInt(value.value) };
    case 'short':
    case 'ushort':
    case 'int':
    case 'uint':
    case 'long':
    case 'ulong':
      return { type: value.type, value: BigInt(value.value) };
    case 'float':
    case 'double':
      return { type: value.type, value: value.value };
    case 'decimal32':
    case 'decimal64':
    case 'decimal128':
      return inexact({ type: 'decimal', value: Number(formatDecimal(value.value)) }, value);
    case 'char':
      return inexact({ type: 'char', value: String.fromCodePoint(Math.min(value.value, 0x10ffff)) }, value);
    case 'timestamp':
      return { type: 'DateTime', value: value.value * TICKS_PER_MS };
    case 'uuid':
      return { type: 'Guid', value: value.value };
    case 'binary':
      return inexact({ type: 'object', value: `0x${value.value.toString('hex')}` }, value);
    default: {
      const known =
        value.type === 'described' ? fromDescribed(as.text(value.descriptor), value.value) : undefined;
      return known ?? inexact({ type: 'object', value: `(${value.type})` }, value);
    }
  }
}

export function toAmqp(value: Value): AmqpValue {
  if (value === null) return NULL;
  if (typeof value === 'string') return of.string(value);
  if (typeof value === 'boolean') return of.boolean(value);
  const original = originals.get(value);
  if (original !== undefined) return original;
  switch (value.type) {
    case 'sbyte':
    case 'byte':
      return { type: value.type === 'sbyte' ? 'byte' : 'ubyte', value: Number(value.value) };
    case 'long':
    case 'ulong':
      return { type: value.type, value: value.value };
    case 'decimal':
      return parseDecimal(Number(value.value.toPrecision(15)).toExponential()) ?? of.double(value.value);
    case 'DateTime':
      return of.timestamp(msOfTicks(value.value));
    case 'DateTimeOffset':
      return of.described(DATE_TIME_OFFSET, of.long(value.value - TIME_MIN));
    case 'TimeSpan':
      return of.described(TIME_SPAN, of.long(value.value));
    case 'Uri':
      return of.described(URI, of.string(value.value));
    case 'Guid':
      return of.uuid(value.value);
    case 'char':
      return of.char(value.value.charCodeAt(0));
    case 'MessageState':
    case 'object':
      return of.string(value.value);
    default:
      return { type: value.type, value: Number(value.value) };
  }
}
