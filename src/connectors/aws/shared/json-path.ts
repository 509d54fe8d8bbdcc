import { closingQuote } from '../../../base/json-limits.ts';

/* Paths are followed in the text of an event and not in its parsed form, so that numbers keep every digit. */

const PATH = /^\$(?:\.[^.[\]]+|\[(?:\d+|\*|'[^']*')\])*$/;
const STEP = /\.([^.[\]]+)|\[(\d+|\*)\]|\['([^']*)'\]/g;

export function isJsonPath(text: string): boolean {
  return PATH.test(text);
}

/** Removes the white space between the tokens of valid JSON. */
export function compactJson(json: string): string {
  if (!/\s/.test(json)) return json;
  let out = '';
  for (let at = 0; at < json.length;) {
    const opening = json.indexOf('"', at);
    const end = opening < 0 ? json.length : closingQuote(json, opening) + 1;
    out += json.slice(at, opening < 0 ? end : opening).replace(/\s+/g, '');
    if (opening >= 0) out += json.slice(opening, end);
    at = end;
  }
  return out;
}

/** The JSON text at a path in compact JSON, or undefined if there is none. A path with a wildcard gives an array. */
export function jsonAt(json: string, path: string, spend: (chars: number) => void): string | undefined {
  let found = [json];
  let hasWildcard = false;
  for (const [, name, index, quoted] of path.matchAll(STEP)) {
    const isWildcard = (name ?? index) === '*';
    const wanted = index === undefined ? JSON.stringify(name ?? quoted) : index;
    hasWildcard ||= isWildcard;
    found = found.flatMap((text) => {
      spend(text.length);
      const taken: string[] = [];
      // As in JSON.parse, the last of several equal keys counts.
      for (const [key, value] of membersOf(text)) if (isWildcard || key === wanted) taken.push(value);
      return isWildcard ? taken : taken.slice(-1);
    });
  }
  return hasWildcard ? `[${found.join(',')}]` : found[0];
}

/** The members of an object with their keys as JSON strings, or the elements of an array with their indexes. */
export function* membersOf(json: string): Iterable<readonly [key: string, value: string]> {
  const isArray = json.startsWith('[');
  if (!isArray && !json.startsWith('{')) return;
  for (let at = 1, index = 0; at < json.length - 1; index++) {
    const start = isArray ? at : closingQuote(json, at) + 2;
    const key = isArray ? String(index) : json.slice(at, start - 1);
    const end = endOfValue(json, start);
    yield [key.includes('\\') ? JSON.stringify(JSON.parse(key)) : key, json.slice(start, end)];
    at = end + 1;
  }
}

function endOfValue(json: string, start: number): number {
  let depth = 0;
  for (let at = start; at < json.length; at++) {
    const char = json[at];
    if (char === '"') at = closingQuote(json, at);
    else if (char === '{' || char === '[') depth++;
    else if (char === '}' || char === ']' ? depth-- === 0 : char === ',' && depth === 0) return at;
  }
  return json.length;
}
