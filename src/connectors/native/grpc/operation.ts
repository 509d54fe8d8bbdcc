import type { AnyHandler, UnaryCall } from '../../../transport/grpc/service-calls.ts';
import type { AnyMessageCodec, CallKind, MessageCodec } from '../../../transport/grpc/service-definition.ts';
import { nativeStatus } from '../errors.ts';
import type { ClientService } from '../service.ts';
import { requestCodec, type CountingCodec } from './request-codec.ts';

/**
 * The variant of SendEventsStream for WebSockets, which answers every event. It is not a method of
 * the gRPC service.
 */
export const CONFIRMED_EVENTS = 'SendEventsStreamConfirmed';

/** One row of the operation table: the message types of a method, and its handler. */
export interface Operation {
  readonly kind: CallKind;
  readonly request: AnyMessageCodec;
  readonly response: AnyMessageCodec;
  /** Returns the gRPC handler that serves one client. */
  readonly bind: (service: ClientService) => AnyHandler;
}

/** A unary method. Its handler returns the response or throws. */
export function unary<Request, Response>(
  request: CountingCodec<Request>,
  response: MessageCodec<Response>,
  run: (service: ClientService, request: Request, call: UnaryCall<Request, Response>) => Promise<Response>,
): Operation {
  const bind = (service: ClientService) => (call: UnaryCall<Request, Response>) => {
    run(service, call.request, call).then(
      (result) => call.reply(result),
      (caught: unknown) => call.fail(nativeStatus(caught)),
    );
  };
  return { kind: 'unary', request: requestCodec(request), response, bind };
}

/** A streaming method. Its handler reads the requests from the call and writes the responses to it. */
export function streaming<Request, Response>(
  kind: Exclude<CallKind, 'unary'>,
  request: CountingCodec<Request>,
  response: MessageCodec<Response>,
  run: (service: ClientService, call: never) => void,
): Operation {
  const bind = (service: ClientService) => (call: unknown) => run(service, call as never);
  return { kind, request: requestCodec(request), response, bind };
}

/** A codec that does not encode again what it encoded last: one event goes to many subscribers. */
export function sharingBytes<T>(codec: MessageCodec<T>): MessageCodec<T> {
  let last: T | undefined;
  let bytes: Uint8Array = new Uint8Array(0);
  return {
    encode: (value) => {
      if (value !== last) {
        bytes = codec.encode(value);
        last = value;
      }
      return bytes;
    },
    decode: (from) => codec.decode(from),
  };
}
