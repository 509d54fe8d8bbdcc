import { BrokerError } from '../../../../core/errors.ts';

export interface Token {
  /** A keyword in upper case, an operator, or one of the names in Azure's errors: `IDENTIFIER`, `STRING`, `EOF`… */
  readonly kind: string;
  /** The name or the string without its quotes. */
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

const KEYWORDS: ReadonlySet<string> = new Set(
  'AND OR NOT IS NULL IN LIKE ESCAPE EXISTS TRUE FALSE SET REMOVE'.split(' '),
);
const SPACE = /\s*/y;
const PLAIN_TOKENS: readonly (readonly [kind: string | undefined, RegExp])[] = [
  ['IDENTIFIER', /[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['PARAMETER', /@[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['DOUBLE', /\d+(?:\.\d+(?:e[+-]?\d+)?|e[+-]?\d+)/iy],
  ['INTEGER', /\d+/y],
  [undefined, /<>|!=|<=|>=|[=<>+\-*/%(),.;]/y],
];
const CLOSING_QUOTES: Readonly<Record<string, string>> = { "'": "'", '"': '"', '[': ']' };

/** The error in Azure's form: lines count from 1, columns from 0, and the end is on a line after the last. */
export function syntaxError(text: string, at: Pick<Token, 'start' | 'end'>, details: string): BrokerError {
  const lines = (at.start < text.length ? text.slice(0, at.start) : `${text}\n`).split('\n');
  const position = `line=${lines.length}, column=${(lines.at(-1) ?? '').length}`;
  return new BrokerError(
    'invalid-argument',
    `There was an error parsing the SQL expression. [Token ${position}, ` +
      `Token in error= ${text.slice(at.start, at.end)}, Additional details= ${details}]`,
  );
}

/** Inside quotes and brackets, the closing character is written twice. */
function readQuoted(text: string, start: number, quote: string): Token {
  let at = text.indexOf(quote, start + 1);
  while (at >= 0 && text[at + 1] === quote) at = text.indexOf(quote, at + 2);
  const kind = quote === "'" ? 'STRING' : 'IDENTIFIER';
  if (at < 0) {
    const details = `The ${kind.toLowerCase()} (${text.slice(start + 1)}) was not terminated properly.`;
    throw syntaxError(text, { start, end: text.length }, details);
  }
  return { kind, value: text.slice(start + 1, at).replaceAll(quote + quote, quote), start, end: at + 1 };
}

/** The first token at or after `from`. */
export function readToken(text: string, from: number): Token {
  SPACE.lastIndex = from;
  SPACE.test(text);
  const start = SPACE.lastIndex;
  const first = text[start];
  if (first === undefined) return { kind: 'EOF', value: '', start, end: start };
  const quote = CLOSING_QUOTES[first];
  if (quote !== undefined) return readQuoted(text, start, quote);
  for (const [kind, pattern] of PLAIN_TOKENS) {
    pattern.lastIndex = start;
    const value = pattern.exec(text)?.[0];
    if (value === undefined) continue;
    const upper = value.toUpperCase();
    return { kind: KEYWORDS.has(upper) ? upper : (kind ?? value), value, start, end: start + value.length };
  }
  const character = String.fromCodePoint(text.codePointAt(start) ?? 0);
  throw syntaxError(text, { start, end: start + character.length }, `Unrecognized character. '${character}'`);
}
