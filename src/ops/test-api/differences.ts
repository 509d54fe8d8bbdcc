import { stringifyExactJson } from '../../base/exact-json.ts';
import { textFinder, type TextFinder } from '../../base/text-search.ts';
import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import { isTable } from '../../input/schemas/read.ts';
import { decodeBody, type DecodedBody } from '../messages/decode/decode-body.ts';
import { keyValue, namesKey } from '../messages/decode/key-values.ts';
import type { WaitingSteps } from '../messages/decode/waiting-steps.ts';
import type { KeptContent } from '../trace/store.ts';
import {
  boundedJsonOf,
  decodedReadingsOf,
  isTombstone,
  readingsOf,
  standardReadingsOf,
  TOO_COMPLEX,
  type DecodedReading,
  type Reading,
} from './message-view.ts';
import { TEST_API_LIMITS, type MessageQuery } from './requests.ts';
import type { ChannelAddress } from '../../connectors/kit/resources/addresses.ts';
import { attributeValues, isUntracedProperty } from '../trace/attribute-values.ts';
import { matchesAttribute } from './attribute-match.ts';
import { matchesRoutedKey, mayMatchDecodedKey } from './key-conditions.ts';
import { opaqueTo } from './opaque-bodies.ts';
import { mayMatchInOtherForm } from './other-forms.ts';
import { mayHoldStructure, mayHoldText } from './text-formats.ts';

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
const OPAQUE: Difference = () =>
  'its body is in a format that the broker cannot decode. Match on `attributes`, or on `text` if the format keeps strings as they are';
const UNPLACED: Difference = () =>
  'the trace does not say which part of the channel it is in. Name the whole channel';
const BINARY: Difference = () =>
  'an attribute or the key is binary, and cannot be compared with text. Give its bytes in Base64';
const UNDECODED_KEY: Difference = () => 'its key cannot be decoded';
const ROUTED_KEY: Difference = () =>
  'its key may have become its message group, routing key or an attribute. Match on that, or at the source of the route';
const OTHER_FORM: Difference = () =>
  'it may have the wanted values in another form or spelling. Write the condition as the message is decoded';
const RAW_KEY: Difference = () => 'its key names an unknown schema, and its raw bytes lack the wanted key';
const ATTRIBUTE_DOUBTS = [UNDECODED_KEY, BINARY, ROUTED_KEY, OTHER_FORM];
/** These come last, because any certain difference decides. */
const DEFERRED = [...ATTRIBUTE_DOUBTS, RAW_KEY];
/** The differences that leave open whether a message matches. */
const DOUBTS = [UNDECODED, UNPARSED, OPAQUE, UNPLACED, ...ATTRIBUTE_DOUBTS];
/** Only an exact reading can tell whether this is a difference. */
const ROUNDED: Difference = () => 'a large integer is not written with all its digits';

/** What is known of a message besides the reading that is compared. */
interface Known {
  readonly messageId: string;
  /** Undefined while only the stored message is compared. */
  readonly decoded?: DecodedBody;
  readonly opaque: ReturnType<typeof opaqueTo>;
}

/** Whether a search looks for JSON inside strings, and whether it has met any. */
interface JsonStrings {
  mayParse: boolean;
  wereParsed?: true;
}

/** The conditions of a query on body, text and attributes. */
export class ContentConditions {
  readonly isEmpty: boolean;
  readonly strings: JsonStrings = { mayParse: true };
  /** A name in `attributes` for which a compared message has a property that the trace lacks. */
  untracedProperty: string | undefined;
  /** Why a key was compared only with the raw bytes of a message. */
  missingSchema: string | undefined;
  readonly #part: ChannelAddress['part'];
  readonly #query: MessageQuery;
  readonly #findText: TextFinder | undefined;
  readonly #decoders: () => readonly BodyDecoder[];

