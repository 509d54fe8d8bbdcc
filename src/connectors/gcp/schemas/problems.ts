import { StepLimitError } from '../../../base/step-budget.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { invalidArgument } from '../errors.ts';
import { PUBSUB_POINTS } from '../strict/strict-points.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import { statusWithInfo } from '../requests/status-details.ts';
import type { Schema } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileRecord, type CompiledSchema, type DataEncoding, type DataMatch } from './compiled-schema.ts';
import type { MessageData } from '../../kit/schemas/message-data.ts';
import type { DefinitionRecord } from './records.ts';
import { SchemaError } from '../../kit/schemas/schema-error.ts';

/** What is stored of a schema in a request. */
export function definitionOf({ definition, configuration }: Schema): DefinitionRecord {
  if (configuration.case === undefined) return { definition };
  const { rootMessage, compiledBytes } = configuration.value;
  return {
    definition,
    compiled: { rootMessage, compiledBytes: Buffer.from(compiledBytes).toString('base64') },
  };
}

/** Compiles the definition in a request. Throws `invalid-argument`. */
export function compileRequested(schema: Schema): CompiledSchema {
  try {
    return compileRecord(schema.type, definitionOf(schema), 'request');
  } catch (caught) {
    if (!(caught instanceof SchemaError)) throw caught;
    throw invalidArgument(`Invalid schema definition: ${caught.message}.`);
  }
}

/** Validates data. Returns its match, or why it does not fit the schema. Throws `invalid-argument` when the step budget is used up. */
export function matchData(
  schema: CompiledSchema,
  data: MessageData,
  encoding: DataEncoding,
): DataMatch | string {
  try {
    return schema.check(data, encoding);
  } catch (caught) {
    if (caught instanceof SchemaError) return caught.message;
    if (!(caught instanceof StepLimitError)) throw caught;
    throw invalidArgument(
      `Cannot validate the messages against their schema: ${caught.message}. Send fewer or smaller messages in one request, or allow fewer revisions.`,
    );
  }
}

/** Whether the data fits the schema without its defaults. It counts as not fitting once the step budget is used up. */
export function matchesWhole(schema: CompiledSchema, data: MessageData, encoding: DataEncoding): boolean {
  try {
    return schema.check(data, encoding).omittedField === undefined;
  } catch (caught) {
    if (caught instanceof SchemaError || caught instanceof StepLimitError) return false;
    throw caught;
  }
}

/** `revisionInfo` is empty if the schema is not a stored one. */
export function checkMatchStrictly(
  strict: StrictMode,
  { omittedField }: DataMatch,
  revisionInfo: string,
): void {
  if (omittedField === undefined) return;
  const field = omittedField.slice(0, 200);
  const schema = revisionInfo === '' ? 'the schema in a request' : `the schema '${revisionInfo}'`;
  strict.hit(
    PUBSUB_POINTS['pubsub-avro-omitted-field'],
    revisionInfo || 'ValidateMessage',
    `A message for ${schema} omits the field ${field}. Avro's JSON encoding needs every field, even one with a default.`,
    (problem, label) =>
      statusWithInfo(
        status.INVALID_ARGUMENT,
        `Invalid data in message: Field was not found in JSON object: ${field}.${label}`,
        [{ reason: 'INVALID_JSON_AVRO_MESSAGE', metadata: { message: problem, revisionInfo } }],
      ),
  );
}

const FORMATS = { AVRO: 'AVRO', PROTOCOL_BUFFER: 'PROTO' } as const;

/** The error for data that does not match its schema, with Google's text and reason. */
export function invalidData(parts: {
  readonly schema: CompiledSchema;
  readonly encoding: DataEncoding;
  readonly problem: string;
  /** Empty if the schema is not a stored one. */
  readonly revisionInfo: string;
}): Error {
  const { schema, encoding, problem, revisionInfo } = parts;
  return statusWithInfo(
    status.INVALID_ARGUMENT,
    'Invalid data in message: Message failed schema validation.',
    [
      {
        reason: `INVALID_${encoding}_${FORMATS[schema.type]}_MESSAGE`,
        metadata: { message: `Message failed schema validation: ${problem}.`, revisionInfo },
      },
    ],
  );
}
