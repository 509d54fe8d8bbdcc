import { keepingNumbers } from '../../base/exact-json.ts';
import { isJsonTooDeep } from '../../base/json-depth.ts';
import { nestingError } from './expansion.ts';
import { ContentError, lineAt, pastingError } from './problem.ts';

const STRING = String.raw`"[^"\\\n]*(?:\\.[^"\\\n]*)*"`;
/** An unclosed string or comment is matched too, so that no text is scanned twice. */
const STRING_OR_COMMENT = new RegExp(String.raw`${STRING}?|//[^\n]*|/\*[^]*?(?:\*/|$)`, 'g');
const STRING_OR_TRAILING_COMMA = new RegExp(String.raw`${STRING}?|,(?=\s*[\]}])`, 'g');
const TOKEN = new RegExp(String.raw`${STRING}|[{}[\]:,]|[^ \t\n{}[\]:,]+`, 'g');

/** Parses JSON that may have comments and trailing commas. Throws ContentError with the line. */
export function parseJson(text: string): unknown {
  if (text.trim() === '') throw new ContentError('the file is empty');
  const parsed = tryJson(text);
  if (parsed !== undefined) return parsed;
  const plain = withoutJsonComments(text);
  const lenient = tryJson(plain);
  if (lenient !== undefined) return lenient;
  if (isJsonTooDeep(plain)) throw nestingError();
  // The messages of JSON.parse quote the text, which may hold passwords, and often give no position.
  const { offset, cause } = firstMistake(plain);
  const line = lineAt(plain, offset);
  throw pastingError(text, line) ?? new ContentError(`not valid JSON: ${cause}`, line);
}

/** Undefined: the text is not JSON, or is nested too deeply. */
export function tryJson(text: string): unknown {
  if (isJsonTooDeep(text)) return undefined;
  try {
    const value: unknown = JSON.parse(text);
    return /\d{16}/.test(text) ? keepingNumbers(value, text) : value;
  } catch {
    return undefined;
  }
}

/** Replaces comments and trailing commas with spaces, so that everything else keeps its position. */
export function withoutJsonComments(text: string): string {
  const blank = (found: string): string => (found.startsWith('"') ? found : found.replace(/[^\n]/g, ' '));
  return text.replace(STRING_OR_COMMENT, blank).replace(STRING_OR_TRAILING_COMMA, blank);
}

const EXPECTED = {
  value: 'expected a value. Put text in straight double quotes, and write a backslash as \\\\',
  key: 'expected a name in straight double quotes',
  colon: 'expected a colon after the name',
  comma: 'expected a comma or a closing bracket. Check the end of the previous line too',
  end: 'there is more text after the end of the JSON value. Remove it',
} as const;

function firstMistake(text: string): { readonly offset: number; readonly cause: string } {
  const closers: string[] = [];
  let expected: keyof typeof EXPECTED = 'value';
  let previous = '';
  for (const { 0: token, index: offset } of text.matchAll(TOKEN)) {
    const mayClose: boolean = expected === 'comma' || previous === '{' || previous === '[';
    previous = token;
    if (mayClose && token === closers.at(-1)) {
      closers.pop();
      expected = closers.length === 0 ? 'end' : 'comma';
    } else if (expected === 'value' && (token === '{' || token === '[')) {
      closers.push(token === '{' ? '}' : ']');
      expected = token === '{' ? 'key' : 'value';
    } else if (expected === 'value' && tryJson(token) !== undefined)
      expected = closers.length === 0 ? 'end' : 'comma';
    else if (expected === 'key' && typeof tryJson(token) === 'string') expected = 'colon';
    else if (expected === 'colon' && token === ':') expected = 'value';
    else if (expected === 'comma' && token === ',') expected = closers.at(-1) === '}' ? 'key' : 'value';
    else return { offset, cause: EXPECTED[expected] };
  }
  return { offset: text.trimEnd().length, cause: 'the text ends too early. Check that the file is complete' };
}
