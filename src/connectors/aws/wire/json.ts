import { isAscii, isUtf8 } from 'node:buffer';
import { jsonLimitProblem, type JsonLimits } from '../../../base/json-limits.ts';
import { tryParseObject } from '../../../base/json.ts';
import { errorSide, type AwsError } from './error.ts';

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
  const error = jsonLimitProblem(text, JSON_LIMITS);
  if (error !== undefined) throw new JsonLimitError(error);
  return tryParseObject(text);
}

const PLAIN_TEXT = /^[\w.:/ -]*$/;

/** Quotes text as a JSON string, with a fast path for ids and names. */
export function jsonString(text: string): string {
  return PLAIN_TEXT.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** The body of an error response in the JSON protocol. */
export function writeJsonError(error: AwsError): string {
  const space = error.kind.modelled ? 'com.amazonaws.sqs' : 'com.amazon.coral.service';
  return JSON.stringify({ __type: `${space}#${error.kind.type}`, message: error.message });
}

/** The value of `x-amzn-query-error`, which gives JSON clients the Query protocol's error code. */
export function queryErrorHeader(error: AwsError): string {
  return `${error.kind.code};${errorSide(error)}`;
}
