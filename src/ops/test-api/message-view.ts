import { isUtf8 } from 'node:buffer';
import { readBodyJson, TooComplex } from '../../base/body-json.ts';
import { parseExactJson } from '../../base/exact-json.ts';
import { jsonLimitProblem } from '../../base/json-limits.ts';
import { isTable, type Table } from '../../input/schemas/read.ts';
import type { DecodedBody } from '../messages/decode/decode-body.ts';
import type { KeptContent } from '../trace/store.ts';
import { TEST_API_LIMITS } from './requests.ts';

/** A message's content as a test reads it. */
export interface MessageView {
  /** As UTF-8. */
  readonly body: string;
  /** Only for a body that is not valid UTF-8. */
  readonly bodyBase64?: string | undefined;
  /** Present for a record without a value. Its `body` is empty. */
  readonly tombstone?: true;
  /** The body as JSON, or else the decoded body. Undefined when neither is JSON. */
  readonly json: unknown;
  readonly attributes: Readonly<Record<string, string>>;
  /** The SNS notification that the message came in. The other fields describe the message inside it. */
  readonly envelope?: Table | undefined;
  /** `body` without encodings such as gzip. Absent if it has none. */
  readonly decoded?: DecodedView | undefined;
  /** The key of a record, if it was written with a schema. `text` is its JSON, but a string without its quotes. */
  readonly decodedKey?:
    | { readonly encoding: string; readonly text: string; readonly json: unknown }
    | undefined;
}

interface DecodedView {
  readonly encodings: readonly string[];
  readonly body: string;
  readonly json: unknown;
  readonly notes: readonly string[];
}

/** Stands for JSON that would hold the event loop too long. */
export const TOO_COMPLEX = Symbol('too complex');

const JSON_LIMITS = {
  valuesMax: TEST_API_LIMITS.jsonValuesMax,
  containersMax: TEST_API_LIMITS.jsonValuesMax,
};
/** A text up to this length is cheap to parse, whatever it holds. */
const EXACT_LENGTH_MAX = 128 * 1024;
/** A body without this text need not be decoded to rule out that it is a notification. */
const NOTIFICATION_MARK = Buffer.from('"Notification"');

/** One way to read a message. The body is decoded and parsed only when it is asked for. */
export class Reading {
  readonly attributes: Readonly<Record<string, string>>;
  readonly envelope: Table | undefined;
  #body: Buffer | string;
  readonly #parse: (text: string) => unknown;
  #parsed: { readonly json: unknown } | undefined;

  constructor(
    body: Buffer | string,
    attributes: Reading['attributes'],
    parse: (text: string) => unknown,
    envelope?: Table,
  ) {
    this.#parse = parse;
    this.#body = body;
    this.attributes = attributes;
    this.envelope = envelope;
  }

