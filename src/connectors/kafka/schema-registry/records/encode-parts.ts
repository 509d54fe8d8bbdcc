import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../../base/bytes.js';
import { jsonLimitProblem } from '../../../../base/json-limits.js';
import { tryParseJson } from '../../../../base/json.js';
import { BrokerError } from '../../../../core/errors.js';
import type { SchemaChoice } from '../../../kit/decoding/schema-catalog.js';
import { problemOf } from '../../../kit/schemas/schema-error.js';
import type { SubjectVersion } from '../schema-source.js';
import type { Codec } from './codec.js';
import { writePrefix } from './frame.js';

/** JSON is encoded in one step. */
const JSON_BYTES_MAX = 2 ** 20;
const JSON_LIMITS = { valuesMax: 20_000, containersMax: 20_000 } as const;

export interface ChosenSchema {
  readonly choice: SchemaChoice;
  readonly version: SubjectVersion;
  readonly codec: Codec;
}

/** Throws `invalid-argument`. */
export function encodeValue(body: Uint8Array, schema: ChosenSchema): Buffer {
  if (body.length > JSON_BYTES_MAX)
    throw refusal('body', schema, `it is larger than ${JSON_BYTES_MAX} bytes`);
  if (!isUtf8(body)) throw refusal('body', schema, 'it is not JSON');
  return encode('body', bufferOf(body).toString(), schema);
}

/** A key is JSON, or a string without its quotes. Throws `invalid-argument`. */
export function encodeKey(text: string, schema: ChosenSchema): Buffer {
  if (text.length > JSON_BYTES_MAX) throw refusal('key', schema, `it is larger than ${JSON_BYTES_MAX} bytes`);
  try {
    return encode('key', text, schema);
  } catch (error) {
    try {
      return encode('key', JSON.stringify(text), schema);
    } catch (asString) {
      throw /^\s*[[{]/.test(text) ? error : asString;
    }
  }
}

function encode(part: string, json: string, schema: ChosenSchema): Buffer {
  const { choice, version, codec } = schema;
  if (choice.message !== undefined && version.type !== 'PROTOBUF')
    throw refusal(part, schema, 'only a Protobuf schema has message types');
  const problem =
    jsonLimitProblem(json, JSON_LIMITS) ?? (tryParseJson(json) === undefined ? 'it is not JSON' : undefined);
  if (problem !== undefined) throw refusal(part, schema, problem);
  try {
    return Buffer.concat([writePrefix(version.id), codec.encode(json, choice.message)]);
  } catch (error) {
    throw refusal(part, schema, problemOf(error));
  }
}

function refusal(
  part: string,
  { version: { subject, version } }: ChosenSchema,
  problem: string,
): BrokerError {
  return new BrokerError(
    'invalid-argument',
    `Cannot encode the ${part} with version ${version} of subject '${subject}': ${problem.slice(0, 500).replace(/\.$/, '')}.`,
  );
}
