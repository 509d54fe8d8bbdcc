/** WebSockets on one path of Node's HTTP server. */
import { IncomingMessage, ServerResponse, type RequestListener, type Server } from 'node:http';
import type { Socket } from 'node:net';

/** Whether the request's socket is no longer read as HTTP. */
export function isUpgrade(request: IncomingMessage): boolean {
  return 'upgrade' in request && request.upgrade === true;
}

/**
 * A server that listens for upgrades gets every one, also the offer of HTTP/2 that Java's client makes with an ordinary request. With this
 * class of requests, all but the WebSockets on `path` stay ordinary requests.
 */
export function requestsUpgradedAt(path: string): typeof IncomingMessage {
  const asking = new WeakSet<IncomingMessage>();
  return class extends IncomingMessage {
    get upgrade(): boolean {
      if (!asking.has(this)) return false;
      if (this.method === 'CONNECT') return true;
      return this.url?.split('?')[0] === path && this.headers.upgrade?.toLowerCase() === 'websocket';
    }

    set upgrade(isAsked: boolean) {
      if (isAsked) asking.add(this);
      else asking.delete(this);
    }
  };
}

/** Gives `serve` each upgrade as a request. It may take over the socket, or answer, which closes the connection. */
export function serveUpgrades(server: Server, serve: RequestListener): void {
  server.on('upgrade', (request: IncomingMessage, socket: Socket) => {
    // The server has removed its own listener.
    socket.on('error', () => socket.destroy());
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    try {
      response.assignSocket(socket);
    } catch {
      // The response to an earlier request of the connection is still open.
      socket.destroy();
      return;
    }
    response.once('finish', () => socket.destroySoon());
    serve(request, response);
  });
}
