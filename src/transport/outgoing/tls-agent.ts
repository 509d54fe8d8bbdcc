import type { ClientRequestArgs } from 'node:http';
import { Agent } from 'node:https';
import type { Duplex } from 'node:stream';

export interface ConnectingOptions extends ClientRequestArgs {
  /** Gets the socket that is opened for this request. */
  onConnecting?(socket: Duplex): void;
}

/**
 * Tells a request about its socket at once. Through a proxy, Node does that only after the TLS handshake, which has no time limit. A
 * request that is given up could then not close its socket.
 */
export class TlsAgent extends Agent {
  override createConnection(
    options: ConnectingOptions,
    done?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    const socket = super.createConnection(options, done);
    if (socket) options.onConnecting?.(socket);
    return socket;
  }
}
