import {
  createFileRegistry,
  fromJsonString,
  ScalarType,
  toBinary,
  type DescField,
  type DescFile,
  type DescMessage,
  create,
  fromBinary,
} from '@bufbuild/protobuf';
import {
  file_google_protobuf_any,
  file_google_protobuf_duration,
  file_google_protobuf_empty,
  file_google_protobuf_field_mask,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_wrappers,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  type DescriptorProto,
} from '@bufbuild/protobuf/wkt';
import type { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { protobufjs } from '../../kit/on-demand.ts';
import type { CompiledSchema, DataEncoding, DataMatch, SchemaOrigin } from './compiled-schema.ts';
import { SCHEMA_LIMITS } from '../../kit/schemas/limits.ts';
import type { MessageData } from '../../kit/schemas/message-data.ts';
import { checkProtobufBinary, isRequired } from '../../kit/schemas/protobuf-binary.ts';
import { chargeProtobufJson } from '../../kit/schemas/protobuf-json-cost.ts';
import { fileDescriptor } from './protobuf-descriptor.ts';
import { writeProtobufJson } from '../../kit/schemas/protobuf-to-json.ts';
import type { CompiledRecord } from './records.ts';
import { problemOf, SchemaError } from '../../kit/schemas/schema-error.ts';
import { protoCamelCase } from '@bufbuild/protobuf/reflect';

/** Definitions that every definition may import. */
const WELL_KNOWN: ReadonlyMap<string, DescFile> = new Map(
  [
    file_google_protobuf_any,
    file_google_protobuf_duration,
    file_google_protobuf_empty,
    file_google_protobuf_field_mask,
    file_google_protobuf_struct,
    file_google_protobuf_timestamp,
    file_google_protobuf_wrappers,
  ].map((file) => [`${file.name}.proto`, file]),
);

/**
 * Compiles a Protocol Buffers definition of one message (proto2 or proto3). Throws `SchemaError`.
 */
export function compileProtobuf(definition: string, origin: SchemaOrigin): CompiledSchema {
  if (origin === 'request') checkSize(definition);
  return new ProtobufSchema(() => messageOf(definition), definition.includes('required'));
}

/** Compiles a `compiled_proto_schema`. Throws `SchemaError`. */
export function compileDescriptorSet(compiled: CompiledRecord): CompiledSchema {
  return new ProtobufSchema(() => rootMessageOf(compiled, WELL_KNOWN), true);
}

/** Comments and strings, terminated or not. */
const NOT_CODE = /\/\/[^\n]*|\/\*[^]*?(?:\*\/|$)|"(?:[^"\\]|\\[^])*"?|'(?:[^'\\]|\\[^])*'?/g;