  get body(): string {
    return (this.#body = this.#body.toString());
  }

  /** Undefined when the body is not JSON. It may be `TOO_COMPLEX`. */
  get json(): unknown {
    return (this.#parsed ??= { json: this.#parse(this.body) }).json;
  }
}

/** The ways to read a message: first the message inside an SNS notification, if it is one, then the message as it is stored. */
export function readingsOf(content: KeptContent, parse = roundedJsonOf): readonly [Reading, ...Reading[]] {
  const { body: bytes } = content;
  const attributes = Object.fromEntries(content.attributes);
  const stored = new Reading(bytes, attributes, parse);
  if (!bytes.includes(NOTIFICATION_MARK)) return [stored];
  const { json } = stored;
  if (!isTable(json) || json['Type'] !== 'Notification' || typeof json['TopicArn'] !== 'string')
    return [stored];
  const { Message: message, MessageAttributes: published } = json;
  if (typeof message !== 'string') return [stored];
  const values = Object.entries(isTable(published) ? published : {}).flatMap(([name, attribute]) =>
    isTable(attribute) && typeof attribute['Value'] === 'string' ? [[name, attribute['Value']] as const] : [],
  );
  return [new Reading(message, { ...attributes, ...Object.fromEntries(values) }, parse, json), stored];
}

/** A reading of a decoded layer. */
export interface DecodedReading {
  readonly reading: Reading;
  /** Where `text` is looked for. A guess adds field numbers that the sender never wrote, so for one it is the layer around it. */
  readonly searched: Reading;
  /** The body is only the beginning. */
  readonly isCut: boolean;
  /** Of the innermost layer: the encoding that was removed last. */
  readonly encoding?: string | undefined;
}

/** The readings of the layers inside `outer`, which is the first of `readingsOf`, from the inside out. */
export function decodedReadingsOf(
  { layers, isCut, isGuess }: DecodedBody,
  outer: Reading,
  parse = roundedJsonOf,
): readonly DecodedReading[] {
  const readings = layers
    .slice(outer.envelope === undefined ? 0 : 1)
    .map(({ body, attributes }) => new Reading(body, Object.fromEntries(attributes), parse))
    .reverse();
  return readings.map((reading, depth) => ({
    reading,
    searched: depth === 0 && isGuess ? (readings[1] ?? outer) : reading,
    isCut: depth === 0 && isCut && !isGuess,
    encoding: depth === 0 ? layers.at(-1)?.encoding : undefined,
  }));
}

/** The innermost layer in its format's standard JSON, if that is another form. */
export function standardReadingsOf(
  { layers, attributes }: DecodedBody,
  parse = roundedJsonOf,
): readonly DecodedReading[] {
  const step = layers.at(-1)?.standard?.();
  if (step === undefined || 'problem' in step) return [];
  const reading = new Reading(step.body, Object.fromEntries(attributes), parse);
  return [{ reading, searched: reading, isCut: step.cutReason !== undefined, encoding: step.encoding }];
}

/** A message in full. The view shares no memory with `content`. */
export function viewOf(content: KeptContent, decoded: DecodedBody): MessageView {
  const [outer] = readingsOf(content, wholeJsonOf);
  const { attributes, envelope } = outer;
  const { decodedKey: key } = decoded;
  const [inner] = decodedReadingsOf(decoded, outer, wholeJsonOf);
  const encodings = decoded.layers.map(({ encoding }) => encoding);
  const { body, json } = textsOf(outer);
  const innerTexts = inner && textsOf(inner.reading);
  return {
    body,
    json: json === undefined && !decoded.isGuess ? innerTexts?.json : json,
    ...(isTombstone(content) && { tombstone: true }),
    bodyBase64: envelope !== undefined || isUtf8(content.body) ? undefined : content.body.toString('base64'),
    attributes,
    envelope,
    ...(innerTexts && { decoded: { encodings, ...innerTexts, notes: decoded.notes } }),
    ...(key && { decodedKey: { ...key, json: parsed(key.json.toString(), parseExactJson) } }),
  };
}

export function isTombstone({ properties }: KeptContent): boolean {
  return properties['tombstone'] === 'true';
}

function textsOf({ body, json }: Reading): Pick<MessageView, 'body' | 'json'> {
  return { body, json: json === TOO_COMPLEX ? undefined : json };
}

/** For comparing. Keeping large integers exact is several times slower, so a long text has them rounded. */
function roundedJsonOf(text: string): unknown {
  return boundedJsonOf(text, text.length > EXACT_LENGTH_MAX ? JSON.parse : parseExactJson);
}

export function boundedJsonOf(text: string, parse: (text: string) => unknown = parseExactJson): unknown {
  const isLong = text.length > EXACT_LENGTH_MAX;
  return parsed(text, parse, () => isLong && jsonLimitProblem(text, JSON_LIMITS) !== undefined);
}

function wholeJsonOf(text: string): unknown {
  return parsed(text, parseExactJson);
}

function parsed(text: string, parse: (text: string) => unknown, isTooComplex?: () => boolean): unknown {
  const first = text.trimStart().charAt(0);
  // An exception costs more than parsing a small body.
  if (!/[[{"\dtfn-]/.test(first)) return undefined;
  if ('[{'.includes(first) && isTooComplex?.() === true) return TOO_COMPLEX;
  // Trimming also removes the byte order mark that .NET's writers add.
  const json = readBodyJson(text.trimStart(), { parse });
  return json instanceof TooComplex ? TOO_COMPLEX : json;
}
