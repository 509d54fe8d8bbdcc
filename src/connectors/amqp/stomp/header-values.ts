import { invalidHeader } from './errors.ts';
import type { Headers } from './wire/frame.ts';

const SHORT_STRING_BYTES_MAX = 255;

/** Checks a text that becomes a short string of AMQP. */
export function shortText<Text extends string | undefined>(header: string, text: Text): Text {
  // A character takes at most three bytes for each of its UTF-16 units.
  if (text === undefined || text.length * 3 <= SHORT_STRING_BYTES_MAX) return text;
  if (Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX) return text;
  throw invalidHeader(header, `have at most ${SHORT_STRING_BYTES_MAX} bytes`);
}

export function integerIn(header: string, text: string): bigint {
  if (!/^ *-?\d{1,18} *$/.test(text)) throw invalidHeader(header, 'be a whole number');
  return BigInt(text);
}

/** The number from 0 to `most` in a header, if the header is there. */
export function wholeHeader(headers: Headers, name: string, most: number): number | undefined {
  const text = headers.get(name);
  if (text === undefined) return undefined;
  const value = Number(integerIn(name, text));
  if (value < 0 || value > most) throw invalidHeader(name, `be between 0 and ${most}`);
  return value;
}

/** Python clients write `True` and `False`. */
export function booleanHeader(headers: Headers, name: string): boolean | undefined {
  const text = headers.get(name)?.toLowerCase();
  return text === 'true' || text === 'false' ? text === 'true' : undefined;
}
