import { SystemIds } from './ids.ts';

/**
 * A JSON string or number. Functions that see every message rewrite the text with this, because a reviver takes three times as long and
 * overflows the stack on deeply nested JSON.
 */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/** Filters hold a long number as a string that begins with this, because they compare their values with `===` and in sets. */
const MARK = `integer-${new SystemIds().uuid()}:`;
const MARKED = new RegExp(`"${MARK}([-+.\\deE]+)"`, 'g');

/** A longer integer stays a number, because the time to make a bigint grows with the square of its length. */
const INTEGER_LENGTH_MAX = 1000;

/** Like `JSON.parse`, but an integer that a number cannot hold exactly becomes a bigint. */
export function parseExactJson(text: string): unknown {
  // A reviver makes parsing about ten times slower.
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown, { source = '' }) =>
    !Number.isSafeInteger(value) && source.length <= INTEGER_LENGTH_MAX && /^-?\d+$/.test(source)
      ? BigInt(source)
      : value,
  );
}

/** The member in which an object that stands for a number has that number's JSON text. */
export const NUMBER_TEXT = Symbol('number text');

/** How numbers were written, by their object or array and their key. The values stay plain numbers, so their readers need not know. */
const numberTexts = new WeakMap<object, Map<string, string>>();

/** Makes `stringifyExactJson` write a member as the JSON number `text`, for as long as it has that value. A copy of `holder` does not inherit this. */
export function keepNumberText(holder: object, key: string, text: string): void {
  numberTexts.set(holder, (numberTexts.get(holder) ?? new Map<string, string>()).set(key, text));
}

/** Returns `value`, which was parsed from `text` or is undefined. `stringifyExactJson` then writes its numbers as they stand in the text. */
export function keepingNumbers<T>(value: T, text: string): T {
  if (typeof value !== 'object' || value === null) return value;
  const quoted = text.replace(TOKEN, (token) =>
    token.startsWith('"') || (token.length < 16 && String(Number(token)) === token) ? token : `"${token}"`,
  );
  if (quoted.length === text.length) return value;
  const pending: [object, unknown][] = [[value, JSON.parse(quoted.trimStart())]];
  for (const [holder, twin] of pending) {
    for (const [key, member] of Object.entries(holder as Record<string, unknown>)) {
      const written = (twin as Record<string, unknown>)[key];
      if (typeof member === 'object' && member !== null) pending.push([member, written]);
      else if (typeof member === 'number' && typeof written === 'string')
        keepNumberText(holder, key, written);
    }
  }
  return value;
}

/** One member of an object, as `stringifyExactJson` writes it. */
export function stringifyMember(holder: object, key: string): string {
  return exactNumberAt(holder, key) ?? stringifyExactJson((holder as Record<string, unknown>)[key]);
}

/** A member that was written as an integer of 64 bits which a number cannot hold exactly. */
export function longIntegerAt(holder: object, key: string): bigint | undefined {
  const text = exactNumberAt(holder, key);
  if (text === undefined || !/^-?\d{16,19}$/.test(text) || Number.isSafeInteger(Number(text)))
    return undefined;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** Returns `copy`, which inherits the digits of such members of the objects that it was made from. */
export function withLongIntegers<T extends object>(copy: T, ...originals: readonly object[]): T {
  for (const original of originals)
    for (const key of Object.keys(original)) {
      const value = longIntegerAt(original, key);
      if (value !== undefined) keepNumberText(copy, key, String(value));
    }
  return copy;
}

function exactNumberAt(holder: object, key: string): string | undefined {
  const member = (holder as Record<string, unknown>)[key];
  if (typeof member === 'bigint') return String(member);
  if (typeof member === 'object') return (member as { [NUMBER_TEXT]?: string } | null)?.[NUMBER_TEXT];
  const text = numberTexts.get(holder)?.get(key);
  return member === text || member === Number(text) ? text : undefined;
}

/** Like `JSON.stringify`, but writes a bigint as an integer, and a number whose text was kept as that text. Use it for users' JSON. */
export function stringifyExactJson(value: unknown): string {
  return JSON.stringify(value, function (this: object, key, one: unknown) {
    const exact = exactNumberAt(this, key);
    return exact === undefined ? one : JSON.rawJSON(exact);
  });
}

/** Finds every JSON text that has a long number, and few others. */
const MAYBE_LONG_NUMBER = /[:,[]\s*-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/;

/**
 * Returns `value`, which was parsed from `text`, or a copy in which each long number is a marked string. A number is long if a 64-bit
 * float would change its digits. Two marked strings are equal if their numbers were written alike.
 */
export function markLongNumbers<T>(value: T, text: string): T {
  if (value === undefined || !MAYBE_LONG_NUMBER.test(text)) return value;
  const marked = text.replace(TOKEN, (token) =>
    !token.startsWith('"') && isLongNumber(token) ? `"${MARK}${token}"` : token,
  );
  return marked.length === text.length ? value : (JSON.parse(marked) as T);
}

/** Reads a decimal number as `markLongNumbers` does. */
export function numberOrMarked(text: string): number | string {
  return isLongNumber(text) ? MARK + text : Number(text);
}

/** The text of the number that a marked string stands for. Undefined for any other value. */
export function markedNumberOf(value: unknown): string | undefined {
  return typeof value === 'string' && value.startsWith(MARK) ? value.slice(MARK.length) : undefined;
}

/** Writes the marked strings in JSON text as numbers again. */
export function unmarkNumbers(json: string): string {
  return json.replace(MARKED, '$1');
}

function isLongNumber(text: string): boolean {
  if (text.length < 16 && !/e/i.test(text)) return false;
  const nearest = String(Number(text));
  return nearest !== text && significantDigits(nearest) !== significantDigits(text);
}

function significantDigits(text: string): string | undefined {
  const [mantissa = ''] = text.split(/e/i);
  return /[1-9](?:\d*[1-9])?/.exec(mantissa.replace('.', ''))?.[0];
}
