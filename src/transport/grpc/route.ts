import { fieldOf, type RequestHead } from '../http2/request-head.ts';
import { status, type GrpcStatus } from './status-codes.ts';
import type { MethodDefinition } from './service-definition.ts';
import type { CredentialCheck } from '../net/credentials.ts';
import type { AnyHandler } from './handlers.ts';
import type { Compression } from './message-reader.ts';
import { timeoutMs } from './timeout.ts';

/** A method and its handler. */
export interface ServedMethod {
  readonly method: MethodDefinition;
  readonly handler: AnyHandler;
  /** Runs before any of the request is read. Undefined: anybody may call. */
  readonly check: CredentialCheck<GrpcStatus> | undefined;
  /** Largest request message, also after it is inflated. */
  readonly requestBytesMax: number;
  /** The setting that `requestBytesMax` comes from, if any. */
  readonly sizeSetting: string | undefined;
}

/** A method with the compression and timeout that the request's headers ask for. */
export interface Route extends ServedMethod {
  readonly compression: Compression;
  readonly timeoutMs: number | undefined;
}

/** Why a request has no route: it is not gRPC, or it fails immediately with this status. */
export type Refusal = 'not-grpc' | GrpcStatus;

const CONTENT_TYPE = /^application\/grpc(?:$|[+;])/;
const ACCEPTED = [['grpc-accept-encoding', 'identity,gzip']] as const;

export function routeOf(head: RequestHead, methods: ReadonlyMap<string, ServedMethod>): Route | Refusal {
  const { fields } = head;
  if (head.isTooLarge) return { code: status.INVALID_ARGUMENT, details: 'Received metadata larger than max' };
  if (head.method !== 'POST' || !CONTENT_TYPE.test(fieldOf(fields, 'content-type') ?? '')) return 'not-grpc';
  const served = methods.get(head.path);
  if (served === undefined) {
    return { code: status.UNIMPLEMENTED, details: `The server does not implement the method ${head.path}` };
  }
  const compression = fieldOf(fields, 'grpc-encoding') ?? 'identity';
  if (compression !== 'identity' && compression !== 'gzip') {
    const details = `Message compression ${compression} is not supported`;
    return { code: status.UNIMPLEMENTED, details, trailers: ACCEPTED };
  }
  const timeout = fieldOf(fields, 'grpc-timeout');
  const ms = timeout === undefined ? undefined : timeoutMs(timeout);
  if (timeout !== undefined && ms === undefined)
    return { code: status.INTERNAL, details: 'Malformed grpc-timeout' };
  const { method, handler, check, requestBytesMax, sizeSetting } = served;
  return { method, handler, check, requestBytesMax, sizeSetting, compression, timeoutMs: ms };
}

export function isRefusal(route: Route | Refusal): route is Refusal {
  return route === 'not-grpc' || 'code' in route;
}
