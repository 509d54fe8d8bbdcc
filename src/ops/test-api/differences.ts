import { stringifyExactJson } from '../../base/exact-json.js';
import { textFinder, type TextFinder } from '../../base/text-search.js';
import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.js';
import { isTable } from '../../input/schemas/read.js';
import { decodeBody } from '../messages/decode/decode-body.js';
import type { KeptContent } from '../trace/store.js';
import {
  boundedJsonOf,
  decodedReadingsOf,
  readingsOf,
  TOO_COMPLEX,
  type DecodedReading,
} from './message-view.js';
import { TEST_API_LIMITS, type MessageQuery } from './requests.js';

/** Longer values are cut in an error. */
export const SHOWN_LENGTH_MAX = 200;
/** Differences that are listed for one message. */
const DIFFERENCES_MAX = 20;

const NOT_KEPT =
  'the trace store does not have its content, because it was forgotten or is larger than an eighth of TRACE_MEMORY_MAX_BYTES';
const NOT_PARSED = `its JSON has more than ${TEST_API_LIMITS.jsonValuesMax} values or is nested too deeply to be compared with \`body\`; use \`text\``;
const NOT_DECODED = 'only the beginning of its body could be decoded';

/** Whether a message matches, or why that cannot be known. */
export type Verdict = boolean | { readonly unknown: string };

/** A difference in words. Most are only counted, so the words are made on demand. */
type Difference = () => string;

const UNPARSED: Difference = () => NOT_PARSED;
const UNDECODED: Difference = () => NOT_DECODED;
/** Only an exact reading can tell whether this is a difference. */
const ROUNDED: Difference = () => 'a large integer is not written with all its digits';

/** The conditions of a query on body, text and attributes. */
export class ContentConditions {
  readonly isEmpty: boolean;
  readonly #query: MessageQuery;
  readonly #findText: TextFinder | undefined;
  readonly #decoders: () => readonly BodyDecoder[];

  constructor(query: MessageQuery, decoders: () => readonly BodyDecoder[]) {
    this.#decoders = decoders;
    const { body, text, attributes = {} } = query;
    this.isEmpty = body === undefined && text === undefined && Object.keys(attributes).length === 0;
    this.#query = query;
    this.#findText = text === undefined ? undefined : textFinder(text);
  }

  verdictOn(content: KeptContent | undefined): Verdict {
    if (this.isEmpty) return true;
    if (content === undefined) return { unknown: NOT_KEPT };
    const firsts = this.#compare(content, 1).map(([first]) => first);
    if (firsts.includes(undefined)) return true;
    if (firsts.includes(UNDECODED)) return { unknown: NOT_DECODED };
    return firsts.includes(UNPARSED) && { unknown: NOT_PARSED };
  }

  /** Where a message differs, in words. Empty when it matches. */
  differencesOf(content: KeptContent | undefined): readonly string[] {
    if (this.isEmpty) return [];
    if (content === undefined) return [NOT_KEPT];
    const all = this.#compare(content, DIFFERENCES_MAX);
    return all.some((differences) => differences.length === 0)
      ? []
      : (all[0] ?? []).map((inWords) => inWords());
  }

  /** The first `max` differences of each reading, beginning with the one that people would read. */
  #compare(content: KeptContent, max: number): readonly (readonly Difference[])[] {
    const firstOf = (one: DecodedReading): Difference[] => {
      const differences: Difference[] = [];
      for (const difference of this.#differences(one, content))
        if (differences.push(difference) === max) break;
      return differences;
    };
    const compare = (parse?: typeof boundedJsonOf): readonly (readonly Difference[])[] => {
      const readings = readingsOf(content, parse);
      const raw = readings.map((reading) => firstOf({ reading, searched: reading, isCut: false }));
      if (raw.some((differences) => differences.length === 0)) return raw;
      return [
        ...decodedReadingsOf(decodeBody(content, this.#decoders()), readings[0], parse).map(firstOf),
        ...raw,
      ];
    };
    const rounded = compare();
    return rounded.flat().includes(ROUNDED) ? compare(boundedJsonOf) : rounded;
  }

  /** The cheapest conditions come first, so that most bodies are never parsed. */
  *#differences(
    { reading, searched, isCut }: DecodedReading,
    { properties }: KeptContent,
  ): Generator<Difference> {
    const { body, text, attributes } = this.#query;
    // A name that no attribute has stands for the property of that name.
    if (attributes !== undefined)
      yield* partialDifferences(attributes, { ...properties, ...reading.attributes }, 'attributes');
    if (this.#findText?.(searched.body) === -1)
      yield isCut ? UNDECODED : () => `the body does not contain ${shown(text)}`;
    if (body !== undefined && isCut) yield UNDECODED;
    if (body === undefined || body === reading.body || isCut) return;
    const { json } = reading;
    if (json !== undefined && json !== TOO_COMPLEX) yield* partialDifferences(body, json, 'body');
    else if (typeof body === 'string') yield () => `the body is not ${shown(body)}`;
    else yield json === undefined ? () => 'the body is not JSON' : UNPARSED;
  }
}

/** An object may have more fields than the wanted one. A list must have the same length. */
function* partialDifferences(wanted: unknown, found: unknown, path: string): Generator<Difference> {
  if (isTable(wanted) && isTable(found)) {
    for (const name of Object.keys(wanted))
      if (Object.hasOwn(found, name)) yield* partialDifferences(wanted[name], found[name], `${path}.${name}`);
      else yield () => `${path}.${name} is missing`;
  } else if (Array.isArray(wanted) && Array.isArray(found) && wanted.length === found.length) {
    for (const [index, value] of wanted.entries())
      yield* partialDifferences(value, found[index], `${path}[${index}]`);
  } else if (typeof wanted === 'bigint' && Number(wanted) === found) yield ROUNDED;
  else if (wanted !== found) yield () => `${path} is ${shown(found)}, not ${shown(wanted)}`;
}

export function shown(value: unknown): string {
  return shortened(stringifyExactJson(beginningOf(value, { left: SHOWN_LENGTH_MAX })));
}

/** As much of a value as an error can show, given that each of its parts takes at least one character. */
function beginningOf(value: unknown, parts: { left: number }): unknown {
  if (typeof value === 'string') return value.slice(0, SHOWN_LENGTH_MAX);
  if (!isTable(value) && !Array.isArray(value)) return value;
  const entries: [string, unknown][] = [];
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    if (parts.left-- <= 0) break;
    entries.push([String(key), beginningOf((value as Record<string, unknown>)[key], parts)]);
  }
  return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

export function shortened(text: string): string {
  // A slice would keep the whole body alive, so the text is copied.
  return text.length > SHOWN_LENGTH_MAX
    ? `${Buffer.from(text.slice(0, SHOWN_LENGTH_MAX)).toString()}…`
    : text;
}
