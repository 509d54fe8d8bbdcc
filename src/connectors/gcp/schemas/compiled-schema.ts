import { SCHEMA_LIMITS } from './limits.js';
import { Schema_Type } from '../wire/gen/google/pubsub/v1/schema_pb.js';
import { compileAvro } from './avro-schema.js';
import type { MessageData } from './message-data.js';
import { SchemaFault } from './schema-fault.js';
import { compileProtobuf } from './protobuf-schema.js';

/** How message data is encoded. */
export type DataEncoding = 'JSON' | 'BINARY';

/** Limits on complexity apply to definitions in requests. A stored definition has been accepted before, and must open. */
export type SchemaOrigin = 'request' | 'store';

/** A definition that was understood. Pure. */
export interface CompiledSchema {
  readonly type: 'AVRO' | 'PROTOCOL_BUFFER';
  /** Throws `SchemaFault` when the data is no value of the schema, and `StepLimitError` when its budget is used up. */
  check(data: MessageData, encoding: DataEncoding): void;
  /** Throws `SchemaFault` when the schema cannot follow `before`, which is of the same type. */
  checkFollows(before: CompiledSchema): void;
}

/** Understands a definition; throws `SchemaFault`. */
export function compileSchema(
  type: Schema_Type,
  definition: string,
  origin: SchemaOrigin = 'request',
): CompiledSchema {
  if (definition === '') throw new SchemaFault('the definition is empty');
  if (Buffer.byteLength(definition) > SCHEMA_LIMITS.definitionBytesMax) {
    throw new SchemaFault(`the definition is larger than ${SCHEMA_LIMITS.definitionBytesMax} bytes`);
  }
  switch (type) {
    case Schema_Type.AVRO:
      return compileAvro(definition, origin);
    case Schema_Type.PROTOCOL_BUFFER:
      return compileProtobuf(definition, origin);
    default:
      throw new SchemaFault('the type must be AVRO or PROTOCOL_BUFFER');
  }
}
