import { isUtf8 } from 'node:buffer';
import {
  fromJson,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  type Message,
} from '@bufbuild/protobuf';
import { jsonLimitProblem, type JsonLimits } from '../../../base/json-limits.ts';
import { isObject } from '../../../base/json.ts';
import type { Steps } from '../../../base/slices.ts';
import { invalidArgument } from '../errors.ts';
import { checkMessageJson, fieldNamed } from './json-check.ts';
import { badJson, type FieldViolation } from './json-problem.ts';

/** What an HTTP request says, apart from its method. */
export interface RestRequest {
  /** The path variable: which field, and its value. */
  readonly field: readonly string[];
  readonly value: string;
  /** The query, as it stood in the URL. */
  readonly query: string;
  /** Field that the body is, `*` for the whole message, undefined for none. */
  readonly bodyField: string | undefined;
  readonly body: Uint8Array;
}

/** A publish request has up to 1,000 messages with 100 attributes each. The longest list of any other is that of ack ids. */
const PUBLISH_JSON_LIMITS: JsonLimits = { valuesMax: 110_000, containersMax: 10_000, itemsMax: 5_000 };
const JSON_LIMITS: JsonLimits = { valuesMax: 50_000, containersMax: 10_000 };
/** A longer body must be strict JSON. The lenient forms are written by hand. */
const LENIENT_CHARS_MAX = 256 * 1024;
const PUBLISH_REQUEST = 'google.pubsub.v1.PublishRequest';

/** A string in double or single quotes, a word with the colon after it, or a trailing comma. Each matches in linear time. */
const TOKEN =
  /"[^"\\]*(?:\\[^][^"\\]*)*"?|'([^'\\]*(?:\\[^][^'\\]*)*)('?)|([A-Za-z_]\w*)(\s*:)?|,(?=\s*[\]}])/g;

/**
 * System parameters that every Google API accepts. They are ignored, as is any parameter that
 * begins with `$`.
 */
const SYSTEM_PARAMETERS: ReadonlySet<string> = new Set([
  'access_token',
  'alt',
  'callback',
  'fields',
  'key',
  'oauth_token',
  'pp',
  'prettyPrint',
  'quotaUser',
  'trace',
  'uploadType',
  'upload_protocol',
  'userIp',
  'userProject',
]);

/** The message that a request stands for; throws INVALID_ARGUMENT as Google's front end does. */
export function* readRestRequest(message: DescMessage, request: RestRequest): Steps<Message> {
  const violations: FieldViolation[] = [];
  const json = bodyOf(message, request);
  for (const [name, value] of new URLSearchParams(request.query)) {
    if (!name.startsWith('$') && !SYSTEM_PARAMETERS.has(name))
      bindQuery({ message, json, name, value, violations });
  }
  yield;
  const checked = checkMessageJson(message, json, violations);
  if (violations.length > 0) throw badJson(violations);
  bindPath(checked, message, request);
  yield;
  try {
    return fromJson(message, checked);
  } catch (error) {
    const description = `Invalid JSON payload received. ${error instanceof Error ? error.message : String(error)}.`;
    throw badJson([{ field: '', description }]);
  }
}

function bodyOf(message: DescMessage, { body, bodyField }: RestRequest): Record<string, JsonValue> {
  // A body is ignored if the route takes none.
  if (bodyField === undefined || isBlank(body)) return {};
  const json = parse(body, message.typeName === PUBLISH_REQUEST ? PUBLISH_JSON_LIMITS : JSON_LIMITS);
  if (bodyField !== '*') return { [bodyField]: json };
  if (!isObject(json)) {
    const description = `Invalid JSON payload received. The root of ${message.typeName} must be an object.`;
    throw badJson([{ field: '', description }]);
  }
  return { ...json };
}

function isBlank(body: Uint8Array): boolean {
  for (let at = 0; at < body.length; at++) {
    const byte = body[at] as number;
    if (byte !== 0x20 && (byte < 0x09 || byte > 0x0d)) return false;
  }
  return true;
}

