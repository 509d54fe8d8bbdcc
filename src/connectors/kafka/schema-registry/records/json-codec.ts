import { isUtf8 } from 'node:buffer';
import { runInNewContext } from 'node:vm';
import { validate, type Schema, type SchemaDraft, type ValidationResult } from '@cfworker/json-schema';
import { readBodyJson } from '../../../../base/body-json.ts';
import { isObject } from '../../../../base/json.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';
import { bundleOf } from '../formats/json-schema/bundle.ts';
import type { JsonSchema } from '../formats/json-schema/keywords.ts';
import type { ParsedJsonSchema } from '../formats/json-schema/parse.ts';
import { JSON_ENCODING, looksLikeJson, type Codec } from './codec.ts';

/** Longer data is not parsed only to see whether it is JSON. */
const PARSED_BYTES_MAX = 256 * 1024;
/** A schema's patterns and references can take exponential time, so validation is interrupted. */
const VALIDATION_MS_MAX = 250;

export function jsonCodec(parsed: ParsedJsonSchema): Codec {
  const title = isObject(parsed.root) ? parsed.root['title'] : undefined;
  const recordType = typeof title === 'string' ? title : undefined;
  return {
    decode({ payload }) {
      const body = payload.toString('utf8', 0, 3) === '\ufeff' ? payload.subarray(3) : payload;
      const isJson =
        body.length > PARSED_BYTES_MAX
          ? looksLikeJson(withoutPadding(body))
          : isUtf8(body) && readBodyJson(body.toString(), { depthMax: Infinity }) !== undefined;
      if (!isJson) throw new SchemaError('the data is not JSON');
      return { encoding: JSON_ENCODING, body, isFinal: true, recordType };
    },
    encode(json) {
      const error = validateInTime(parsed, JSON.parse(json)).errors.reduce<
        ValidationResult['errors'][number] | undefined
      >(
        (deepest, one) =>
          one.keywordLocation.length > (deepest?.keywordLocation.length ?? 0) ? one : deepest,
        undefined,
      );
      if (error === undefined) return Buffer.from(json.trim());
      throw new SchemaError(`at ${error.instanceLocation}: ${error.error.replace(/\.$/, '')}`);
    },
  };
}

function withoutPadding(json: Buffer): Buffer {
  const isContent = (byte: number): boolean =>
    byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09;
  return json.subarray(json.findIndex(isContent), json.findLastIndex(isContent) + 1);
}

function validateInTime(parsed: ParsedJsonSchema, value: unknown): ValidationResult {
  const schema = bundleOf(parsed) as Schema;
  const run = (): ValidationResult => validate(value, schema, { defaultDraft: draftOf(parsed.root) });
  try {
    return runInNewContext('run()', { run }, { timeout: VALIDATION_MS_MAX }) as ValidationResult;
  } catch (error) {
    const isLate = (error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT';
    throw new SchemaError(
      isLate
        ? `validating it takes more than ${VALIDATION_MS_MAX} ms`
        : `it cannot be validated: ${problemOf(error)}`,
    );
  }
}

/** Confluent's default is draft 7. */
function draftOf(root: JsonSchema): SchemaDraft {
  const uri = typeof root === 'object' ? String(root['$schema']) : '';
  return uri.includes('draft-04')
    ? '4'
    : ((['2019-09', '2020-12'] as const).find((one) => uri.includes(one)) ?? '7');
}
