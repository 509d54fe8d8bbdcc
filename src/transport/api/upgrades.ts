/** WebSockets on one path of Node's HTTP server. */
import { ServerResponse, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { eventsOf } from '../net/connection-scope.ts';

/** Whether the request's socket is no longer read as HTTP. */
export function isUpgrade(request: IncomingMessage): boolean {
  return 'upgrade' in request && request.upgrade === true;
}

/**
 * Whether a request that asks for an upgrade gets one. Any other stays an ordinary request, such as the offer of HTTP/2 that Java's client
 * makes. A WebSocket handshake has no body, and while a body is outstanding, Node would pass a stream that is no socket.
 */
export function isWebSocketHandshake({ url, headers }: IncomingMessage, path: string | undefined): boolean {
  const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) !== 0;
  return !hasBody && url?.split('?')[0] === path && headers.upgrade?.toLowerCase() === 'websocket';
}

/** Gives `serve` each upgrade as a request. It may take over the socket, or answer, which closes the connection. */
export function serveUpgrades(server: Server, serve: RequestListener): void {
  server.on('upgrade', (request: IncomingMessage, socket: Socket) => {
    // The server has removed its own listener.
    eventsOf(socket).on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    try {
      response.assignSocket(socket);
    } catch {
      // The response to an earlier request of the connection is still open.
      socket.destroy();
      return;
    }
    eventsOf(response).once('finish', () => socket.destroySoon());
    serve(request, response);
  });
}
