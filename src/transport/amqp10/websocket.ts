import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import { budgetWebSocket, type WebSocketBudgetOptions } from '../bodies/web-socket-budget.js';
import type { HttpExchange } from '../http/http-listener.js';
import { WebSocketStream } from '../net/web-socket-stream.js';

/** The name in the standard's WebSocket binding, and the one in its drafts. */
const SUBPROTOCOLS: readonly string[] = ['amqp', 'AMQPWSB10'];
/** A WebSocket message may hold any number of frames. Clients put in one, or those of one write. */
const WEB_SOCKET_MESSAGE_BYTES_MAX = 16 * 1024 * 1024;

const server = new WebSocketServer({
  noServer: true,
  clientTracking: false,
  perMessageDeflate: false,
  maxPayload: WEB_SOCKET_MESSAGE_BYTES_MAX,
  handleProtocols: (offered) => [...offered].find((name) => SUBPROTOCOLS.includes(name)) ?? false,
});

/**
 * Answers a request for a WebSocket, and gives `serve` a stream for `serveConnection`. Any other request gets 426, and a malformed
 * handshake 400. The HTTP server must have the browser guard as its head step, because any web page may open a WebSocket.
 */
export function acceptWebSocket(
  exchange: HttpExchange,
  options: WebSocketBudgetOptions,
  serve: (stream: Duplex) => void,
): void {
  const detached = exchange.header('upgrade')?.toLowerCase() === 'websocket' ? exchange.upgrade() : undefined;
  if (detached === undefined) {
    const headers = ['Upgrade', 'websocket', 'Connection', 'Upgrade'];
    exchange.reply(426, headers, 'This path serves AMQP 1.0 over a WebSocket');
    return;
  }
  const { socket, rest } = detached;
  // These are the parts of a request that the WebSocket handshake reads.
  const request = { method: exchange.method, url: exchange.url, headers: exchange.headers };
  server.handleUpgrade(request as unknown as IncomingMessage, socket, rest, (webSocket) => {
    budgetWebSocket(webSocket, socket, options);
    serve(new WebSocketStream(webSocket));
  });
}