function parse(body: Uint8Array, limits: JsonLimits): JsonValue {
  if (!isUtf8(body)) {
    throw badJson([{ field: '', description: 'Invalid JSON payload received. It is not UTF-8.' }]);
  }
  const text = Buffer.from(body.buffer, body.byteOffset, body.byteLength).toString();
  requireLimits(text, limits);
  try {
    return JSON.parse(text) as JsonValue;
  } catch (error) {
    return parseLeniently(text, limits, error);
  }
}

function requireLimits(text: string, limits: JsonLimits): void {
  const problem = jsonLimitProblem(text, limits);
  if (problem !== undefined)
    throw badJson([{ field: '', description: `Invalid JSON payload received. ${problem}` }]);
}

/** `error` is what the strict parser said of the text. Its positions are the client's, so it is the one to report. */
function parseLeniently(text: string, limits: JsonLimits, error: unknown): JsonValue {
  const strict = text.length > LENIENT_CHARS_MAX ? '' : toStrictJson(text);
  requireLimits(strict, limits);
  try {
    return JSON.parse(strict) as JsonValue;
  } catch {
    const what = error instanceof Error ? error.message : '';
    throw badJson([{ field: '', description: `Invalid JSON payload received. ${what}` }]);
  }
}

/** Sets the field that a query parameter names. A repeated parameter appends to a list. */
function bindQuery(parts: {
  readonly message: DescMessage;
  readonly json: Record<string, JsonValue>;
  readonly name: string;
  readonly value: string;
  readonly violations: FieldViolation[];
}): void {
  const { name, value, violations } = parts;
  const path = name.split('.');
  let { message, json } = parts;
  for (const [depth, part] of path.entries()) {
    const field = fieldNamed(message, part);
    const isLast = depth === path.length - 1;
    if (field === undefined || (!isLast && field.fieldKind !== 'message')) {
      const why = `Cannot bind query parameter. Field '${part}' could not be found in request message.`;
      const description = `Invalid JSON payload received. Unknown name "${name}": ${why}`;
      violations.push({ field: '', description });
      return;
    }
    // The body may have the field under its other spelling.
    const key = Object.hasOwn(json, field.name) ? field.name : field.jsonName;
    const before = json[key];
    if (isLast) {
      if (field.fieldKind !== 'list') json[key] = value;
      else if (Array.isArray(before)) before.push(value);
      else json[key] = [value];
    } else if (field.message !== undefined) {
      const inner: Record<string, JsonValue> = isObject(before) ? before : {};
      json[key] = inner;
      json = inner;
      message = field.message;
    }
  }
}

/**
 * Sets the field from the URL path. A top-level name in the body must match it, and the name inside
 * an embedded resource is overwritten.
 */
function bindPath(json: JsonObject, message: DescMessage, { field, value }: RestRequest): void {
  const [first = '', second] = field;
  const outer = fieldNamed(message, first);
  if (outer === undefined) return;
  const { jsonName } = outer;
  const before = json[jsonName];
  if (second !== undefined) {
    json[jsonName] = { ...(isObject(before) ? before : {}), [second]: value };
    return;
  }
  if (typeof before === 'string' && before !== '' && before !== value) {
    throw invalidArgument(
      `The ${first} in the request body (${before}) does not match the one in the URL path (${value}).`,
    );
  }
  json[jsonName] = value;
}

/**
 * Rewrites what Google's front end accepts beyond JSON, and its samples use: single quotes, names without quotes and trailing commas.
 * Anything else is left as it is, for the parser to refuse.
 */
function toStrictJson(text: string): string {
  return text.replace(TOKEN, (token, ...[single, closing, word, colon]: (string | undefined)[]) => {
    if (single !== undefined) return closing === '' ? token : `"${single.replace(/\\[^]|"/g, requoted)}"`;
    if (word !== undefined) return colon === undefined ? token : `"${word}":`;
    return token === ',' ? '' : token;
  });
}

function requoted(piece: string): string {
  if (piece === '"') return '\\"';
  return piece === "\\'" ? "'" : piece;
}
