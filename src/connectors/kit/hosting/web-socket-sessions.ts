import type { Socket } from 'node:net';
import { browserGuard } from '../../../transport/browser-guard/guard.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../transport/http1/limits.ts';
import { Http1Server } from '../../../transport/http1/server.ts';
import { acceptWebSocket, replyUpgradeRequired } from '../../../transport/web-socket/acceptor.ts';
import { WebSocketStream, type Framing } from '../../../transport/web-socket/stream.ts';
import type { OpenSession, PortContext, Session, SessionContext } from './protocol.ts';

/** A handshake has no body. A request with a small one is still told what the port serves. */
const BODY_BYTES_MAX = 1024;

/** A session that has begun. Until `hasLoggedIn`, only small WebSocket messages are read. */
export interface Upgraded {
  readonly session: Session;
  readonly hasLoggedIn: () => boolean;
}

export interface WebSocketProtocol extends Framing {
  readonly subprotocols: readonly string[];
  readonly messageBytesMax: number;
  /** The answer to a request that asks for no WebSocket. */
  readonly hint: string;
  open(context: SessionContext, stream: WebSocketStream): Upgraded;
}

/** The sessions of a port that carries one protocol's bytes in WebSocket messages, on any path. The login deadline includes the handshake. */
export function webSocketSessions(port: PortContext, protocol: WebSocketProtocol): OpenSession {
  const { clock, log, bodies } = port;
  const { subprotocols, messageBytesMax } = protocol;
  const upgrades = new WeakMap<Socket, (exchange: HttpExchange) => void>();
  const server = new Http1Server({
    limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: BODY_BYTES_MAX },
    clock,
    log,
    bodies,
    head: browserGuard(port),
    handle: (exchange) => upgrades.get(exchange.socket)?.(exchange),
    refuseOversize: (exchange) => exchange.reply(413, [], ''),
  });
  return (context) => {
    let upgraded: Upgraded | undefined;
    let stream: WebSocketStream | undefined;
    const hasLoggedIn = (): boolean => upgraded?.hasLoggedIn() === true;
    const rules = { bodies, clock, subprotocols, messageBytesMax, hasLoggedIn };
    context.loginDeadline.start();
    upgrades.set(context.socket, (exchange) => {
      const isAnswered = acceptWebSocket(exchange, rules, (webSocket) => {
        // A write to a broken connection fails, and the socket's close event follows.
        stream = new WebSocketStream(webSocket, context.socket, protocol).on('error', () => undefined);
        upgraded = protocol.open(context, stream);
      });
      if (!isAnswered) replyUpgradeRequired(exchange, protocol.hint);
    });
    const http = server.serve(context.socket);
    return {
      describe: () => upgraded?.session.describe() ?? { consumes: [] },
      endDeliveries: () => upgraded?.session.endDeliveries?.(),
      drain: () => (upgraded?.session ?? http).drain(),
      destroy: () => stream?.afterInput(() => upgraded?.session.destroy()),
    };
  };
}
