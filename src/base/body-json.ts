// The one place that turns a message's JSON into values, which can take 30 times its size. See docs/adr/0077-cannot-tell.md.
import { JSON_DEPTH_MAX } from './json-depth.ts';
import { closingQuote } from './json-limits.ts';
import { isObject } from './json.ts';
import { heapLimitBytes } from './memory/process-limit.ts';

const HEAP_BYTES = heapLimitBytes();

/** Parsing is never interrupted, so one body at a time has this share of the heap. JSON of 1 MiB always fits. */
export const BODY_JSON_LIMITS = {
  valuesMax: Math.max(2 ** 19, Math.floor(HEAP_BYTES / 512)),
  charsMax: Math.floor(HEAP_BYTES / 16),
} as const;

/** A longer text is dense if it has an array or object for every so many characters. */
const DENSE = { charsMin: 2048, charsPerContainer: 24 } as const;

/** JSON that exceeds a limit. `reason` completes "the JSON …". */
export class TooComplex {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

interface Parsing {
  /** Default: `JSON.parse`. */
  readonly parse?: (text: string) => unknown;
  /** Only a caller without recursion may raise it. */
  readonly depthMax?: number;
}

/** The value of a message's JSON, or `TooComplex`. Throws SyntaxError. */
export function parseBodyJson(
  text: string,
  { parse = JSON.parse, depthMax = JSON_DEPTH_MAX }: Parsing = {},
): unknown {
  try {
    return exceededLength(text.length) ?? exceededStructure(text, depthMax) ?? parse(text);
  } catch (error) {
    // The regular expressions that find long numbers have a stack of their own.
    if (error instanceof RangeError) return new TooComplex('has a string with too many escapes');
    throw error;
  }
}

/** Like `parseBodyJson`, but undefined for text that is not JSON. */
export function readBodyJson(text: string, parsing?: Parsing): unknown {
  try {
    return parseBodyJson(text, parsing);
  } catch {
    return undefined;
  }
}

/** Undefined unless the text is a JSON object within the limits. For a caller that keeps any other text as it is. */
export function readBodyObject(text: string, parsing?: Parsing): Record<string, unknown> | undefined {
  const value = readBodyJson(text, parsing);
  return isObject(value) && !(value instanceof TooComplex) ? value : undefined;
}

/** Call it before bytes of any size become text. */
export function exceededLength(length: number): TooComplex | undefined {
  const { charsMax } = BODY_JSON_LIMITS;
  return length > charsMax ? overHeapShare(charsMax, 'characters') : undefined;
}

function exceededStructure(text: string, depthMax: number): TooComplex | undefined {
  const { valuesMax } = BODY_JSON_LIMITS;
  if (text.length <= Math.min(depthMax, valuesMax)) return undefined;
  let values = 0;
  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') at = closingQuote(text, at);
    else if (char === ']' || char === '}') depth--;
    else if (char === ',') values++;
    else if (char === '[' || char === '{') {
      if (++depth > depthMax) return new TooComplex(`is nested deeper than ${depthMax} levels`);
      if (text[at + 1] !== ']' && text[at + 1] !== '}') values++;
    }
    if (values > valuesMax) return overHeapShare(valuesMax, 'values');
  }
  return undefined;
}

function overHeapShare(limit: number, unit: string): TooComplex {
  return new TooComplex(`has more than ${limit} ${unit}, which is the limit for this broker's heap`);
}

/** The only dense value that is kept, until the running code ends. */
let lastDense: { readonly text: string; readonly parse: unknown; readonly value: unknown } | undefined;

/**
 * For a value that is needed after an `await`, when many messages are in progress. The result gives `value`, which is `parse(text)`.
 * A value that is many times larger than its text is not kept, but parsed again.
 */
export function holdParsed<T>(value: T, text: string, parse: (text: string) => T): () => T {
  if (!isDense(text)) return () => value;
  keepBriefly(value, text, parse);
  return parseOnDemand(text, parse);
}

function parseOnDemand<T>(text: string, parse: (text: string) => T): () => T {
  return () =>
    lastDense?.text === text && lastDense.parse === parse
      ? (lastDense.value as T)
      : keepBriefly(parse(text), text, parse);
}

function keepBriefly<T>(value: T, text: string, parse: unknown): T {
  if (lastDense === undefined) queueMicrotask(() => (lastDense = undefined));
  lastDense = { text, parse, value };
  return value;
}

function isDense(text: string): boolean {
  if (text.length <= DENSE.charsMin) return false;
  let left = text.length / DENSE.charsPerContainer;
  for (const bracket of '{[')
    for (let at = text.indexOf(bracket); at >= 0 && left >= 0; at = text.indexOf(bracket, at + 1)) left--;
  return left < 0;
}

/** .NET's writers add one, and RFC 8259 lets a parser ignore it. */
export function withoutByteOrderMark(text: string): string {
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}
