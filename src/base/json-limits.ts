/** Bounds on the structure of a JSON request, which decides what parsing it costs. */
export interface JsonLimits {
  /** Array items and object members, at all levels together. */
  readonly valuesMax: number;
  /** Arrays and objects. */
  readonly containersMax: number;
  /** Items of one array, or members of one object. Absent: only `valuesMax` applies. */
  readonly itemsMax?: number;
}

/** Arrays and objects inside each other. */
export const JSON_DEPTH_MAX = 100;
/** Shorter text cannot hold enough of anything to be costly, so it is not scanned. */
const UNSCANNED_CHARS_MAX = 2048;

/** For each open array or object, its commas so far. */
const commasByDepth = new Int32Array(JSON_DEPTH_MAX + 1);

/** A quote behind an even number of backslashes. */
const UNESCAPED_QUOTE = /[^\\](?:\\\\)*"/g;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/**
 * Scans JSON text before it is parsed, without allocating. Returns a sentence for the client that names the exceeded limit, or
 * undefined. Whether the text is well formed is left to the parser.
 */
export function jsonLimitProblem(text: string, limits: JsonLimits): string | undefined {
  if (text.length <= UNSCANNED_CHARS_MAX) return undefined;
  const { valuesMax, containersMax, itemsMax = valuesMax } = limits;
  // The common request: too short for its items to matter, and with too few brackets to be deep.
  if (text.length <= 2 * itemsMax && hasFewBrackets(text, Math.min(containersMax, JSON_DEPTH_MAX)))
    return undefined;
  let commas = 0;
  let strings = 0;
  let containers = 0;
  let depth = 0;
  commasByDepth[0] = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      // A member has two strings.
      if (++strings > 2 * valuesMax) return tooMany(valuesMax, 'values');
      at = closingQuote(text, at);
    } else if (code === COMMA) {
      if (++commas >= valuesMax) return tooMany(valuesMax, 'values');
      const items = (commasByDepth[depth] as number) + 1;
      if (items >= itemsMax) return tooMany(itemsMax, 'items in one array or object');
      commasByDepth[depth] = items;
    } else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
      if (++depth > JSON_DEPTH_MAX)
        return `The JSON in the request is nested too deeply: the limit is ${JSON_DEPTH_MAX} levels.`;
      if (++containers > containersMax) return tooMany(containersMax, 'objects and arrays');
      commasByDepth[depth] = 0;
    } else if ((code === CLOSE_ARRAY || code === CLOSE_OBJECT) && depth > 0) depth--;
  }
  return undefined;
}

/** Counts opening brackets, those in strings too, which is much faster than finding the strings. */
function hasFewBrackets(text: string, bracketsMax: number): boolean {
  let left = bracketsMax;
  for (let at = text.indexOf('{'); at >= 0 && left >= 0; at = text.indexOf('{', at + 1)) left--;
  for (let at = text.indexOf('['); at >= 0 && left >= 0; at = text.indexOf('[', at + 1)) left--;
  return left >= 0;
}

/** The index of the quote that ends the string opened at `opening`, or the length of the text. */
export function closingQuote(text: string, opening: number): number {
  const at = text.indexOf('"', opening + 1);
  if (at < 0) return text.length;
  if (text.charCodeAt(at - 1) !== BACKSLASH) return at;
  // JSON inside JSON has an escaped quote every few characters, and one search is much faster than one for each.
  UNESCAPED_QUOTE.lastIndex = opening;
  return UNESCAPED_QUOTE.test(text) ? UNESCAPED_QUOTE.lastIndex - 1 : text.length;
}

function tooMany(limit: number, what: string): string {
  return `The JSON in the request has more than ${limit} ${what}. Send less in one request.`;
}
