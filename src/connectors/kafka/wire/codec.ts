import type { Steps } from '../../../base/slices.ts';
import { asBuffer } from './bytes.ts';
import { MalformedRequest } from './errors.ts';
import { APIS } from './gen/apis.ts';
import type { Requests, Responses } from './gen/messages.ts';
import { MessageReader } from './reader.ts';
import type { Api, ApiName, Complete, Field, Sparse } from './schema.ts';
import { byteLengthOf, MessageWriter } from './writer.ts';

export { APIS };
export type { Api, ApiName, Requests, Responses };

/** Every request and response begins with its size, which does not count these bytes. */
export const SIZE_PREFIX_BYTES = 4;

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
  /** Undefined if the codec does not know the key. */
  readonly api: Api | undefined;
  /** The bytes after the header, for `decodeRequest`. They mean nothing if the key or the version is unknown. */
  readonly body: Uint8Array;
}

/** The client id has a classic length in every version, so that any broker can read the header this far. */
const REQUEST_HEADER: readonly Field[] = [
  { name: 'apiKey', type: 'int16' },
  { name: 'apiVersion', type: 'int16' },
  { name: 'correlationId', type: 'int32' },
  { name: 'clientId', type: 'string', nullableFrom: 0 },
];
const CLIENT_ID_AT = 10;
const RESPONSE_HEADER: readonly Field[] = [{ name: 'correlationId', type: 'int32' }];

const APIS_BY_KEY = new Map<number, Api>(Object.values(APIS).map((api) => [api.key, api]));

const hasVersion = (api: Api, version: number): boolean =>
  version >= api.minVersion && version <= api.maxVersion;

/** A client reads the ApiVersions response before it knows the broker's versions, so that header never changes. */
const hasFlexibleResponseHeader = (api: Api, version: number): boolean =>
  version >= api.flexibleFrom && api.name !== 'ApiVersions';

function readerFor(api: Api, version: number, bytes: Uint8Array, elementsMax?: number): MessageReader {
  if (!hasVersion(api, version))
    throw new MalformedRequest(
      `Cannot read ${api.name} version ${version}: the known versions are ${api.minVersion} to ${api.maxVersion}`,
    );
  return new MessageReader(bytes, version, version >= api.flexibleFrom, api.name, elementsMax);
}

/** Leaves room for the size, which `finishFrame` fills in. */
function startFrame(api: Api, version: number): MessageWriter {
  if (!hasVersion(api, version))
    throw new RangeError(`Cannot write ${api.name}: it has no version ${version}`);
  const writer = new MessageWriter(version, version >= api.flexibleFrom);
  writer.int32(0);
  return writer;
}

function startResponse(api: Api, version: number, correlationId: number): MessageWriter {
  const writer = startFrame(api, version);
  writer.int32(correlationId);
  if (hasFlexibleResponseHeader(api, version)) writer.varint(0);
  return writer;
}

function finishFrame(writer: MessageWriter): Uint8Array[] {
  const chunks = writer.finish();
  asBuffer(chunks[0] as Uint8Array).writeInt32BE(byteLengthOf(chunks) - SIZE_PREFIX_BYTES);
  return chunks;
}

/** `frame` is one request without its size prefix. */
export function readRequestHeader(frame: Uint8Array): RequestHeader {
  return readProduceHeader(asBuffer(frame)) ?? readHeaderByTable(frame);
}

/** Takes the header of a Produce request with a short client id and no tagged fields. */
function readProduceHeader(frame: Buffer): RequestHeader | undefined {
  const api = APIS.Produce;
  const idEnd = CLIENT_ID_AT + (frame[CLIENT_ID_AT - 1] ?? 0);
  if (frame.length <= idEnd || frame.readInt16BE(0) !== api.key || frame[CLIENT_ID_AT - 2] !== 0)
    return undefined;
  const apiVersion = frame.readInt16BE(2);
  const isFlexible = apiVersion >= api.flexibleFrom;
  if (!hasVersion(api, apiVersion) || (isFlexible && frame[idEnd] !== 0)) return undefined;
  const clientId = frame.toString('utf8', CLIENT_ID_AT, idEnd);
  const body = frame.subarray(isFlexible ? idEnd + 1 : idEnd);
  return { apiKey: api.key, apiVersion, correlationId: frame.readInt32BE(4), clientId, api, body };
}

export function readHeaderByTable(frame: Uint8Array): RequestHeader {
  const reader = new MessageReader(frame, 1, false, 'the request header');
  const { apiKey, apiVersion, correlationId, clientId } = reader.struct(
    REQUEST_HEADER,
  ) as unknown as RequestHeader;
  const api = APIS_BY_KEY.get(apiKey);
  if (api !== undefined && hasVersion(api, apiVersion) && apiVersion >= api.flexibleFrom)
    reader.taggedFields([], {});
  return { apiKey, apiVersion, correlationId, clientId, api, body: reader.rest() };
}

/** Bytes after the last field are ignored, as Kafka ignores them. */
export function decodeRequest<Name extends ApiName>(
  api: Api<Name>,
  version: number,
  body: Uint8Array,
  elementsMax?: number,
): Requests[Name] {
  return readerFor(api, version, body, elementsMax).struct(api.request) as unknown as Requests[Name];
}

/** The whole frame, with its size prefix. Large byte fields and record chunks are not copied. */
export function encodeResponse<Name extends ApiName>(
  api: Api<Name>,
  version: number,
  correlationId: number,
  body: Responses[Name],
): Uint8Array[] {
  const writer = startResponse(api, version, correlationId);
  writer.struct(api.response, body);
  return finishFrame(writer);
}

/** Like `encodeResponse`, with a step for each element of the body's own arrays, such as its topics. */
export function* encodeResponseInSteps<Name extends ApiName>(
  api: Api<Name>,
  version: number,
  correlationId: number,
  body: Responses[Name],
): Steps<Uint8Array[]> {
  const writer = startResponse(api, version, correlationId);
  yield* writer.structInSteps(api.response, body);
  return finishFrame(writer);
}

/** The client's side of `decodeRequest`: the whole frame, with its size prefix. */
export function encodeRequest<Name extends ApiName>(
  api: Api<Name>,
  version: number,
  correlationId: number,
  body: Sparse<Requests[Name]>,
  clientId: string | null = null,
): Uint8Array[] {
  const header = new MessageWriter(1, false);
  header.struct(REQUEST_HEADER, { apiKey: api.key, apiVersion: version, correlationId, clientId });
  const writer = startFrame(api, version);
  for (const chunk of header.finish()) writer.raw(chunk);
  if (version >= api.flexibleFrom) writer.varint(0);
  writer.struct(api.request, body);
  return finishFrame(writer);
}

/** The client's side of `encodeResponse`. `frame` is one response without its size prefix, and may have no spare bytes. */
export function decodeResponse<Name extends ApiName>(
  api: Api<Name>,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly body: Complete<Responses[Name]> } {
  const header = new MessageReader(frame, 0, hasFlexibleResponseHeader(api, version), 'the response header');
  const correlationId = header.struct(RESPONSE_HEADER)['correlationId'] as number;
  const reader = readerFor(api, version, header.rest());
  const body = reader.struct(api.response) as Complete<Responses[Name]>;
  const spare = reader.rest().length;
  if (spare > 0)
    throw new MalformedRequest(`${spare} bytes follow the ${api.name} response of version ${version}`);
  return { correlationId, body };
}
