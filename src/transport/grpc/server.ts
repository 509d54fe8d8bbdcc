import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { BodyBudget } from '../../base/body-budget.ts';
import type { ServiceDefinition } from './service-definition.ts';
import type { GrpcStatus } from './status-codes.ts';
import { fieldOf, type RequestHead } from '../http2/request-head.ts';
import type { Http2Stream, StreamServer } from '../http2/stream.ts';
import { ANONYMOUS_BODY_BYTES_MAX, type CredentialCheck } from '../net/credentials.ts';
import { BidiServerCall } from './bidi-call.ts';
import type { CallContext } from './context.ts';
import { Deadlines } from './deadlines.ts';
import type { ServiceHandlers } from './handlers.ts';
import { statusOnly } from './header-blocks.ts';
import { NotGrpcRequest } from './not-grpc-request.ts';
import { PlainRequest, type PlainRequests } from './plain-request.ts';
import { isRefusal, routeOf, type Refusal, type Route, type ServedMethod } from './route.ts';
import { ServerStreamServerCall, UnaryServerCall } from './single-request-calls.ts';
import { originOfSocket } from '../net/consumer-connection.ts';
import { GrowingBuffer } from '../../base/growing-buffer.ts';

export interface GrpcServerOptions {
  readonly maxReceiveBytes: number;
  readonly sizeSetting?: string | undefined;
  readonly onOversize?: CallContext['onOversize'];
  /** Bytes of unfinished messages on one connection. */
  readonly heldBytesMax: number;
  readonly bodies: BodyBudget;
  /** Refuses calls by their metadata. Absent: anybody may call. */
  readonly check?: CredentialCheck<GrpcStatus> | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Serves requests that are not gRPC. Without it, they get status 415. */
  readonly plain?: PlainRequests | undefined;
}

/** A call whose credentials are being verified. Its bytes are kept unread, and flow control bounds them. */
class GuardedStream implements StreamServer {
  readonly #stream: Http2Stream;
  readonly #unread = new GrowingBuffer();
  #flowBytes = 0;

  /** `open` creates the call once `verdict` has resolved without a refusal. */
  constructor(stream: Http2Stream, verdict: Promise<GrpcStatus | undefined>, open: () => StreamServer) {
    this.#stream = stream;
    void verdict.then((refusal) => {
      if (refusal !== undefined) stream.respond(statusOnly(refusal), true);
      else if (!stream.isOver) this.#handOver(open());
    });
  }

  onData(piece: Buffer, flowBytes: number): void {
    this.#unread.append(piece, 0, piece.length);
    this.#flowBytes += flowBytes;
  }

  onEnd(): void {
    // `#handOver` reads this from `stream.remoteEnded`.
  }

  onOver(): void {
    // The buffered bytes are garbage-collected with this object.
  }

  onRoom(): void {
    // Nothing is written.
  }

  #handOver(call: StreamServer): void {
    const stream = this.#stream;
    stream.server = call;
    if (this.#flowBytes > 0) call.onData(this.#unread.view(), this.#flowBytes);
    if (stream.remoteEnded && !stream.isOver) call.onEnd();
  }
}

/** Holds a listener's services and routes requests to their handlers. */
export class GrpcServer {
  readonly #options: GrpcServerOptions;
  readonly #methods = new Map<string, ServedMethod>();
  readonly #deadlines: Deadlines;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock);
  }

  /** Adds a service. Methods without a handler answer UNIMPLEMENTED. The `open` ones need no credentials. */
  addService(
    service: ServiceDefinition,
    handlers: ServiceHandlers,
    open?: ReadonlySet<string> | 'all',
  ): void {
    const { check, maxReceiveBytes } = this.#options;
    for (const [name, method] of Object.entries(service)) {
      const handler = handlers[name];
      if (handler === undefined) continue;
      const isExempt = check !== undefined && (open === 'all' || open?.has(name) === true);
      this.#methods.set(method.path, {
        method,
        handler,
        check: isExempt ? undefined : check,
        requestBytesMax: isExempt ? Math.min(maxReceiveBytes, ANONYMOUS_BODY_BYTES_MAX) : maxReceiveBytes,
        sizeSetting: isExempt ? undefined : this.#options.sizeSetting,
      });
    }
  }

  /** Returns the function that opens the calls of one connection. `peerName` is the name in its client certificate. */
  connection(
    socket: Socket,
    peerName?: string,
  ): (stream: Http2Stream, head: RequestHead) => StreamServer | undefined {
    const { maxReceiveBytes, heldBytesMax, bodies, log, plain } = this.#options;
    const context: CallContext = {
      bodies,
      uncountedBytes: 0,
      heldBytesMax: heldBytesMax + maxReceiveBytes,
      deadlines: this.#deadlines,
      log,
      onOversize: this.#options.onOversize,
      socket,
      heldBytes: 0,
      peerName,
    };
    // A client's calls usually have identical headers, which the connection decodes to the same object.
    let lastHead: RequestHead | undefined;
    let lastRoute: Route | Refusal = 'not-grpc';
    return (stream, head) => {
      if (head !== lastHead) {
        lastRoute = routeOf(head, this.#methods);
        lastHead = head;
      }
      if (!isRefusal(lastRoute)) return admitCall(stream, head, lastRoute, context);
      if (lastRoute === 'not-grpc') {
        if (plain === undefined) return new NotGrpcRequest(stream);
        const request = new PlainRequest(stream, head, plain, context);
        stream.server = request;
        request.open();
        return request;
      }
      stream.respond(statusOnly(lastRoute), true);
      return undefined;
    };
  }

  stop(): void {
    this.#deadlines.stop();
  }
}

/** Opens the call if its credentials are valid. */
function admitCall(
  stream: Http2Stream,
  head: RequestHead,
  route: Route,
  context: CallContext,
): StreamServer | undefined {
  const verdict = route.check?.({
    authorization: fieldOf(head.fields, 'authorization'),
    peerName: context.peerName,
    origin: originOfSocket(context.socket),
  });
  if (verdict === undefined) return openCall(stream, head, route, context);
  if (verdict instanceof Promise)
    return new GuardedStream(stream, verdict, opener(stream, head, route, context));
  stream.respond(statusOnly(verdict), true);
  return undefined;
}

/** A separate function, so that only calls that wait for verification allocate a closure context. */
function opener(
  stream: Http2Stream,
  head: RequestHead,
  route: Route,
  context: CallContext,
): () => StreamServer {
  return () => openCall(stream, head, route, context);
}

function openCall(stream: Http2Stream, head: RequestHead, route: Route, context: CallContext): StreamServer {
  switch (route.method.kind) {
    case 'unary':
      return new UnaryServerCall(stream, head, route, context);
    case 'server-stream':
      return new ServerStreamServerCall(stream, head, route, context);
    case 'bidi': {
      const call = new BidiServerCall(stream, head, route, context);
      stream.server = call;
      call.open();
      return call;
    }
  }
}
