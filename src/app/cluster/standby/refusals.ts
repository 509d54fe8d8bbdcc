import { createServer, type Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import type { TryAgain } from '../../../connectors/kit/descriptor.ts';
import { statusOnly } from '../../../transport/grpc/header-blocks.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import { Http2Connection } from '../../../transport/http2/connection.ts';
import { HTTP2_LIMITS } from '../../../transport/http2/limits.ts';
import { PrefaceReader } from '../../../transport/http2/preface.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** The error that clients get while the cluster has no leader. */
export const NO_LEADER =
  'The cluster cannot serve requests at the moment: it has no leader, or this node cannot reach NATS. Retry in a few seconds';
/** A refused connection that is still open after this time is closed. */
const REFUSAL_MS = 5_000;

type HttpAnswer = Exclude<TryAgain, string>;

const jsonAnswer: HttpAnswer = (message) => ({
  contentType: 'application/json',
  body: JSON.stringify({ error: 'unavailable', message }),
});

/** Answers clients that cannot be served now with their protocol's retryable error: HTTP 503, gRPC UNAVAILABLE, or a closed connection. */
export class Refusals {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #servers = new Map<HttpAnswer, Server>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Takes over a paused socket. */
  take(kind: TryAgain, socket: Socket): void {
    if (kind === 'close') {
      socket.destroy();
      return;
    }
    const timer = this.#clock.after(REFUSAL_MS, () => socket.destroy());
    eventsOf(socket).once('close', () => timer.cancel());
    if (kind === 'grpc') this.#takeEither(socket);
    else this.#refuseRequests(socket, kind === 'http' ? jsonAnswer : kind);
    inputOf(socket).set('opening', false);
  }

  /** gRPC ports also serve HTTP/1. */
  #takeEither(socket: Socket): void {
    const preface = new PrefaceReader();
    const read = (chunk: Buffer): void => {
      const greeting = preface.push(chunk);
      if (greeting.kind === 'unknown-yet') return;
      socket.off('data', read);
      if (greeting.kind === 'http2') {
        this.#refuseCalls(socket, greeting.rest);
        return;
      }
      inputOf(socket).putBack(greeting.bytes);
      this.#refuseRequests(socket, jsonAnswer);
    };
    eventsOf(socket).on('data', read);
  }

  #refuseRequests(socket: Socket, answer: HttpAnswer): void {
    const server = this.#servers.getOrInsertComputed(answer, () => unavailableServer(answer));
    server.emit('connection', socket);
  }

  #refuseCalls(socket: Socket, rest: Buffer): void {
    const [clock, log] = [this.#clock, this.#log];
    const connection = new Http2Connection({
      socket,
      limits: HTTP2_LIMITS,
      clock,
      log,
      open: (stream) => {
        stream.respond(statusOnly({ code: status.UNAVAILABLE, details: NO_LEADER }), true);
        // Makes the client reconnect, so that its next call can be forwarded.
        connection.drain();
        return undefined;
      },
    });
    eventsOf(socket).on('data', (chunk: Buffer) => connection.read(chunk));
    eventsOf(socket).once('close', () => connection.gone());
    connection.read(rest);
  }
}

function unavailableServer(answer: HttpAnswer): Server {
  return createServer((request, response) => {
    request.resume();
    const { contentType, body } = answer(NO_LEADER, request.headers['content-type'] ?? '');
    response.writeHead(503, { 'content-type': contentType, 'retry-after': '1', connection: 'close' });
    response.end(body);
  });
}
