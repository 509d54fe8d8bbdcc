import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { budgetWebSocket } from '../../../transport/bodies/web-socket-budget.js';
import { browserGuard } from '../../../transport/browser-guard/guard.js';
import { DEFAULT_HTTP_LIMITS, type HttpExchange } from '../../../transport/http/http-listener.js';
import { Http1Server } from '../../../transport/http1/server.js';
import type { PeerConnection } from '../../../transport/net/tcp-listener.js';
import { WebSocketStream } from '../../../transport/net/web-socket-stream.js';
import { webSockets } from '../../kit/on-demand.js';
import { STOMP_LIMITS } from './config.js';
import { StompConnection } from './connection.js';
import type { StompContext } from './ports.js';

/** In the order of preference. A client may also offer none. */
const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'];
const HTTP_BODY_BYTES_MAX = 1024;

/** Returns the function that serves a socket of the WebSocket port. Any path is accepted, RabbitMQ's `/ws` among them. */
export function webSocketServer(context: StompContext, host: string): (socket: Socket) => PeerConnection {
  const { clock, log, bodies, browserOrigins, config } = context.amqp;
  const upgraded = new WeakMap<Socket, PeerConnection>();
  const server = new (webSockets().WebSocketServer)({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: config.maxMessageSize + 2 * STOMP_LIMITS.headBytes,
    handleProtocols: (offered) => SUBPROTOCOLS.find((name) => offered.has(name)) ?? false,
  });
  const handle = (exchange: HttpExchange): void => {
    const isWanted = exchange.header('upgrade')?.toLowerCase() === 'websocket';
    const detached = isWanted ? exchange.upgrade() : undefined;
    if (detached === undefined) {
      const text = 'This port serves STOMP over WebSocket. SockJS is not supported';
      exchange.reply(426, ['Upgrade', 'websocket', 'Connection', 'Upgrade'], text);
      return;
    }
    const { socket: transport, rest } = detached;
    // The parts of a request that the WebSocket handshake reads.
    const request = { method: exchange.method, url: exchange.url, headers: exchange.headers };
    server.handleUpgrade(request as unknown as IncomingMessage, transport, rest, (client) => {
      const socket = new WebSocketStream(client, context.config.webSocketFrames);
      const connection = new StompConnection(context, { listener: 'stomp-websocket', socket, transport });
      budgetWebSocket(client, transport, { bodies, clock, hasLoggedIn: () => connection.running });
      upgraded.set(transport, connection);
    });
  };
  const http = new Http1Server({
    ...{ clock, log, bodies, handle },
    limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: HTTP_BODY_BYTES_MAX },
    head: browserGuard({ browserOrigins, host, log }),
    refuseOversize: (exchange) => exchange.reply(413, [], ''),
  });
  return (socket) => {
    const first = http.serve(socket, Buffer.alloc(0));
    return {
      drain: () => (upgraded.get(socket) ?? first).drain(),
      destroy: () => {
        upgraded.get(socket)?.destroy();
        socket.destroy();
      },
    };
  };
}