  constructor(query: MessageQuery, decoders: () => readonly BodyDecoder[], part: ChannelAddress['part']) {
    this.#part = part;
    this.#decoders = decoders;
    const { body, text, attributes = {} } = query;
    this.isEmpty =
      part === undefined && body === undefined && text === undefined && Object.keys(attributes).length === 0;
    this.#query = query;
    this.#findText = text === undefined ? undefined : textFinder(text);
  }

  *verdictOn(content: KeptContent | undefined, messageId: string): WaitingSteps<Verdict> {
    if (this.isEmpty) return true;
    if (content === undefined) return { unknown: NOT_KEPT };
    const { all, decoded } = yield* this.#compare(content, messageId, 1);
    const firsts = all.map(([first]) => first);
    if (firsts.includes(undefined)) return true;
    if (firsts.includes(RAW_KEY)) this.missingSchema ??= decoded?.keyProblem?.problem;
    const doubt = DOUBTS.find((one) => firsts.includes(one));
    return doubt !== undefined && { unknown: inWords(doubt, decoded) };
  }

  /** Where a message differs, in words. Empty when it matches. */
  *differencesOf(content: KeptContent | undefined, messageId: string): WaitingSteps<readonly string[]> {
    if (this.isEmpty) return [];
    if (content === undefined) return [NOT_KEPT];
    const { all, decoded } = yield* this.#compare(content, messageId, DIFFERENCES_MAX);
    return all.some((differences) => differences.length === 0)
      ? []
      : (all[0] ?? []).map((difference) => inWords(difference, decoded));
  }

