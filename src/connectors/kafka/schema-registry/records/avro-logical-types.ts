// Avro's logical types as JSON. As the specification asks, one that is unknown or invalid is read as its underlying type.
import type { AvroNode } from '../../../kit/schemas/avro-node.ts';

/** The digits of a larger decimal would take too long to compute. */
const DECIMAL_DIGITS_MAX = 1000;
const DECIMAL_BYTES_MAX = 416;
const DAY_SECONDS = 86_400n;
/** The years 0 to 9999, in seconds. */
const SECONDS = { min: -62_167_219_200n, max: 253_402_300_799n } as const;

interface TimeType {
  readonly base: 'int' | 'long';
  readonly form: 'date' | 'time' | 'local' | 'instant';
  /** The digits after the seconds. */
  readonly digits: number;
}

const TIME_TYPES: ReadonlyMap<string, TimeType> = new Map([
  ['date', { base: 'int', form: 'date', digits: 0 }],
  ['time-millis', { base: 'int', form: 'time', digits: 3 }],
  ['time-micros', { base: 'long', form: 'time', digits: 6 }],
  ['timestamp-millis', { base: 'long', form: 'instant', digits: 3 }],
  ['timestamp-micros', { base: 'long', form: 'instant', digits: 6 }],
  ['timestamp-nanos', { base: 'long', form: 'instant', digits: 9 }],
  ['local-timestamp-millis', { base: 'long', form: 'local', digits: 3 }],
  ['local-timestamp-micros', { base: 'long', form: 'local', digits: 6 }],
  ['local-timestamp-nanos', { base: 'long', form: 'local', digits: 9 }],
]);

const TIME_PATTERNS = {
  date: /^(?<date>\d{4}-\d\d-\d\d)$/,
  time: /^(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?$/,
  local: /^(?<date>\d{4}-\d\d-\d\d)T(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?$/,
  instant:
    /^(?<date>\d{4}-\d\d-\d\d)T(?<time>\d\d:\d\d:\d\d)(?:\.(?<fraction>\d{1,9}))?(?<zone>Z|[+-]\d\d:\d\d)$/,
} as const;

export function timeTypeOf({ logicalType, typeName }: AvroNode): TimeType | undefined {
  const found = TIME_TYPES.get(logicalType?.name ?? '');
  return found?.base === typeName ? found : undefined;
}

export function decimalOf({
  logicalType,
}: AvroNode): { readonly precision: number; readonly scale: number } | undefined {
  if (logicalType?.name !== 'decimal') return undefined;
  const { precision, scale = 0 } = logicalType;
  if (!isCount(precision) || !isCount(scale)) return undefined;
  return precision > 0 && scale <= precision ? { precision, scale } : undefined;
}

function isCount(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) <= DECIMAL_DIGITS_MAX;
}

export function isUuid({ logicalType, typeName, size }: AvroNode): boolean {
  return logicalType?.name === 'uuid' && typeName === 'fixed' && size === 16;
}

export function logicalJson(type: AvroNode, value: bigint | Buffer): string | undefined {
  if (typeof value === 'bigint') {
    const time = timeTypeOf(type);
    const text = time && formatTime(time, value);
    return text && `"${text}"`;
  }
  if (isUuid(type)) return `"${value.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}"`;
  const scale = decimalOf(type)?.scale;
  if (scale === undefined || value.length > DECIMAL_BYTES_MAX) return undefined;
  const unscaled = BigInt.asIntN(8 * value.length, BigInt(`0x0${value.toString('hex')}`));
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0');
  const point = digits.length - scale;
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`;
}

/** Undefined for a value that is out of range. */
function formatTime({ form, digits }: TimeType, value: bigint): string | undefined {
  const perSecond = 10n ** BigInt(digits);
  const fraction = ((value % perSecond) + perSecond) % perSecond;
  const seconds = form === 'date' ? value * DAY_SECONDS : (value - fraction) / perSecond;
  const { min, max } = form === 'time' ? { min: 0n, max: DAY_SECONDS - 1n } : SECONDS;
  if (seconds < min || seconds > max) return undefined;
  const [date = '', time = ''] = new Date(Number(seconds) * 1000).toISOString().split(/[T.]/);
  if (form === 'date') return date;
  const exact = `${time}.${String(fraction).padStart(digits, '0')}`;
  return form === 'time' ? exact : `${date}T${exact}${form === 'instant' ? 'Z' : ''}`;
}

/** Undefined if the text is no such time, or is more precise than the type. */
export function parseTime({ form, digits }: TimeType, text: string): bigint | undefined {
  const parts = TIME_PATTERNS[form].exec(text)?.groups;
  if (parts === undefined) return undefined;
  const { date = '1970-01-01', time = '00:00:00', fraction = '', zone = 'Z' } = parts;
  const ms = Date.parse(`${date}T${time}${zone}`);
  if (Number.isNaN(ms) || /[1-9]/.test(fraction.slice(digits))) return undefined;
  // The parser takes February 30 for a day in March.
  if (!new Date(`${date}T${time}Z`).toISOString().startsWith(date)) return undefined;
  const seconds = BigInt(ms / 1000);
  if (form === 'date') return seconds / DAY_SECONDS;
  return seconds * 10n ** BigInt(digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'));
}

/** The unscaled value of a number's text. Undefined if it is no number, or has more digits than the type. */
export function parseDecimal(
  { precision, scale }: NonNullable<ReturnType<typeof decimalOf>>,
  text: string,
): bigint | undefined {
  const match =
    text.length > 2 * DECIMAL_DIGITS_MAX ? null : /^(-?\d+)(?:\.(\d+))?(?:[eE]([+-]?\d{1,3}))?$/.exec(text);
  if (match === null) return undefined;
  const [, whole = '', fraction = '', exponent = '0'] = match;
  const shift = scale - fraction.length + Number(exponent);
  const written = BigInt(whole + fraction);
  const factor = 10n ** BigInt(Math.abs(shift));
  if (shift < 0 && written % factor !== 0n) return undefined;
  const unscaled = shift < 0 ? written / factor : written * factor;
  return String(unscaled).replace('-', '').length <= precision ? unscaled : undefined;
}
