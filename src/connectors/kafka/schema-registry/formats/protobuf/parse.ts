import {
  createFileRegistry,
  createMutableRegistry,
  createRegistry,
  fromBinary,
  toBinary,
  type DescFile,
  type Registry,
} from '@bufbuild/protobuf';
import {
  FileDescriptorProtoSchema,
  type DescriptorProto,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import type { Steps } from '../../../../../base/slices.ts';
import { protobufjs } from '../../../../kit/on-demand.ts';
import { problemOf, SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { FORMAT_LIMITS } from '../limits.ts';
import type { Dependencies } from '../references.ts';
import { BUILT_IN_TEXTS, CONFLUENT_META, WELL_KNOWN_FILES } from './built-in-files.ts';
import { DescriptorBuilder, importsOf } from './from-text.ts';
import { ProtoSource } from './literals.ts';
import { CustomOptions } from './option-syntax.ts';
import { OptionReader } from './options.ts';
import { printProtoFile } from './to-text.ts';

export interface ParsedProtobuf {
  readonly type: 'PROTOBUF';
  /** Its `messages` and their `nestedMessages` are in the order that a record's message indexes count, without map entries. */
  readonly file: DescFile;
  /** The types of the file and of all that it imports. */
  readonly registry: Registry;
  /** The text to store: as it was written, with its comments, unless it is to be normalized or came as a descriptor. */
  print(normalize: boolean): string;
  /** The same for every spelling of the file, and for its descriptor. */
  identity(): string;
  /** The `FileDescriptorProto` in Base64. */
  serialize(): string;
}

/** The name that Confluent's clients expect for a schema's own file. */
const OWN_NAME = 'default';
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;

/** `text` is a `.proto` file, or its `FileDescriptorProto` in Base64. */
export function* parseProtobuf(text: string, dependencies: Dependencies): Steps<ParsedProtobuf> {
  const { file, registry, source, unknownOptions } = yield* new Loader(dependencies).parse(OWN_NAME, text);
  const canonical = (): string => printProtoFile(file.proto, registry);
  return {
    type: 'PROTOBUF',
    file,
    registry,
    print: (normalize) => (normalize && unknownOptions.length === 0 ? canonical() : source),
    identity: () => [canonical(), ...unknownOptions].join('\n'),
    serialize: () => Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString('base64'),
  };
}

interface LoadedFile {
  readonly file: DescFile;
  readonly registry: Registry;
  readonly source: string;
  readonly unknownOptions: readonly string[];
}

/** Parses a file and all that it imports, each in a step of its own. */
class Loader {
  readonly #dependencies: Dependencies;
  readonly #files = new Map<string, DescFile>();
  readonly #imported = createMutableRegistry();
  readonly #path: string[] = [];

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  *parse(name: string, text: string): Steps<LoadedFile> {
    const source = BASE64.test(text.trim()) ? yield* this.#printDescriptor(name, text) : text;
    const prepared = new ProtoSource(source);
    for (const path of importsOf(prepared).dependency) yield* this.#import(path);
    // Confluent's tools write these options without the import.
    if (prepared.code.includes('(confluent.')) yield* this.#import(CONFLUENT_META);
    const custom = new CustomOptions(prepared.code);
    const parsed = protobufjs().parse(withPackageFirst(custom.code), { keepCase: true });
    yield;
    const builder = new DescriptorBuilder(name, prepared, parsed, this.#imported);
    let linked = this.#link(builder.file);
    const options = new OptionReader(prepared, custom, linked.registry);
    if (builder.addOptions(options)) linked = this.#link(builder.file);
    yield;
    return { ...linked, source, unknownOptions: options.unknown };
  }

  *#printDescriptor(name: string, base64: string): Steps<string> {
    let proto: FileDescriptorProto;
    try {
      proto = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'));
    } catch (error) {
      throw new SchemaError(
        `it is neither a .proto file nor a FileDescriptorProto in Base64: ${problemOf(error)}`,
      );
    }
    const { messageType, enumType, extension, service, dependency } = proto;
    const size =
      countMembers(messageType) + enumType.length + extension.length + service.length + dependency.length;
    if (size === 0 && proto.name === '')
      throw new SchemaError('it is neither a .proto file nor a FileDescriptorProto in Base64');
    if (size > FORMAT_LIMITS.protobufStatementsMax)
      throw new SchemaError(
        `it has more than ${FORMAT_LIMITS.protobufStatementsMax} fields, values, types and options`,
      );
    yield;
    for (const path of dependency) yield* this.#import(path);
    proto.name = name;
    return printProtoFile(proto, this.#link(proto).registry);
  }

  *#import(path: string): Steps {
    if (this.#files.has(path)) return;
    if (this.#path.includes(path))
      throw new SchemaError(`its imports are circular: ${[...this.#path, path].join(' > ')}`);
    if (this.#path.length >= FORMAT_LIMITS.referenceDepthMax)
      throw new SchemaError(`its imports are nested deeper than ${FORMAT_LIMITS.referenceDepthMax} levels`);
    let file = WELL_KNOWN_FILES.get(path);
    for (const inner of file?.dependencies ?? []) yield* this.#import(inner.proto.name);
    if (file === undefined) {
      const text = this.#dependencies.get(path) ?? BUILT_IN_TEXTS.get(path);
      if (text === undefined) throw new SchemaError(`it imports '${path}', but no reference has that name`);
      this.#path.push(path);
      ({ file } = yield* this.parse(path, text));
      this.#path.pop();
    }
    this.#files.set(path, file);
    for (const type of nestedTypes(file)) this.#imported.add(type);
  }

  #link(proto: FileDescriptorProto): Pick<LoadedFile, 'file' | 'registry'> {
    const file = createFileRegistry(proto, (path) => this.#files.get(path)).getFile(proto.name) as DescFile;
    return { file, registry: createRegistry(this.#imported, file) };
  }
}

/** The package may be declared anywhere, but protobuf.js wants it before the first type. */
function withPackageFirst(code: string): string {
  const found = /\bpackage[ \t]+[\w.]+[ \t]*;/.exec(code);
  return found === null
    ? code
    : found[0] + code.slice(0, found.index) + code.slice(found.index + found[0].length);
}

function countMembers(messages: readonly DescriptorProto[]): number {
  return messages.reduce(
    (sum, { field, enumType, nestedType }) =>
      sum + 1 + field.length + enumType.length + countMembers(nestedType),
    0,
  );
}
