// Reads a body for a filter that wants a JSON object.
import { isUtf8 } from 'node:buffer';
import { exceededLength, readBodyJson, TooComplex } from '../../../base/body-json.ts';
import { JSON_DEPTH_MAX } from '../../../base/json-depth.ts';
import { pruneJson } from '../../../base/json-scan.ts';
import type { Steps } from '../../../base/slices.ts';

/** Of a larger body, only the members that the filter names become values. */
const PARSED_WHOLE_BYTES_MAX = 2 ** 20;
/** The beginning of a body, which shows what kind of data it is. */
const SAMPLE_BYTES = 4096;
// eslint-disable-next-line no-control-regex -- control characters are what tells binary data from text
const NOT_IN_TEXT = /[\x00-\x08\x0e-\x1a\x1c-\x1f]/;
/** How gzip, zlib, Zstandard, a JSON object and a schema's prefix begin in Base64. */
const WRAPPED_IN_BASE64 = /^(?:H4sI|eJ[w-z]|KLUv|ey[AJ]|ew[o0]|AAAA)[\w+/\r\n-]{5,}=*\s*$/;
/** An object, also behind a comment or a Markdown fence, which lenient parsers skip. */
const MEANT_AS_OBJECT = /^(?:\{|(?:\/[/*]|```)[^{]*\{)/;

/** The third result of a filter. It never deletes or rewrites a message. */
export interface CannotTell {
  /** Why not, as the end of a sentence. */
  readonly cannotTell: string;
}

interface FilteredBody {
  readonly json: object;
  /** What `json` was parsed from. */
  readonly text: string;
  /** It has bytes that are not UTF-8, such as Latin-1, so only its ASCII is reliable. */
  readonly hasOtherCharset: boolean;
}

const INVALID: CannotTell = {
  cannotTell: `the body begins like a JSON object, but is invalid, truncated or nested deeper than ${JSON_DEPTH_MAX} levels`,
};

/** Undefined for readable text that is no JSON object. Members whose names are not wanted may be missing. */
export function* readFilteredBody(
  body: Buffer,
  isWanted: (name: string) => boolean,
): Steps<FilteredBody | CannotTell | undefined> {
  // Trimming also removes a byte order mark.
  const start = body.toString('utf8', 0, SAMPLE_BYTES).trimStart();
  const isWhole = body.length <= SAMPLE_BYTES;
  if (!MEANT_AS_OBJECT.test(start) && (start !== '' || isWhole)) return whyOpaque(body);
  const kept = body.length > PARSED_WHOLE_BYTES_MAX ? yield* pruneJson(body, isWanted) : body;
  if (kept === undefined) return INVALID;
  const tooLong = exceededLength(kept.length);
  if (tooLong !== undefined) return overLimit(tooLong);
  const text = isWhole ? start : kept.toString().trimStart();
  const json = readBodyJson(text);
  if (json instanceof TooComplex) return overLimit(json);
  if (json === undefined) return INVALID;
  return text.startsWith('{') ? { json: json as object, text, hasOtherCharset: !isUtf8(body) } : undefined;
}

function overLimit({ reason }: TooComplex): CannotTell {
  return { cannotTell: `the body's JSON ${reason}` };
}

/** Undefined for plain text, in which no consumer would find an object. */
function whyOpaque(body: Buffer): CannotTell | undefined {
  const start = body.toString('latin1', 0, SAMPLE_BYTES);
  if (WRAPPED_IN_BASE64.test(start)) return { cannotTell: 'the body is in Base64' };
  if (isUtf8(body) && !NOT_IN_TEXT.test(start)) return undefined;
  return {
    cannotTell: start.startsWith('\0\0')
      ? "the body is binary. If it has a registry's schema, set the route's option `decode`"
      : 'the body is binary or compressed',
  };
}
