import type { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { SCHEMA_LIMITS } from '../../kit/schemas/limits.ts';
import { Encoding, Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileAvro } from './avro-schema.ts';
import type { MessageData } from '../../kit/schemas/message-data.ts';
import { SchemaError } from '../../kit/schemas/schema-error.ts';
import { compileDescriptorSet, compileProtobuf } from './protobuf-schema.ts';
import type { DefinitionRecord } from './records.ts';

/** How message data is encoded. */
export type DataEncoding = 'JSON' | 'BINARY';

/** Limits on complexity apply to definitions in requests. A stored definition has been accepted before, and must open. */
export type SchemaOrigin = 'request' | 'store';

/** How data matches a schema. */
export interface DataMatch {
  /** The path of a field that Avro's JSON leaves to its default. Google refuses such data. */
  readonly omittedField: string | undefined;
}

/** A compiled schema definition. Its methods have no side effects. */
export interface CompiledSchema {
  readonly type: 'AVRO' | 'PROTOCOL_BUFFER';
  /**
   * Throws `SchemaError` if the data does not match the schema, and `StepLimitError` if its budget
   * is used up.
   */
  check(data: MessageData, encoding: DataEncoding): DataMatch;
  /**
   * Throws `SchemaError` if the schema is not a compatible successor of `before`, which has the
   * same type.
   */
  checkFollows(before: CompiledSchema): void;
  /** Writes data in the binary encoding as JSON for people to read. Throws `SchemaError`. */
  writeJson(data: Buffer, json: JsonWriter): void;
}

/** Compiles a revision's text or descriptor set. Throws `SchemaError`. */
export function compileRecord(
  type: Schema_Type,
  { definition, compiled }: DefinitionRecord,
  origin: SchemaOrigin,
): CompiledSchema {
  if (compiled === undefined) return compileSchema(type, definition, origin);
  if (definition !== '') throw new SchemaError('set either definition or compiled_proto_schema, not both');
  if (type !== Schema_Type.PROTOCOL_BUFFER)
    throw new SchemaError('a compiled_proto_schema needs the type PROTOCOL_BUFFER');
  if (Buffer.byteLength(compiled.compiledBytes, 'base64') > SCHEMA_LIMITS.definitionBytesMax)
    throw new SchemaError(`compiled_bytes is larger than ${SCHEMA_LIMITS.definitionBytesMax} bytes`);
  return compileDescriptorSet(compiled);
}

/** Compiles a definition. Throws `SchemaError`. */
export function compileSchema(
  type: Schema_Type,
  definition: string,
  origin: SchemaOrigin = 'request',
): CompiledSchema {
  if (definition === '') throw new SchemaError('the definition is empty');
  if (Buffer.byteLength(definition) > SCHEMA_LIMITS.definitionBytesMax) {
    throw new SchemaError(`the definition is larger than ${SCHEMA_LIMITS.definitionBytesMax} bytes`);
  }
  switch (type) {
    case Schema_Type.AVRO:
      return compileAvro(definition, origin);
    case Schema_Type.PROTOCOL_BUFFER:
      return compileProtobuf(definition, origin);
    default:
      throw new SchemaError('the type must be AVRO or PROTOCOL_BUFFER');
  }
}

export function dataEncoding(encoding: Encoding): DataEncoding | undefined {
  if (encoding === Encoding.JSON) return 'JSON';
  return encoding === Encoding.BINARY ? 'BINARY' : undefined;
}
