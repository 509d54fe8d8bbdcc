import type { IncomingMessage } from 'node:http';
import { createRequire } from 'node:module';
import type * as Ws from 'ws';
import type { HttpExchange } from '../http1/exchange.ts';
import { budgetWebSocket, type WebSocketBudgetOptions } from './budget.ts';
import { holderOf, linkHolder } from '../../base/memory/holder.ts';
import { inputOf } from '../net/connection-input.ts';
import { measureOutput } from '../net/socket-memory.ts';
import { eventsOf, joinScope } from '../net/connection-scope.ts';

export interface WebSocketRules extends WebSocketBudgetOptions {
  readonly messageBytesMax: number;
  /** In the order of preference. A client may also offer none. Absent: the client's first is accepted. */
  readonly subprotocols?: readonly string[];
}

let library: typeof Ws | undefined;

/**
 * Answers a WebSocket handshake, with 400 if it is malformed. Returns false, and answers nothing, if the request asks for no WebSocket or
 * others are pending on its connection. The browser guard must have seen the request, because any web page may open a WebSocket.
 */
export function acceptWebSocket(
  exchange: HttpExchange,
  rules: WebSocketRules,
  open: (webSocket: Ws.WebSocket) => void,
): boolean {
  const detached = exchange.header('upgrade')?.toLowerCase() === 'websocket' ? exchange.upgrade() : undefined;
  if (detached === undefined) return false;
  const { socket, rest } = detached;
  library ??= createRequire(import.meta.url)('ws') as typeof Ws;
  const handshake = new library.WebSocketServer({
    noServer: true,
    clientTracking: false,
    // Compressing small messages costs more than it saves, and memory for each connection.
    perMessageDeflate: false,
    maxPayload: rules.messageBytesMax,
    handleProtocols: (offered) =>
      (rules.subprotocols ?? [...offered]).find((name) => offered.has(name)) ?? false,
  });
  // The parts of a request that the handshake reads.
  const request = { method: exchange.method, url: exchange.url, headers: exchange.headers };
  inputOf(socket).putBack(rest);
  handshake.handleUpgrade(request as unknown as IncomingMessage, socket, Buffer.alloc(0), (webSocket) => {
    joinScope(webSocket, socket);
    inputOf(socket).readThrough(webSocket);
    linkHolder(webSocket, holderOf(socket));
    // The library has answered with a pong.
    eventsOf(webSocket).on('ping', () => measureOutput(socket));
    budgetWebSocket(webSocket, socket, rules);
    open(webSocket);
  });
  return true;
}

export function replyUpgradeRequired(exchange: HttpExchange, text: string): void {
  exchange.reply(426, ['Upgrade', 'websocket', 'Connection', 'Upgrade'], text);
}
