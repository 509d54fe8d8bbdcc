import { isAscii, isUtf8 } from 'node:buffer';
import { jsonLimitProblem, type JsonLimits } from '../../../base/json-limits.js';
import { tryParseObject } from '../../../base/json.js';
import type { AwsError } from './error.js';
import { faultSide } from './error.js';

const BACKSLASH = 0x5c;

/** Ten batch entries with ten attributes each have under 500 values. */
const JSON_LIMITS: JsonLimits = { valuesMax: 10_000, containersMax: 10_000 };

/** JSON that is over a limit on its structure. The message is for the client. */
export class JsonLimitError extends Error {}

/** A request of the JSON protocol. */
export interface JsonInput {
  readonly input: Record<string, unknown>;
  /** The request is ASCII without a backslash, so none of its strings has a quote or a control character. */
  readonly hasPlainStrings: boolean;
}

/** Parses a JSON request. Returns undefined if it is not a JSON object; an empty body counts as `{}`. Throws JsonLimitError. */
export function parseJsonInput(body: Buffer): JsonInput | undefined {
  // Most requests are ASCII, which decodes faster as Latin-1.
  const ascii = isAscii(body);
  if (!ascii && !isUtf8(body)) return undefined;
  const input = body.length === 0 ? {} : parseObject(body.toString(ascii ? 'latin1' : 'utf8'));
  return input && { input, hasPlainStrings: ascii && !body.includes(BACKSLASH) };
}

function parseObject(text: string): Record<string, unknown> | undefined {
  const fault = jsonLimitProblem(text, JSON_LIMITS);
  if (fault !== undefined) throw new JsonLimitError(fault);
  return tryParseObject(text);
}

const PLAIN_TEXT = /^[\w.:/ -]*$/;

/** Text as a JSON string; quick for the ids and names that are nearly all there is. */
export function jsonString(text: string): string {
  return PLAIN_TEXT.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** Body of a refusal in the JSON protocol. */
export function writeJsonError(fault: AwsError): string {
  const space = fault.kind.modelled ? 'com.amazonaws.sqs' : 'com.amazon.coral.service';
  return JSON.stringify({ __type: `${space}#${fault.kind.type}`, message: fault.message });
}

/** The header by which clients of both protocols see the same code. */
export function queryErrorHeader(fault: AwsError): string {
  return `${fault.kind.code};${faultSide(fault)}`;
}