/** The parser's time grows faster than the number of fields, options and reserved ranges, and than the length of names. */
function checkSize(definition: string): void {
  const code = definition.replace(NOT_CODE, ' ');
  const { protobufStatementsMax, nameCharsMax } = SCHEMA_LIMITS;
  if (Math.max(code.split(/[;,{]/).length - 1, code.split(/[=:]/).length / 2) > protobufStatementsMax) {
    throw new SchemaError(
      `the definition has more than ${protobufStatementsMax} fields, values, types and options`,
    );
  }
  if (code.split(/[^\w.]+/).some((name) => name.length > nameCharsMax)) {
    throw new SchemaError(`the definition has a name of more than ${nameCharsMax} characters`);
  }
}

class ProtobufSchema implements CompiledSchema {
  readonly type = 'PROTOCOL_BUFFER';
  readonly #message: DescMessage;
  readonly #mayRequireFields: boolean;

  constructor(describe: () => DescMessage, mayRequireFields: boolean) {
    this.#mayRequireFields = mayRequireFields;
    try {
      this.#message = describe();
    } catch (error) {
      throw error instanceof SchemaError ? error : new SchemaError(problemOf(error));
    }
  }

  check(data: MessageData, encoding: DataEncoding): DataMatch {
    if (encoding === 'BINARY') {
      checkProtobufBinary(this.#message, data, this.#mayRequireFields);
      return { omittedField: undefined };
    }
    const { text, value } = data.json();
    data.budget.spend(text.length >> 2);
    chargeProtobufJson(this.#message, value, data.budget);
    try {
      const message = fromJsonString(this.#message, text);
      // Decoding does not mind missing required fields; encoding does.
      if (this.#mayRequireFields) toBinary(this.#message, message);
    } catch (error) {
      throw new SchemaError(problemOf(error));
    }
    return { omittedField: undefined };
  }

  writeJson(data: Buffer, json: JsonWriter): void {
    writeProtobufJson(this.#message, data, json);
  }

  checkFollows(before: CompiledSchema): void {
    if (!(before instanceof ProtobufSchema)) {
      throw new SchemaError('the earlier revision is not a Protocol Buffers schema');
    }
    try {
      checkMessageFollows(before.#message, this.#message, new Set());
    } catch (error) {
      throw new SchemaError(problemOf(error));
    }
  }
}

function messageOf(definition: string): DescMessage {
  const syntax = syntaxOf(definition);
  const parsed = protobufjs().parse(definition, { keepCase: true });
  const imports = parsed.imports ?? [];
  const { root } = parsed;
  for (const path of [...imports, ...(parsed.weakImports ?? [])]) {
    const known = WELL_KNOWN.has(path) ? protobufjs().common.get(path) : null;
    if (known?.nested === undefined) throw new SchemaError(`'${path}' cannot be imported`);
    root.addJSON(known.nested);
  }
  root.resolveAll();
  const packageName = parsed.package ?? '';
  const own = packageName === '' ? root : root.lookup(packageName);
  if (!(own instanceof protobufjs().Namespace)) throw new SchemaError('the definition has no message');
  const file = fileDescriptor(own, { packageName, imports, syntax });
  const [message, ...others] = file.messageType;
  if (message === undefined) throw new SchemaError('the definition has no message');
  if (others.length > 0) throw new SchemaError('the definition has more than one top-level message');
  const registry = createFileRegistry(file, (name) => WELL_KNOWN.get(name));
  const described = registry.getMessage(packageName === '' ? message.name : `${packageName}.${message.name}`);
  if (described === undefined) throw new SchemaError('the definition has no message');
  return described;
}

const BEHIND_COMMENTS = /^(?:\s+|\/\/[^\n]*(?:\n|$)|\/\*[\s\S]*?\*\/)*/;

/** Reads the syntax from the first statement. The default is proto2. */
function syntaxOf(definition: string): 'proto2' | 'proto3' {
  const start = definition.slice(BEHIND_COMMENTS.exec(definition)?.[0].length ?? 0);
  if (/^edition\b/.test(start)) throw new SchemaError('editions are not supported: use proto2 or proto3');
  return /^syntax\s*=\s*["']proto3["']/.test(start) ? 'proto3' : 'proto2';
}

/** A revision may add and remove optional fields, and change nothing else. */
function checkMessageFollows(before: DescMessage, after: DescMessage, seen: Set<DescMessage>): void {
  if (seen.has(after)) return;
  seen.add(after);
  const old = new Map(before.fields.map((field) => [field.number, field]));
  for (const field of after.fields) {
    const earlier = old.get(field.number);
    old.delete(field.number);
    if (earlier === undefined) checkOptional(field, 'added');
    else checkFieldFollows(earlier, field, seen);
  }
  for (const field of old.values()) checkOptional(field, 'removed');
}

function checkOptional(field: DescField, change: string): void {
  const isOptional = field.fieldKind !== 'list' && field.fieldKind !== 'map' && !isRequired(field);
  if (!isOptional) {
    throw new SchemaError(
      `field '${field.name}' of ${field.parent.typeName} is not optional: it cannot be ${change}`,
    );
  }
}

function checkFieldFollows(before: DescField, after: DescField, seen: Set<DescMessage>): void {
  if (before.name !== after.name || shapeOf(before) !== shapeOf(after)) {
    throw new SchemaError(`field ${after.number} of ${after.parent.typeName} cannot be changed`);
  }
  if (before.message !== undefined && after.message !== undefined) {
    checkMessageFollows(before.message, after.message, seen);
  }
}

/** The properties of a field that a revision may not change. */
function shapeOf(field: DescField): string {
  const scalar = field.scalar === undefined ? '' : ScalarType[field.scalar];
  const key = field.fieldKind === 'map' ? ScalarType[field.mapKey] : '';
  return [
    field.fieldKind === 'list' ? `list of ${field.listKind}` : field.fieldKind,
    isRequired(field) ? 'required' : '',
    key,
    scalar,
    field.message?.typeName ?? '',
    field.enum?.typeName ?? '',
  ].join(' ');
}

/** The root message of a `compiled_proto_schema`. The set may leave out the `wellKnown` files, and may list its files in any order. */
function rootMessageOf(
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
