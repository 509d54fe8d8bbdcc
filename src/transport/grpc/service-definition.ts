import {
  fromBinary,
  toBinary,
  type DescMessage,
  type DescService,
  type MessageShape,
} from '@bufbuild/protobuf';
import { requireFewFields } from '../bodies/protobuf-limits.ts';

/** The most fields in a request, counted over all nesting levels. A hand-written codec is much cheaper per field. */
export const REQUEST_FIELDS_MAX = { generated: 25_000, handMade: 330_000 } as const;

/** Pure functions that encode and decode a message. `decode` throws on invalid bytes. */
export interface MessageCodec<T> {
  encode(value: T): Uint8Array;
  /** Like `encode`, but the result is valid only until the next message is encoded, so it must be copied immediately. */
  lend?(value: T): Uint8Array;
  decode(bytes: Uint8Array): T;
}

/** A codec of any message type. */
export interface AnyMessageCodec {
  encode(value: never): Uint8Array;
  lend?(value: never): Uint8Array;
  decode(bytes: Uint8Array): unknown;
}

/** The codec of a generated protobuf message. */
export function protobufCodec<S extends DescMessage>(schema: S): MessageCodec<MessageShape<S>> {
  return {
    encode: (value) => toBinary(schema, value),
    decode: (bytes) => fromBinary(schema, bytes),
  };
}

/** The codec of a request that refuses too many fields before it decodes any. `handMade` replaces the generated codec. */
export function requestCodec(schema: DescMessage, handMade?: AnyMessageCodec): AnyMessageCodec {
  const codec = handMade ?? protobufCodec(schema);
  const fieldsMax = handMade === undefined ? REQUEST_FIELDS_MAX.generated : REQUEST_FIELDS_MAX.handMade;
  return {
    encode: (value) => codec.encode(value),
    decode: (bytes) => {
      requireFewFields(schema, bytes, fieldsMax);
      return codec.decode(bytes);
    },
  };
}

/** A client-streaming method is served as `bidi`, with a handler that writes once. */
export type CallKind = 'unary' | 'server-stream' | 'bidi';

/** One method of a service. */
export interface MethodDefinition {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly kind: CallKind;
  readonly request: AnyMessageCodec;
  readonly response: AnyMessageCodec;
}

/** Methods by the names of their handlers. */
export type ServiceDefinition = Readonly<Record<string, MethodDefinition>>;

/**
 * Builds a service definition from a generated service, with methods under their local names (`sendEvent`). `codecs`
 * replaces the generated codecs of performance-critical messages, by full type name.
 */
export function defineService(
  service: DescService,
  codecs: Readonly<Record<string, AnyMessageCodec>> = {},
): ServiceDefinition {
  return Object.fromEntries(
    service.methods.map((method) => [
      method.localName,
      {
        path: `/${service.typeName}/${method.name}`,
        kind: KINDS[method.methodKind],
        request: requestCodec(method.input, codecs[method.input.typeName]),
        response: codecs[method.output.typeName] ?? protobufCodec(method.output),
      },
    ]),
  );
}

const KINDS = {
  unary: 'unary',
  client_streaming: 'bidi',
  server_streaming: 'server-stream',
  bidi_streaming: 'bidi',
} as const;
