import { isUtf8 } from 'node:buffer';
import { fromBase64 } from '../../../base/base64.ts';
import { closingQuote, jsonLimitProblem } from '../../../base/json-limits.ts';
import { tryParseObject } from '../../../base/json.ts';
import { DECODING_LIMITS } from '../wire/limits.ts';
import { Refusal } from './refusal.ts';
import { decodeUriLeniently } from '../../../base/percent.ts';

/** A CloudEvent. Its attributes are text, as in the HTTP headers of the binary mode. */
export interface CloudEvent {
  readonly attributes: Map<string, string>;
  readonly data: Uint8Array;
}

type Headers = Readonly<Record<string, string | readonly string[] | undefined>>;

const ATTRIBUTES_MAX = 256;
const ATTRIBUTE_NAME = /^[a-z0-9]{1,128}$/;
const TIMESTAMP = /^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:\d\d)$/;
const TEXT_ATTRIBUTES = new Set([
  ...['specversion', 'id', 'source', 'type'],
  ...['subject', 'time', 'datacontenttype', 'dataschema'],
]);
const HEADER_PREFIX = 'ce-';
const QUOTED_STRING = /^"(?:[^"\\]|\\.)*"$/s;
const NO_DATA = new Uint8Array(0);

/** Reads an HTTP request in structured or binary mode. `id` and `time` may be missing. Throws `Refusal`. */
export function readEvent(headers: Headers, body: Buffer): CloudEvent {
  const type = mediaTypeOf(String(headers['content-type'] ?? ''));
  if (type === 'application/cloudevents+json') return checked(structuredEvent(body));
  if (type.startsWith('application/cloudevents')) {
    throw new Refusal(415, `${type} is not supported. Send one event as application/cloudevents+json`);
  }
  if (headers['ce-specversion'] !== undefined) return checked(binaryEvent(headers, body));
  throw new Refusal(
    415,
    'The request is not a CloudEvent. Use the content type application/cloudevents+json, or send the attributes as ce- headers',
  );
}

/** Whether data of this content type is JSON. An event without a content type has JSON data. */
export function isJsonType(contentType: string | undefined): boolean {
  return contentType === undefined || /[/+]json$/.test(mediaTypeOf(contentType));
}

function mediaTypeOf(contentType: string): string {
  return (contentType.split(';', 1)[0] ?? '').trim().toLowerCase();
}

function invalid(reason: string): Refusal {
  return new Refusal(400, `invalid CloudEvent: ${reason}`);
}

function binaryEvent(headers: Headers, data: Buffer): CloudEvent {
  const attributes = new Map<string, string>();
  for (const [name, value] of Object.entries(headers)) {
    if (name === 'content-type') attributes.set('datacontenttype', String(value));
    else if (name.startsWith(HEADER_PREFIX)) {
      attributes.set(name.slice(HEADER_PREFIX.length), headerText(String(value)));
    }
  }
  return { attributes, data };
}

/** Section 3.1.3.2 of the HTTP binding: a quoted string is unescaped first, and then percent-decoded once. */
function headerText(value: string): string {
  const unquoted = QUOTED_STRING.test(value) ? value.slice(1, -1).replace(/\\(.)/gs, '$1') : value;
  // The HTTP binding asks for percent-encoding, but several SDKs send values as they are.
  return decodeUriLeniently(unquoted);
}

function structuredEvent(body: Buffer): CloudEvent {
  if (!isUtf8(body)) throw invalid('the body is not UTF-8');
  const text = body.toString();
  const problem = jsonLimitProblem(text, DECODING_LIMITS.json);
  if (problem !== undefined) throw invalid(problem);
  const members = tryParseObject(text);
  if (members === undefined) throw invalid('the body is not a JSON object');
  const { data = null, data_base64: base64 = null, ...rest } = members;
  const sources = memberSources(text);
  const attributes = new Map<string, string>();
  for (const [name, value] of Object.entries(rest)) {
    if (value !== null) attributes.set(name, attributeText(name, value, sources));
  }
  if (base64 !== null) {
    // The JavaScript SDK writes binary data in both members.
    const bytes = typeof base64 === 'string' ? fromBase64(base64) : undefined;
    if (bytes === undefined) throw invalid('data_base64 is not base64');
    return { attributes, data: bytes };
  }
  if (data === null) return { attributes, data: NO_DATA };
  const isPlainText = typeof data === 'string' && !isJsonType(attributes.get('datacontenttype'));
  return { attributes, data: Buffer.from(isPlainText ? data : (sources.get('data') ?? '')) };
}

function attributeText(name: string, value: unknown, sources: ReadonlyMap<string, string>): string {
  if (typeof value === 'string') return value;
  if (TEXT_ATTRIBUTES.has(name)) throw invalid(`${name} must be a string`);
  if (typeof value === 'boolean' || Number.isSafeInteger(value)) return String(value);
  if (typeof value === 'number') return sources.get(name) ?? String(value);
  throw invalid(`the attribute ${quoted(name)} must be a string, a number or a boolean`);
}

/** The source text of each member of a valid JSON object. Parsing and writing it again would round long numbers. */
function memberSources(text: string): ReadonlyMap<string, string> {
  let [depth, valueAt] = [0, -1];
  let name = '';
  const sources = new Map<string, string>();
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') {
      const end = closingQuote(text, at);
      if (valueAt < 0) name = JSON.parse(text.slice(at, end + 1)) as string;
      at = end;
    } else if (depth === 1 && character === ':') valueAt = at + 1;
    else if (depth === 1 && (character === ',' || character === '}')) {
      sources.set(name, text.slice(valueAt, at).trim());
      valueAt = -1;
    } else if (character === '{' || character === '[') depth++;
    else if (character === '}' || character === ']') depth--;
  }
  return sources;
}

function checked(event: CloudEvent): CloudEvent {
  const { attributes } = event;
  if (attributes.size > ATTRIBUTES_MAX) throw invalid(`it has more than ${ATTRIBUTES_MAX} attributes`);
  for (const name of attributes.keys()) {
    if (name === 'data' || !ATTRIBUTE_NAME.test(name)) {
      throw invalid(
        `${quoted(name)} is not an attribute name, which has up to 128 lower-case letters and digits`,
      );
    }
  }
  if (attributes.get('specversion') !== '1.0') throw invalid('specversion must be "1.0"');
  for (const name of ['type', 'source']) {
    if ((attributes.get(name) ?? '') === '') throw invalid(`${name} is required`);
  }
  const time = attributes.get('time');
  if (time !== undefined && (!TIMESTAMP.test(time) || Number.isNaN(Date.parse(time)))) {
    throw invalid('time must be an RFC 3339 timestamp, such as 2026-01-31T12:00:00Z');
  }
  return event;
}

function quoted(name: string): string {
  return JSON.stringify(name.slice(0, 140));
}
