import { create, toBinary, type DescFile, type MessageInitShape } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import { FlowWriter } from './service-calls.ts';
import { protobufCodec, requestCodec, type ServiceDefinition } from './service-definition.ts';
import { status, type StatusCode } from './status-codes.ts';
import {
  file_grpc_reflection_v1_reflection,
  ServerReflectionRequestSchema,
  ServerReflectionResponseSchema,
  type ServerReflectionRequest,
  type ServerReflectionResponse,
} from './gen/grpc/reflection/v1/reflection_pb.ts';
import type { BidiCall, ServiceHandlers } from './handlers.ts';

/** A .proto file as the reflection service describes it. */
interface ReflectedFile {
  readonly name: string;
  /** Its FileDescriptorProto. */
  readonly bytes: Uint8Array;
  /** Full names of everything it defines. */
  readonly symbols: ReadonlySet<string>;
  /** Full names of its services. */
  readonly services: readonly string[];
}

/** Both versions of the service, because clients try one and then the other. Their messages are identical. */
export const reflectionService: ServiceDefinition = Object.fromEntries(
  ['v1', 'v1alpha'].map((version) => [
    version,
    {
      path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
      kind: 'bidi',
      request: requestCodec(ServerReflectionRequestSchema),
      response: protobufCodec(ServerReflectionResponseSchema),
    },
  ]),
);

/**
 * Server reflection (github.com/grpc/grpc, doc/server-reflection.md) describes the services and messages to tools such
 * as grpcurl. `enter` registers each stream's shutdown function, and returns a function that is called when the stream
 * ends. `describe` is called on the first request.
 */
export function reflectionHandlers(
  describe: () => readonly DescFile[],
  enter: (drain: () => void) => () => void,
): ServiceHandlers {
  let files: readonly ReflectedFile[] | undefined;
  const serve = (call: BidiCall<ServerReflectionRequest, ServerReflectionResponse>): void => {
    const writer = new FlowWriter(call);
    const leave = once(enter(() => writer.end()));
    call.on('cancelled', leave);
    call.on('close', leave);
    call.on('data', (request) => {
      const messageResponse = answer((files ??= describe().map(reflected)), request);
      const validHost = request.host;
      writer.write(
        create(ServerReflectionResponseSchema, { validHost, originalRequest: request, messageResponse }),
      );
    });
    call.on('end', () => writer.end());
  };
  return { v1: serve, v1alpha: serve };
}

/** The given files, the reflection service's own file, and everything that they import. */
export function reflectedFiles(files: readonly DescFile[]): readonly DescFile[] {
  const all = new Set<DescFile>();
  const add = (file: DescFile): void => {
    if (all.has(file)) return;
    all.add(file);
    for (const imported of file.dependencies) add(imported);
  };
  for (const file of [...files, file_grpc_reflection_v1_reflection]) add(file);
  return [...all];
}

function reflected(file: DescFile): ReflectedFile {
  return {
    name: file.proto.name,
    bytes: toBinary(FileDescriptorProtoSchema, file.proto),
    symbols: symbolsOf(file),
    services: file.services.map(({ typeName }) => typeName),
  };
}

type Answer = NonNullable<MessageInitShape<typeof ServerReflectionResponseSchema>['messageResponse']>;

function answer(files: readonly ReflectedFile[], { messageRequest: asked }: ServerReflectionRequest): Answer {
  switch (asked.case) {
    case 'fileByFilename':
      return fileAnswer(files.find(({ name }) => name === asked.value));
    case 'fileContainingSymbol':
      return fileAnswer(files.find(({ symbols }) => symbols.has(asked.value)));
    case 'allExtensionNumbersOfType':
      // None of the files extends anything.
      return files.some(({ symbols }) => symbols.has(asked.value))
        ? { case: 'allExtensionNumbersResponse', value: { baseTypeName: asked.value } }
        : NOT_FOUND;
    case 'fileContainingExtension':
      return NOT_FOUND;
    case 'listServices': {
      const service = files.flatMap(({ services }) => services.map((name) => ({ name })));
      return { case: 'listServicesResponse', value: { service } };
    }
    case undefined:
      return failure(status.INVALID_ARGUMENT, 'The reflection request is empty');
  }
}

function fileAnswer(file: ReflectedFile | undefined): Answer {
  if (file === undefined) return NOT_FOUND;
  return { case: 'fileDescriptorResponse', value: { fileDescriptorProto: [file.bytes] } };
}

function failure(errorCode: StatusCode, errorMessage: string): Answer {
  return { case: 'errorResponse', value: { errorCode, errorMessage } };
}

const NOT_FOUND = failure(status.NOT_FOUND, 'not found');

function symbolsOf(file: DescFile): ReadonlySet<string> {
  const symbols = new Set<string>();
  for (const type of nestedTypes(file)) {
    symbols.add(type.typeName);
    const scope = type.typeName;
    if (type.kind === 'message') for (const { name } of type.fields) symbols.add(`${scope}.${name}`);
    if (type.kind === 'message') for (const { name } of type.oneofs) symbols.add(`${scope}.${name}`);
    if (type.kind === 'service') for (const { name } of type.methods) symbols.add(`${scope}.${name}`);
    // An enum's values are in the scope that encloses the enum, as in C++.
    const beside = scope.slice(0, scope.lastIndexOf('.') + 1);
    if (type.kind === 'enum') for (const { name } of type.values) symbols.add(`${beside}${name}`);
  }
  return symbols;
}

function once(run: () => void): () => void {
  let done = false;
  return () => {
    if (!done) run();
    done = true;
  };
}
