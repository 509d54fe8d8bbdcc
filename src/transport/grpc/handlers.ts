import type { GrpcStatus } from './status-codes.ts';
import type { ConsumerConnection } from '../../core/ports/observer.ts';

/** The request's header fields and the caller's certificate name. */
export interface CallMetadata {
  /** The name in the connection's verified client certificate, if any. */
  readonly peerName?: string | undefined;
  /** The call stands for a message of another protocol, which has counted it for its user's quota. */
  readonly isCounted?: boolean;
  /** Describes the connection, once for all its calls. */
  connection?(): ConsumerConnection | undefined;
  /** The first value of a field, by its name in lower case. */
  get(name: string): string | undefined;
}

/** A call with one request and one response. Only the first call of `reply` or `fail` has an effect. */
export interface UnaryCall<Request, Response> {
  readonly request: Request;
  readonly metadata: CallMetadata;
  /** The client cancelled or disconnected, or the deadline passed. If that has happened already, the listener is called at once. */
  on(event: 'cancelled', listener: () => void): unknown;
  off(event: 'cancelled', listener: () => void): unknown;
  reply(response: Response): void;
  fail(status: GrpcStatus): void;
}

/** A stream's events. `cancelled` fires when the client cancels or `cut` is called. `close` always fires last. */
export type StreamCallEvent = 'cancelled' | 'close' | 'drain' | 'end';

/** A call with one request and a stream of responses. */
export interface ServerStreamCall<Request, Response> {
  readonly request: Request;
  readonly metadata: CallMetadata;
  on(event: StreamCallEvent, listener: () => void): unknown;
  /**
   * Sends a message. `accepted` is called once flow control has let the message through to the connection, possibly
   * before this returns. It is never called if the call ends first. Returns false if the call's buffer is full; `drain`
   * then follows.
   */
  write(message: Response, accepted?: () => void): boolean;
  /** Ends the call with OK, after the messages already written. */
  end(): void;
  /** Ends the call with an error, after the messages already written. */
  fail(status: GrpcStatus): void;
  /** Like `fail`, but for code other than the handler. The handler gets `cancelled`. */
  cut(status: GrpcStatus): void;
}

/** A bidirectional streaming call. `data` delivers a request, and `end` means that the client has half-closed. */
export interface BidiCall<Request, Response> extends Omit<
  ServerStreamCall<never, Response>,
  'request' | 'on'
> {
  on(event: StreamCallEvent, listener: () => void): unknown;
  on(event: 'data', listener: (request: Request) => void): unknown;
  /** Holds back `data` and `end` until `resume`. Flow control then slows the client down. */
  pause(): void;
  resume(): void;
}

export type UnaryHandler<Request, Response> = (call: UnaryCall<Request, Response>) => void;
export type ServerStreamHandler<Request, Response> = (call: ServerStreamCall<Request, Response>) => void;
export type BidiHandler<Request, Response> = (call: BidiCall<Request, Response>) => void;

/** A handler of any method, as stored in `ServiceHandlers`. */
export type AnyHandler =
  | UnaryHandler<never, never>
  | ServerStreamHandler<never, never>
  | BidiHandler<never, never>;

/** Handlers by the name of their method in the service definition. */
export type ServiceHandlers = Readonly<Record<string, AnyHandler>>;
