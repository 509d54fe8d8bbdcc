import type { Duplex } from 'node:stream';
import { realTime } from '../../../base/clock.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import { isJoinExpected } from '../../../transport/amqp10/connection.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import type { Shared } from '../shared.ts';
import type { HttpServer } from './http-server.ts';
import { acceptWebSocket, replyUpgradeRequired } from '../../../transport/web-socket/acceptor.ts';
import { WebSocketStream } from '../../../transport/web-socket/stream.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** As in Azure, a connection is closed if it has shown no token after this long. Where none is needed, it must have sent something. */
export const FIRST_TOKEN_MS_MAX = 20_000;
/** AMQP begins with its name. No method of the management API begins with the same letter. */
const AMQP_FIRST_BYTE = 0x41;
const TLS_FIRST_BYTE = 0x16;
const WEB_SOCKETS = {
  subprotocols: ['AMQPWSB10', 'amqp'],
  // Clients send one or a few AMQP frames in a WebSocket message, however large their messages are.
  messageBytesMax: 8 * 1024 * 1024,
};

/** Serves AMQP on `stream`, which is the socket or the bytes of a WebSocket. */
type OpenAmqp = (context: SessionContext, shared: Shared, stream: Duplex) => Session;

/** The HTTP server is not part of `Shared`, because its requests use that. */
export interface SharedWithHttp extends Shared {
  readonly http: HttpServer;
}

/** Serves a connection as AMQP or as HTTP, depending on its first byte. */
export function openSession(given: SessionContext, common: SharedWithHttp, openAmqp: OpenAmqp): Session {
  const { socket, bodies, clock, log, loginDeadline } = given;
  const keys = common.keys.on(socket);
  const shared = keys === common.keys ? common : { ...common, keys };
  loginDeadline.start(FIRST_TOKEN_MS_MAX);
  let isTrusted = !shared.keys.isTokenRequired;
  let amqp: Session | undefined;
  let http: PeerConnection | undefined;
  const context: SessionContext = {
    ...given,
    logIn: async (credentials) => {
      const client = await given.logIn(credentials);
      isTrusted = true;
      return client;
    },
  };
  const serveAmqp = (stream: Duplex): void => void (amqp = over(stream, openAmqp(context, shared, stream)));
  const begin = (head: Buffer): void => {
    if (isTrusted) loginDeadline.end();
    if (head[0] === AMQP_FIRST_BYTE) {
      inputOf(socket).putBack(head);
      serveAmqp(socket);
    } else if (head[0] === TLS_FIRST_BYTE) {
      logRefusal(
        { log, clock: realTime(clock) },
        'SECURITY_CERT_FILENAME',
        'a Service Bus client uses TLS, but no certificate is configured',
      );
      socket.destroy();
    } else
      http = shared.http.serve(socket, head, {
        shared,
        logIn: context.logIn,
        upgrade: (exchange) => {
          const rules = { ...WEB_SOCKETS, bodies, clock, hasLoggedIn: () => isTrusted };
          if (
            !acceptWebSocket(exchange, rules, (webSocket) =>
              serveAmqp(new WebSocketStream(webSocket, exchange.socket)),
            )
          )
            replyUpgradeRequired(exchange, 'This path serves AMQP over WebSockets.');
        },
      });
  };
  const onFirstBytes = (head: Buffer): void => {
    try {
      begin(head);
    } catch (error) {
      log.error('Internal error while opening a Service Bus connection', { error });
      socket.destroy();
    }
  };
  if (isJoinExpected(socket)) {
    if (isTrusted) loginDeadline.end();
    serveAmqp(socket);
  } else eventsOf(socket).once('data', onFirstBytes);
  return {
    describe: () => amqp?.describe() ?? { consumes: [] },
    endDeliveries: () => amqp?.endDeliveries?.(),
    drain: () => {
      const peer = amqp ?? http;
      if (peer === undefined) socket.destroy();
      else peer.drain();
    },
    destroy: () => {
      amqp?.destroy();
      socket.destroy();
    },
  };
}

/** A session on a WebSocket ends only after the messages that its connection had read. */
function over(stream: Duplex, session: Session): Session {
  if (!(stream instanceof WebSocketStream)) return session;
  return { ...session, destroy: () => stream.afterInput(() => session.destroy()) };
}
