import type { Duplex } from 'node:stream';
import { realTime } from '../../../base/clock.js';
import { logRefusal } from '../../../base/refusal-log.js';
import { isJoinExpected } from '../../../transport/amqp10/connection.js';
import type { Session, SessionContext } from '../../kit/hosting/protocol.js';
import type { PeerConnection } from '../../../transport/net/tcp-listener.js';
import type { Shared } from '../shared.js';
import { acceptWebSocket } from './web-sockets.js';

/** As in Azure, a connection is closed if it has shown no token after this long. Where none is needed, it must have sent something. */
export const FIRST_TOKEN_MS_MAX = 20_000;
/** AMQP begins with its name. No method of the management API begins with the same letter. */
const AMQP_FIRST_BYTE = 0x41;
const TLS_FIRST_BYTE = 0x16;

/** Serves AMQP on `stream`, which is the paused socket or the bytes of a WebSocket. */
type OpenAmqp = (context: SessionContext, shared: Shared, stream: Duplex) => Session;

/** Serves a connection as AMQP or as HTTP, depending on its first byte. */
export function openSession(given: SessionContext, common: Shared, openAmqp: OpenAmqp): Session {
  const { socket, bodies, clock, log } = given;
  const keys = common.keys.on(socket);
  const shared = keys === common.keys ? common : { ...common, keys };
  const deadline = realTime(clock).after(FIRST_TOKEN_MS_MAX, () => socket.destroy());
  let isTrusted = !shared.keys.isTokenRequired;
  let amqp: Session | undefined;
  let http: PeerConnection | undefined;
  const context: SessionContext = {
    ...given,
    logIn: async (credentials) => {
      const client = await given.logIn(credentials);
      isTrusted = true;
      deadline.cancel();
      return client;
    },
  };
  const serveAmqp = (stream: Duplex): void => void (amqp = openAmqp(context, shared, stream));
  const begin = (head: Buffer): void => {
    if (isTrusted) deadline.cancel();
    if (head[0] === AMQP_FIRST_BYTE) {
      socket.pause().unshift(head);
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
        upgrade: (exchange) =>
          acceptWebSocket(exchange, { bodies, clock, hasLoggedIn: () => isTrusted }, serveAmqp),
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
    if (isTrusted) deadline.cancel();
    serveAmqp(socket);
  } else socket.once('data', onFirstBytes).resume();
  return {
    describe: () => amqp?.describe() ?? { consumes: [] },
    drain: () => {
      const peer = amqp ?? http;
      if (peer === undefined) socket.destroy();
      else peer.drain();
    },
    destroy: () => {
      deadline.cancel();
      amqp?.destroy();
      socket.destroy();
    },
  };
}
