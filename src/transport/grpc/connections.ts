import type { Socket } from 'node:net';
import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import { peerTimeout } from '../../base/peer-timeout.ts';
import type { Log } from '../../base/log.ts';
import { BodyBudget } from '../../base/body-budget.ts';
import type { GrpcStatus } from './status-codes.ts';
import type { PlainRequests } from './plain-request.ts';
import { GrpcServer } from './server.ts';
import { Http2Connection } from '../http2/connection.ts';
import { HTTP2_LIMITS } from '../http2/limits.ts';
import { looksLikeHttp1, PrefaceReader } from '../http2/preface.ts';
import type { CredentialCheck } from '../net/credentials.ts';
import type { PeerConnection } from '../net/tcp-listener.ts';
import { peerNameOf, type TlsSource } from '../net/tls-gate.ts';
import type { OversizeCall } from './context.ts';
import { inputOf } from '../net/connection-input.ts';
import { eventsOf, scopeOf } from '../net/connection-scope.ts';

/** The limits of a gRPC listener. Those of each connection are in `HTTP2_LIMITS`. */
const GRPC_LIMITS = {
  /** Bytes of unfinished messages on one connection, besides one message of the largest size. */
  heldBytesMax: 64 * 1024 * 1024,
  /** How often the connections' keep-alive and idle timeouts are checked. */
  tickMs: 1_000,
} as const;

export interface GrpcOptions {
  /** Largest message accepted, in bytes. Above the protocol's own limit, it lets the protocol word the refusal. */
  readonly maxReceiveBytes: number;
  /** The setting that `maxReceiveBytes` comes from. The refusal names it. */
  readonly sizeSetting?: string;
  /** Told of each request message that is refused for its size, which no handler sees. */
  readonly onOversize?: (call: OversizeCall) => void;
  /** The broker's memory for partly received requests. Absent: no limit. */
  readonly bodies?: BodyBudget | undefined;
  /** Refuses calls by their metadata, before their messages are read. Absent: anybody may call. */
  readonly check?: CredentialCheck<GrpcStatus> | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Says whether a client's certificate names it. */
  readonly tls?: TlsSource | undefined;
  /**
   * Takes over a connection that begins as HTTP/1, e.g. by `server.emit('connection', socket)`, and ends it when the listener
   * drains. Without it such connections are refused.
   */
  readonly http1?: (socket: Socket) => void;
  /** Serves HTTP/2 requests that are not gRPC. Without it, they get status 415. */
  readonly plain?: PlainRequests;
}

const REFUSE_HTTP1 =
  'HTTP/1.1 505 HTTP Version Not Supported\r\nConnection: close\r\nContent-Length: 0\r\n\r\n';

/**
 * Serves gRPC over HTTP/2 with prior knowledge, on sockets that a listener has accepted. Invalid HTTP/2 ends only the connection that sent
 * it. Clients may send keep-alive pings at any rate within the limit on control frames.
 */
export class GrpcConnections {
  readonly server: GrpcServer;
  readonly #options: GrpcOptions;
  /** Each socket's connection. It is undefined until the first bytes have identified the protocol. */
  readonly #sockets = new Map<Socket, Http2Connection | 'http1' | undefined>();
  #ticks: Timer | undefined;

  constructor(options: GrpcOptions) {
    const clock = realTime(options.clock);
    this.#options = { ...options, clock };
    const { maxReceiveBytes, log, plain, check, bodies = new BodyBudget(Infinity, clock) } = options;
    const { heldBytesMax } = GRPC_LIMITS;
    this.server = new GrpcServer({
      maxReceiveBytes,
      sizeSetting: options.sizeSetting,
      onOversize: options.onOversize,
      heldBytesMax,
      bodies,
      check,
      clock,
      log,
      plain,
    });
  }

  /** Closes the connections that are left, which cancels their calls. Idempotent. */
  stop(): void {
    this.#ticks?.cancel();
    this.server.stop();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  /** A drain lets running calls finish, so a connector must end its long-lived streams itself. */
  serve(socket: Socket): PeerConnection {
    if (this.#ticks === undefined) this.#tickLater();
    this.#sockets.set(socket, undefined);
    // Connection resets are normal. The `close` event that follows does the clean-up.
    socket.on('error', () => undefined);
    eventsOf(socket).once('close', () => this.#onClose(socket));
    this.#detectProtocol(socket);
    return { drain: () => this.#drainSocket(socket), destroy: () => void socket.destroy() };
  }

  #drainSocket(socket: Socket): void {
    const connection = this.#sockets.get(socket);
    if (connection === undefined) socket.destroy();
    else if (connection !== 'http1') connection.drain();
  }

  #onClose(socket: Socket): void {
    const connection = this.#sockets.get(socket);
    this.#sockets.delete(socket);
    if (connection instanceof Http2Connection) connection.gone();
  }

  /** Reads the first bytes to tell HTTP/2 from HTTP/1 and from invalid input. */
  #detectProtocol(socket: Socket): void {
    const preface = new PrefaceReader();
    const { clock } = this.#options;
    const timer = peerTimeout(clock, HTTP2_LIMITS.handshakeMs, () => socket.destroy());
    const read = (chunk: Buffer): void => {
      const greeting = preface.push(chunk);
      if (greeting.kind === 'unknown-yet') return;
      timer.cancel();
      socket.off('data', read);
      if (greeting.kind === 'http2') this.#serve(socket, greeting.rest);
      else this.#refuse(socket, greeting.bytes);
    };
    eventsOf(socket).on('data', read);
    eventsOf(socket).once('close', () => timer.cancel());
  }

  #serve(socket: Socket, rest: Buffer): void {
    const { clock, log } = this.#options;
    const open = this.server.connection(socket, peerNameOf(socket, this.#options.tls));
    const connection = new Http2Connection({ socket, limits: HTTP2_LIMITS, clock, log, open });
    this.#sockets.set(socket, connection);
    eventsOf(socket).on('data', (chunk: Buffer) => connection.read(chunk));
    if (rest.length > 0) connection.read(rest);
  }

  #refuse(socket: Socket, bytes: Buffer): void {
    const { http1 } = this.#options;
    if (!looksLikeHttp1(bytes)) {
      socket.destroy();
      return;
    }
    if (http1 !== undefined) {
      this.#sockets.set(socket, 'http1');
      inputOf(socket).putBack(bytes);
      http1(socket);
      return;
    }
    socket.end(REFUSE_HTTP1);
    this.#options.clock.after(HTTP2_LIMITS.lingerMs, () => socket.destroy());
  }

  #tickLater(): void {
    this.#ticks = this.#options.clock.after(GRPC_LIMITS.tickMs, () => {
      const now = this.#options.clock.now();
      for (const [socket, connection] of this.#sockets) {
        if (connection instanceof Http2Connection) scopeOf(socket).run(() => connection.tick(now));
      }
      this.#tickLater();
    });
  }
}
