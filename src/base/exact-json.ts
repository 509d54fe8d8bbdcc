import { SystemIds } from './ids.js';

/** A JSON string or number. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/** A large integer passes through Node's JSON functions as a string that begins with this. */
const MARK = `integer-${new SystemIds().uuid()}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');

/** A longer integer stays a number, because the time to make a bigint grows with the square of its length. */
const INTEGER_LENGTH_MAX = 1000;

/** Like `JSON.parse`, but an integer that a number cannot hold exactly becomes a bigint. */
export function parseExactJson(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!/\d{16}/.test(text)) return plain;
  const marked = text.replace(TOKEN, (token) =>
    token.length <= INTEGER_LENGTH_MAX && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
      ? `"${MARK}${token}"`
      : token,
  );
  return JSON.parse(marked, (_key, value: unknown) =>
    typeof value === 'string' && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value,
  );
}

/** Like `JSON.stringify`, but writes a bigint as an integer. */
export function stringifyExactJson(value: unknown): string {
  const text = JSON.stringify(value, (_key, one: unknown) =>
    typeof one === 'bigint' ? `${MARK}${one}` : one,
  );
  return text.replace(MARKED, '$1');
}
