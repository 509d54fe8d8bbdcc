// Avro and Protobuf data has several JSON forms, and decoding writes one of them. A condition in another one must not count as a mismatch.
import { isTable, type Table } from '../../input/schemas/read.ts';

const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const INTEGER = /^-?\d{1,100}$/;
const SYMBOL = /^[a-z_]\w*$/i;
const DATE_OR_TIME = /^(?:\d{4}-\d\d-\d\d|\d\d:\d\d)/;
const DURATION = /^-?\d{1,20}(?:\.\d{1,9})?s$/;
const ZONED_TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d)?)(\.\d{1,9})?(Z|[+-]\d\d:?\d\d)$/i;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** A longer text is no time, duration or UUID. */
const TEXT_LENGTH_MAX = 64;

type Format = 'avro' | 'protobuf';

/** Whether `wanted` may describe a part of `found` in any JSON form. `encoding` is that of the layer or key that `found` was decoded from. */
export function mayMatchInOtherForm(wanted: unknown, found: unknown, encoding: string): boolean {
  const format = encoding.toLowerCase();
  return (format === 'avro' || format === 'protobuf') && mayMatch(wanted, found, format);
}

function mayMatch(wanted: unknown, found: unknown, format: Format): boolean {
  if (Array.isArray(wanted))
    return (
      Array.isArray(found) &&
      wanted.length === found.length &&
      wanted.every((item, index) => mayMatch(item, found[index], format))
    );
  if (!isTable(wanted)) return wanted === found || mayBeSameValue(wanted, found, format);
  const names = Object.keys(wanted);
  // An Any whose type the schema lacks may hold any fields.
  if (format === 'protobuf' && isTable(found) && Object.keys(found).join() === 'type_url,value')
    if (!names.includes('type_url')) return (wanted['@type'] ?? found['type_url']) === found['type_url'];
  const [branch] = names;
  // Avro's own JSON wraps the value of a union in an object that names its branch.
  if (format === 'avro' && names.length === 1 && branch !== undefined)
    if (!isTable(found) || !Object.hasOwn(found, branch)) return mayMatch(wanted[branch], found, format);
  return (
    isTable(found) && names.every((name) => mayMatch(wanted[name], fieldOf(found, name, format), format))
  );
}

function fieldOf(found: Table, name: string, format: Format): unknown {
  if (Object.hasOwn(found, name)) return found[name];
  if (format !== 'protobuf') return undefined;
  const folded = foldName(name);
  const own = Object.keys(found).find((one) => foldName(one) === folded);
  // In Protobuf's JSON, null stands for a field that is not set.
  return own === undefined ? null : found[own];
}

function foldName(name: string): string {
  return name.replaceAll('_', '').toLowerCase();
}

function mayBeSameValue(wanted: unknown, found: unknown, format: Format): boolean {
  if (typeof found === 'string') {
    if (typeof wanted === 'string') return normalizeText(wanted) === normalizeText(found);
    // Only the schema says which symbol or time an integer stands for.
    const isInteger = typeof wanted === 'bigint' || Number.isInteger(wanted);
    return isInteger && (format === 'protobuf' ? SYMBOL : DATE_OR_TIME).test(found);
  }
  if (typeof wanted === 'string' && NUMBER.test(wanted))
    return typeof found === 'bigint'
      ? INTEGER.test(wanted) && BigInt(wanted) === found
      : Number(wanted) === found;
  // A consumer in JavaScript reads the `float` 0.1 as 0.10000000149011612.
  return typeof found === 'number' && !Number.isInteger(found) && Math.fround(found) === wanted;
}

/** The same text for all spellings of a time, a duration or a UUID. */
function normalizeText(text: string): string {
  if (text.length > TEXT_LENGTH_MAX) return text;
  if (UUID.test(text)) return text.toLowerCase();
  if (!DATE_OR_TIME.test(text) && !DURATION.test(text)) return text;
  const [, time, fraction = '', zone = ''] = ZONED_TIME.exec(text) ?? [];
  const instant = time === undefined ? NaN : Date.parse(time + zone);
  const inUtc = Number.isNaN(instant) ? text : `${instant}${fraction}Z`;
  return inUtc.replace(/(?:\.0+|(\.\d*[1-9])0+)(?=\D|$)/, '$1');
}
