import { formatDecimal } from '../../../transport/amqp10/types/decimal.ts';
import { as, type Value } from '../../../transport/amqp10/types/value.ts';
import { formatIsoDuration, formatTime, ticksOfMs, TIME_MIN } from '../rules/ticks.ts';

const CODE_POINT_MAX = 0x10ffff;

/** A value as text, for ids and for protocols whose properties are strings. Bytes are in base64, and times and durations in ISO 8601. */
export function formatValue(one: Value): string {
  switch (one.type) {
    case 'null':
      return '';
    case 'char':
      return one.value > CODE_POINT_MAX ? '\ufffd' : String.fromCodePoint(one.value);
    case 'timestamp':
      return formatTime(ticksOfMs(Number(one.value)));
    case 'binary':
      return one.value.toString('base64');
    case 'decimal32':
    case 'decimal64':
    case 'decimal128':
      return formatDecimal(one.value);
    case 'list':
    case 'array':
    case 'map':
      return JSON.stringify(plainOf(one));
    case 'described': {
      const ticks = as.bigint(one.value);
      const descriptor = as.text(one.descriptor);
      if (ticks !== undefined && descriptor === 'com.microsoft:timespan') return formatIsoDuration(ticks);
      if (ticks !== undefined && descriptor === 'com.microsoft:datetime-offset')
        return formatTime(ticks + TIME_MIN);
      return formatValue(one.value);
    }
    default:
      return String(one.value);
  }
}

function plainOf(one: Value): unknown {
  if (one.type === 'list' || one.type === 'array') return one.value.map(plainOf);
  if (one.type === 'map')
    return Object.fromEntries(one.value.map(([key, value]) => [formatValue(key), plainOf(value)]));
  return one.type === 'null' || one.type === 'boolean' || typeof one.value === 'number'
    ? one.value
    : (as.integer(one) ?? formatValue(one));
}
