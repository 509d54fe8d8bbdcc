import { isUtf8 } from 'node:buffer';
import { readBodyObject } from '../../../base/body-json.ts';
import { longIntegerAt, parseExactJson } from '../../../base/exact-json.ts';
import { isObject } from '../../../base/json.ts';
import { EMPTY_TABLE, stringField, type FieldTable, type FieldValue } from '../wire/field-table.ts';

/** The key of the JSON envelope that carries AMQP headers in the metadata of a native message. */
const ENVELOPE_KEY = 'amqp_headers';

/** JSON that is nested deeper than this is not treated as a header envelope. */
const JSON_DEPTH_MAX = 32;

/** Encodes headers as the metadata `{"amqp_headers":{…}}`, even if there are none. */
export function headersToMetadata(headers: FieldTable | undefined): string {
  return JSON.stringify({ [ENVELOPE_KEY]: tableToJson(headers ?? EMPTY_TABLE) });
}

/** The headers in an envelope, or undefined when `metadata` is something else. */
export function headersFromMetadata(metadata: string): FieldTable | undefined {
  if (!metadata.startsWith(`{"${ENVELOPE_KEY}":{`)) return undefined;
  try {
    const envelope = readBodyObject(metadata, { parse: parseExactJson }) ?? {};
    const headers = envelope[ENVELOPE_KEY];
    if (Object.keys(envelope).length !== 1 || !isObject(headers)) return undefined;
    return tableFromJson(headers, 0);
  } catch {
    // The text only resembles an envelope, so it is ordinary metadata.
    return undefined;
  }
}

/** A table as JSON, see `fieldToJson`. */
export function tableToJson(table: FieldTable): unknown {
  const out: Record<string, unknown> = Object.create(null) as Record<string, unknown>;
  for (const [key, field] of table) out[key] = fieldToJson(field);
  return out;
}

/** A field as JSON: bytes that are no text as base64, integers beyond 2^53 as decimal text, timestamps in seconds. */
export function fieldToJson(field: FieldValue): unknown {
  switch (field.tag) {
    case 'S':
      return isUtf8(field.value)
        ? Buffer.from(field.value).toString('utf8')
        : Buffer.from(field.value).toString('base64');
    case 'x':
      return Buffer.from(field.value).toString('base64');
    case 'l':
    case 'L':
    case 'T':
      return safeInteger(field.value);
    case 'D':
      return field.value.unscaled / 10 ** field.value.scale;
    case 'F':
      return tableToJson(field.value);
    case 'A':
      return field.value.map(fieldToJson);
    default:
      return field.value;
  }
}

/** Like `tableToJson`, for `stringifyExactJson`: integers of 64 bits are bigints, so that they are not read back as text. */
export function tableToExactJson(table: FieldTable): unknown {
  return Object.fromEntries(Array.from(table, ([key, field]) => [key, fieldToExactJson(field)]));
}

function fieldToExactJson(field: FieldValue): unknown {
  if (field.tag === 'F') return tableToExactJson(field.value);
  if (field.tag === 'A') return field.value.map(fieldToExactJson);
  return typeof field.value === 'bigint' ? field.value : fieldToJson(field);
}

function safeInteger(value: bigint): number | string {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value.toString();
}

/** Throws RangeError for a name of more than 255 bytes, and for JSON nested too deeply. */
export function tableFromJson(value: Record<string, unknown>, depth = 0): FieldTable {
  const table = new Map<string, FieldValue>();
  for (const [key, item] of Object.entries(value)) {
    if (Buffer.byteLength(key) > 255) throw new RangeError('a header name is longer than 255 bytes');
    table.set(key, fieldFromJson(longIntegerAt(value, key) ?? item, depth + 1));
  }
  return table;
}

function fieldFromJson(value: unknown, depth: number): FieldValue {
  if (depth > JSON_DEPTH_MAX) throw new RangeError('headers nested too deeply');
  if (typeof value === 'string') return stringField(value);
  if (typeof value === 'boolean') return { tag: 't', value };
  if (typeof value === 'number') return numberField(value);
  if (typeof value === 'bigint')
    return BigInt.asIntN(64, value) === value ? { tag: 'l', value } : stringField(String(value));
  if (Array.isArray(value))
    return {
      tag: 'A',
      value: value.map((item, index) =>
        fieldFromJson(longIntegerAt(value, String(index)) ?? item, depth + 1),
      ),
    };
  if (isObject(value)) return { tag: 'F', value: tableFromJson(value, depth) };
  return { tag: 'V', value: null };
}

function numberField(value: number): FieldValue {
  if (!Number.isSafeInteger(value)) return { tag: 'd', value };
  if (value >= -0x8000_0000 && value <= 0x7fff_ffff) return { tag: 'I', value };
  return { tag: 'l', value: BigInt(value) };
}

/** A header's value, as JSON unless it is text. */
export function formatField(field: FieldValue): string {
  const value = fieldToJson(field);
  return typeof value === 'string' ? value : JSON.stringify(value);
}
