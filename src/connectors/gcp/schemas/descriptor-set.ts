import { create, createFileRegistry, fromBinary, type DescFile, type DescMessage } from '@bufbuild/protobuf';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';
import {
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  type DescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { SCHEMA_LIMITS } from '../../kit/schemas/limits.js';
import type { CompiledRecord } from './records.js';
import { SchemaError } from '../../kit/schemas/schema-error.js';

/** The root message of a `compiled_proto_schema`. The set may leave out the `wellKnown` files, and may list its files in any order. */
export function rootMessageOf(
  { compiledBytes, rootMessage }: CompiledRecord,
  wellKnown: ReadonlyMap<string, DescFile>,
): DescMessage {
  const { file: files } = fromBinary(FileDescriptorSetSchema, Buffer.from(compiledBytes, 'base64'));
  if (files.some(({ syntax }) => syntax === 'editions'))
    throw new SchemaError('editions are not supported: use proto2 or proto3');
  const messages = files.flatMap(({ messageType }) => withNested(messageType));
  const fields = messages.flatMap(({ field }) => field);
  if (files.length + messages.length + fields.length > SCHEMA_LIMITS.protobufStatementsMax)
    throw new SchemaError(
      `compiled_bytes has more than ${SCHEMA_LIMITS.protobufStatementsMax} files, messages and fields`,
    );
  // Only protoc fills these in.
  for (const field of fields) field.jsonName ||= protoCamelCase(field.name);
  const byName = new Map(files.map((file) => [file.name, file]));
  // A file that imports all others makes the registry load them in the order of their imports.
  const all = create(FileDescriptorProtoSchema, { name: '(all)', dependency: [...byName.keys()] });
  const registry = createFileRegistry(all, (name) => wellKnown.get(name) ?? byName.get(name));
  const message = registry.getMessage(rootMessage.replace(/^\./, ''));
  if (message === undefined)
    throw new SchemaError(`compiled_bytes has no message with the full name '${rootMessage}' (root_message)`);
  return message;
}

function withNested(messages: readonly DescriptorProto[]): DescriptorProto[] {
  return messages.flatMap((message) => [message, ...withNested(message.nestedType)]);
}