  /** The first `max` differences of each reading, beginning with the one that people would read. */
  *#compare(
    content: KeptContent,
    messageId: string,
    max: number,
  ): WaitingSteps<{ readonly all: readonly (readonly Difference[])[]; readonly decoded?: DecodedBody }> {
    const firstOf = (one: DecodedReading, known: Known): Difference[] => {
      const differences: Difference[] = [];
      for (const difference of this.#differences(one, content, known))
        if (differences.push(difference) === max) break;
      return differences;
    };
    const asStored = (reading: Reading): DecodedReading => ({ reading, searched: reading, isCut: false });
    const readings = readingsOf(content);
    const plain = { messageId, opaque: { body: false, text: false } };
    if (readings.some((one) => firstOf(asStored(one), plain).length === 0)) return { all: [[]] };
    const decoded = yield* decodeBody(content, this.#decoders());
    const known = { messageId, decoded, opaque: opaqueTo(this.#query, decoded) };
    const compare = (stored: typeof readings, parse?: typeof boundedJsonOf): (readonly Difference[])[] => {
      const standard = standardReadingsOf(decoded, parse);
      // The standard form shows what an Any holds, so it alone says whether a condition may match in another spelling.
      const layers = decodedReadingsOf(decoded, stored[0], parse).map((one) =>
        standard[0]?.encoding === 'protobuf' ? { ...one, encoding: undefined } : one,
      );
      return [...layers, ...standard, ...stored.map(asStored)].map((one) => firstOf(one, known));
    };
    const rounded = compare(readings);
    const isRounded = rounded.flat().includes(ROUNDED);
    return { decoded, all: isRounded ? compare(readingsOf(content, boundedJsonOf), boundedJsonOf) : rounded };
  }

  /** The cheapest conditions come first, so that most bodies are never parsed. */
  *#differences(
    { reading, searched, isCut, encoding }: DecodedReading,
    content: KeptContent,
    known: Known,
  ): Generator<Difference> {
    const { messageId, opaque } = known;
    const { body, text } = this.#query;
    const part = this.#part;
    const place = part && content.properties[part.property];
    const further = part?.attribute === undefined ? [] : attributeValues(part.attribute, content, messageId);
    if (part !== undefined && place !== undefined && ![place, ...further].some(part.matches))
      yield () => `its ${part.property} is ${shown(place)}`;
    const ofAttributes = [...this.#attributeDifferences(reading, content, known)];
    const certain = ofAttributes.filter((difference) => !DEFERRED.includes(difference));
    yield* certain;
    if (this.#findText?.(searched.body) === -1 && this.#findText(unescaped(searched.body)) === -1) {
      if (isCut || opaque.text) yield isCut ? UNDECODED : OPAQUE;
      else
        yield mayHoldText(searched.body, text ?? '')
          ? OTHER_FORM
          : () => `the body does not contain ${shown(text)}`;
    }
    if (body !== undefined && isCut) yield UNDECODED;
    else if (body !== undefined)
      for (const difference of bodyDifferences(body, reading, content, this.strings)) {
        if (encoding !== undefined && mayMatchInOtherForm(body, reading.json, encoding)) {
          yield* [OTHER_FORM, difference];
          break;
        }
        yield opaque.body ? OPAQUE : difference;
        if (opaque.body) break;
      }
    if (part !== undefined && place === undefined) yield UNPLACED;
    yield* DEFERRED.filter((doubt) => ofAttributes.includes(doubt));
  }

  *#attributeDifferences(
    { attributes, envelope }: Reading,
    content: KeptContent,
    { messageId, decoded }: Known,
  ): Generator<Difference> {
    if (this.#query.attributes === undefined) return;
    const subject = envelope?.['Subject'];
    const message = {
      attributes: new Map(Object.entries(attributes)),
      properties: typeof subject === 'string' ? { ...content.properties, subject } : content.properties,
      details: content.details,
    };
    for (const [name, wanted] of Object.entries(this.#query.attributes)) {
      const values = attributeValues(name, message, messageId);
      const matches = matchesAttribute(wanted, values);
      if (matches === true) continue;
      const key = namesKey(name) ? decoded?.decodedKey : undefined;
      const ofKey = keyValue(name, key);
      if (ofKey !== undefined && matchesAttribute(wanted, [ofKey]) === true) continue;
      const mayBeRouted = namesKey(name) && decoded !== undefined && key === undefined && values.length === 0;
      const matchesRouted = mayBeRouted && matchesRoutedKey(name, wanted, content);
      if (matchesRouted === true) continue;
      if (key !== undefined && mayMatchDecodedKey(name, wanted, key)) yield OTHER_FORM;
      else if (ofKey !== undefined)
        yield () => `attributes.${name} is ${shown(ofKey)}, not ${shown(String(wanted))}`;
      else if (namesKey(name) && mayBeInKey(name, wanted, decoded)) yield UNDECODED_KEY;
      else if (matchesRouted === undefined) yield ROUTED_KEY;
      else if (matches === undefined) yield BINARY;
      else if (name === 'key' && decoded?.keyProblem !== undefined) yield RAW_KEY;
      else if (values.length > 0)
        yield () => `attributes.${name} is ${shown(values[0])}, not ${shown(String(wanted))}`;
      else if (isUntracedProperty(name, content)) {
        this.untracedProperty = name;
        yield () => `attributes.${name} is missing, and the trace does not have the property of that name`;
      } else yield () => `attributes.${name} is missing`;
    }
  }
}

/** Adds the decoder's reason to a difference that is due to a schema. */
function inWords(difference: Difference, decoded: DecodedBody | undefined): string {
  const [part, cause] =
    difference === OPAQUE ? ['body', decoded?.schemaProblem] : ['key', decoded?.keyProblem];
  if (cause === undefined || (difference !== OPAQUE && difference !== UNDECODED_KEY)) return difference();
  return `its ${part} is in a format that the broker cannot decode. ${cause.problem.replace(/\.$/, '')}`;
}

/** Whether a key that was not decoded may have the wanted value. A string would be in its bytes, where `matchesAttribute` looks. */
function mayBeInKey(name: string, wanted: unknown, decoded: DecodedBody | undefined): boolean {
  const problem = decoded?.keyProblem;
  if (problem === undefined) return false;
  return (
    problem.schemaFailure !== 'missing' ||
    name !== 'key' ||
    typeof wanted !== 'string' ||
    /^[-\d.]+$|^\{/.test(wanted)
  );
}

/** Resolves the escapes that JSON writers use for ordinary characters. Empty if the text has none. */
function unescaped(text: string): string {
  if (!text.includes('\\')) return '';
  // A replacement holds all of its matches at once, so a text with millions of escapes is done in pieces.
  return text.replaceAll(/(?:[^\\]+|\\u[\da-fA-F]{4}|\\[^]){1,4096}/g, unescapePiece);
}

function unescapePiece(text: string): string {
  return text.replaceAll(/\\(?:u([\da-fA-F]{4})|["/\\])/g, (escape, hex: string | undefined) =>
    hex === undefined ? escape.charAt(1) : String.fromCharCode(parseInt(hex, 16)),
  );
}

function* bodyDifferences(
  wanted: unknown,
  reading: Reading,
  content: KeptContent,
  strings: JsonStrings,
): Generator<Difference> {
  if (isTombstone(content)) {
    if (wanted !== null) yield () => 'it is a tombstone, which `body: null` matches';
    return;
  }
  if (wanted === reading.body) return;
  const { json } = reading;
  // Celery's body is a list of the arguments, the keyword arguments and the options.
  if (isTable(wanted) && Array.isArray(json) && 'task' in reading.attributes && isPartOf(wanted, json[1]))
    yield OTHER_FORM;
  if (json !== undefined && json !== TOO_COMPLEX) yield* partialDifferences(wanted, json, 'body', strings);
  else if (typeof wanted === 'string') yield () => `the body is not ${shown(wanted)}`;
  else if (json === TOO_COMPLEX) yield UNPARSED;
  else
    yield isStructure(wanted) && mayHoldStructure(reading.body, wanted)
      ? OPAQUE
      : () => 'the body is not JSON';
}

/** An object may have more fields than the wanted one. A list must have the same length. */
function* partialDifferences(
  wanted: unknown,
  found: unknown,
  path: string,
  strings: JsonStrings,
): Generator<Difference> {
  if (isTable(wanted) && isTable(found)) {
    for (const name of Object.keys(wanted))
      if (Object.hasOwn(found, name))
        yield* partialDifferences(wanted[name], found[name], `${path}.${name}`, strings);
      else yield () => `${path}.${name} is missing`;
  } else if (Array.isArray(wanted) && Array.isArray(found) && wanted.length === found.length) {
    for (const [index, value] of wanted.entries())
      yield* partialDifferences(value, found[index], `${path}[${index}]`, strings);
  } else if (typeof wanted === 'bigint' && Number(wanted) === found) yield ROUNDED;
  else if (wanted !== found) yield* valueDifferences(wanted, found, path, strings);
}

/** Either value may be JSON in a string. A wanted string must be equal, so the same data in another spelling leaves a doubt. */
function* valueDifferences(
  wanted: unknown,
  found: unknown,
  path: string,
  strings: JsonStrings,
): Generator<Difference> {
  if (strings.mayParse && isStructure(wanted) && typeof found === 'string') {
    const inner = boundedJsonOf(found);
    if (isStructure(inner) || typeof inner === 'string') {
      strings.wereParsed = true;
      yield* partialDifferences(wanted, inner, path, strings);
      return;
    }
    if (inner === TOO_COMPLEX) yield UNPARSED;
    else if (mayHoldStructure(found, wanted)) yield OTHER_FORM;
  } else if (typeof wanted === 'string' && /^\s*[[{]/.test(wanted)) {
    const meant = boundedJsonOf(wanted);
    if (isStructure(meant) && isPartOf(meant, found)) yield OTHER_FORM;
  }
  yield () => `${path} is ${shown(found)}, not ${shown(wanted)}`;
}

function isPartOf(wanted: unknown, found: unknown): boolean {
  return partialDifferences(wanted, found, '', { mayParse: true }).next().done === true;
}

function isStructure(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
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
