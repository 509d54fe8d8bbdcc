import {
  createRegistry,
  fromBinary,
  toJson,
  type JsonValue,
  type DescMessage,
  type Message,
} from '@bufbuild/protobuf';
import { isObject } from '../../../base/json.ts';
import { status, type GrpcStatus, type StatusCode } from '../../../transport/grpc/status-codes.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { STATUS_DETAILS_TRAILER } from '../requests/status-details.ts';
import { BadRequestSchema, ErrorInfoSchema } from '../wire/gen/google/rpc/error_details_pb.ts';
import { StatusSchema } from '../wire/gen/google/rpc/status_pb.ts';
import { bufferOf } from '../../../base/bytes.ts';

/** google.rpc.Code as HTTP statuses (google/rpc/code.proto). */
const HTTP_STATUS: Readonly<Record<StatusCode, number>> = {
  [status.OK]: 200,
  [status.CANCELLED]: 499,
  [status.UNKNOWN]: 500,
  [status.INVALID_ARGUMENT]: 400,
  [status.DEADLINE_EXCEEDED]: 504,
  [status.NOT_FOUND]: 404,
  [status.ALREADY_EXISTS]: 409,
  [status.PERMISSION_DENIED]: 403,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.FAILED_PRECONDITION]: 400,
  [status.ABORTED]: 409,
  [status.OUT_OF_RANGE]: 400,
  [status.UNIMPLEMENTED]: 501,
  [status.INTERNAL]: 500,
  [status.UNAVAILABLE]: 503,
  [status.DATA_LOSS]: 500,
  [status.UNAUTHENTICATED]: 401,
};

/** It is not empty, so the field keeps its place in the JSON. */
const PLACEHOLDER = new Uint8Array(1);

interface Data {
  readonly owner: Record<string, unknown>;
  readonly bytes: Uint8Array;
  /** Of the owner in the JSON. */
  readonly path: readonly string[];
}

const STATUS_NAMES: ReadonlyMap<StatusCode, string> = new Map(
  Object.entries(status).map(([name, code]) => [code, name]),
);

/** Types that details of errors may be of. */
export const DETAIL_TYPES = createRegistry(BadRequestSchema, ErrorInfoSchema);

const JSON_HEADERS = [
  'Content-Type',
  'application/json; charset=UTF-8',
  'X-Content-Type-Options',
  'nosniff',
] as const;

export function replyJson(exchange: HeadRequest, json: JsonValue): void {
  exchange.reply(200, JSON_HEADERS, JSON.stringify(json));
}

/** Answers with Google's error envelope. */
export function replyError(exchange: HeadRequest, error: GrpcStatus): void {
  const code = HTTP_STATUS[error.code];
  const details = detailsOf(error);
  const envelope = {
    error: {
      code,
      message: error.details,
      status: STATUS_NAMES.get(error.code) ?? 'UNKNOWN',
      ...(details.length === 0 ? {} : { details }),
    },
  };
  exchange.reply(code, JSON_HEADERS, JSON.stringify(envelope));
}

function detailsOf({ trailers = [] }: GrpcStatus): readonly JsonValue[] {
  const bytes = trailers.find(([name]) => name === STATUS_DETAILS_TRAILER)?.[1];
  if (bytes === undefined || typeof bytes === 'string') return [];
  const json = toJson(StatusSchema, fromBinary(StatusSchema, bytes), { registry: DETAIL_TYPES });
  return isObject(json) && Array.isArray(json['details']) ? json['details'] : [];
}

/** The library builds Base64 a character at a time, which takes 40 times the data's size. So Node encodes the data of messages. */
export function responseJson(type: DescMessage, response: Message): JsonValue {
  const found = [...findData(response, [])];
  for (const { owner } of found) owner['data'] = PLACEHOLDER;
  const json = toJson(type, response, { registry: DETAIL_TYPES });
  for (const { owner, bytes, path } of found) {
    owner['data'] = bytes;
    let part = json as Record<string, unknown>;
    for (const name of path) part = part[name] as Record<string, unknown>;
    part['data'] = bufferOf(bytes).toString('base64');
  }
  return json;
}

function* findData(value: unknown, path: readonly string[]): Generator<Data> {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
  if (
    isObject(value) &&
    value['data'] instanceof Uint8Array &&
    value['$typeName'] === 'google.pubsub.v1.PubsubMessage'
  ) {
    if (value['data'].length > 0) yield { owner: value, bytes: value['data'], path };
  } else if (isObject(value) && typeof value['case'] === 'string') {
    // In JSON, the member of a oneof stands in the place of its group.
    yield* findData(value['value'], [...path.slice(0, -1), value['case']]);
  } else for (const [name, one] of Object.entries(value)) yield* findData(one, [...path, name]);
}
