import { CST, Lexer } from 'yaml';

/** No real file indents a key further, and the bound keeps the result small. */
const PADDING_CHARS_MAX = 120;
/** What matters for finding the end of brackets: quoted text where a value can begin, comments, and the brackets. */
const FLOW_PART =
  /(?<=(?:^|[[{,:]|!\S+ )\s{0,200})(?:"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*')|(?<=\s)#.*|[[\]{}]/g;

/**
 * Indents the continuation lines of brackets and quoted text that begin too far left. The specification forbids them, but PyYAML and
 * other parsers of YAML 1.1 accept them. Every line keeps its number.
 */
export function withStrictIndentation(text: string): string {
  let done = '';
  let rest = text;
  for (;;) {
    const start = looseStart(rest);
    const end = start === undefined ? undefined : endOfValue(rest, start);
    if (start === undefined || end === undefined) return done + rest;
    const lineStart = rest.lastIndexOf('\n', start) + 1;
    const padding = ' '.repeat(Math.min(start - lineStart + 1, PADDING_CHARS_MAX));
    done += rest.slice(0, start) + rest.slice(start, end).replaceAll('\n', `\n${padding}`);
    rest = rest.slice(end);
  }
}

/** The offset of the first value in brackets or quotes that the lexer breaks off. */
function looseStart(text: string): number | undefined {
  let [offset, depth, opened] = [0, 0, 0];
  let isScalar = false;
  for (const token of new Lexer().lex(text)) {
    if (token === CST.FLOW_END) return opened;
    if (token === CST.SCALAR || token === CST.DOCUMENT) {
      isScalar = token === CST.SCALAR;
      continue;
    }
    if (!isScalar) {
      if (depth === 0) opened = offset;
      if (token === '[' || token === '{') depth++;
      else if (token === ']' || token === '}') depth = Math.max(depth - 1, 0);
      else if (/^["']/.test(token) && endOfValue(token, 0) !== token.length) return opened;
    }
    isScalar = false;
    offset += token.length;
  }
  return undefined;
}

/** The offset after the bracket or quote that closes the one at `start`. */
function endOfValue(text: string, start: number): number | undefined {
  let depth = 0;
  for (const { 0: part, index } of text.slice(start).matchAll(FLOW_PART)) {
    if (depth === 0 && index > 0) return undefined;
    if (part === '[' || part === '{') depth++;
    else if (part === ']' || part === '}') depth--;
    if (depth === 0) return start + index + part.length;
  }
  return undefined;
}
