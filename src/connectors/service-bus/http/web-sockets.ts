import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocketServer } from 'ws';
import { budgetWebSocket, type WebSocketBudgetOptions } from '../../../transport/bodies/web-socket-budget.js';
import type { HttpExchange } from '../../../transport/http/http-listener.js';
import { WebSocketStream } from '../../../transport/net/web-socket-stream.js';
import { webSockets } from '../../kit/on-demand.js';

/** The names of AMQP 1.0 among WebSocket subprotocols. */
const SUBPROTOCOLS: readonly string[] = ['AMQPWSB10', 'amqp'];
/** Clients send one or a few AMQP frames in a WebSocket message, however large their messages are. */
const MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

let server: WebSocketServer | undefined;

/** Completes a WebSocket handshake and gives `accept` the bytes of its messages as a stream. */
export function acceptWebSocket(
  exchange: HttpExchange,
  budget: WebSocketBudgetOptions,
  accept: (stream: Duplex) => void,
): void {
  const detached = exchange.header('upgrade')?.toLowerCase() === 'websocket' ? exchange.upgrade() : undefined;
  if (detached === undefined) {
    exchange.reply(
      426,
      ['Upgrade', 'websocket', 'Connection', 'Upgrade'],
      'This path serves AMQP over WebSockets.',
    );
    return;
  }
  server ??= new (webSockets().WebSocketServer)({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES_MAX,
    handleProtocols: (offered) => [...offered].find((name) => SUBPROTOCOLS.includes(name)) ?? false,
  });
  const { socket, rest } = detached;
  // The parts of a request that the handshake reads.
  const request = { method: exchange.method, url: exchange.url, headers: exchange.headers };
  server.handleUpgrade(request as unknown as IncomingMessage, socket, rest, (webSocket) => {
    budgetWebSocket(webSocket, socket, budget);
    accept(new WebSocketStream(webSocket));
    // The HTTP connection may have paused the socket while it checked the request.
    socket.resume();
  });
}
