import type { Socket } from 'node:net';
import type { ClientConnection } from '../net/client-connection.js';
import { Http1Server, type Http1ServerOptions } from '../http1/server.js';
import { TcpListener } from '../net/tcp-listener.js';
import type { TlsSource } from '../net/tls-gate.js';
import type { ListenerName } from '../net/consumer-connection.js';

export { DEFAULT_HTTP_LIMITS } from '../http1/limits.js';
export type { HttpLimits } from '../http1/limits.js';
export type { HttpExchange } from '../http1/exchange.js';

export interface HttpListenerOptions extends Http1ServerOptions {
  /** Lets traces name its connections. */
  readonly name?: ListenerName | undefined;
  readonly host: string;
  /** 0 = a free one. */
  readonly port: number;
  /** Additional ports that serve the same requests. */
  readonly extraPorts?: readonly number[] | undefined;
  /** The setting that `limits.connectionsMax` comes from, if any. */
  readonly connectionsSetting?: string;
  /** Connections are HTTPS. */
  readonly tls?: TlsSource | undefined;
}

const NO_BYTES = Buffer.alloc(0);

/**
 * A bare HTTP/1.1 listener: whole requests in, whole answers out, keep-alive, every limit named, and a drain that lets
 * running calls end. No routing, no framework and no `node:http`: each costs as much as the work of a call.
 */
export class HttpListener {
  readonly #server: Http1Server;
  readonly #listener: TcpListener;

  constructor(options: HttpListenerOptions) {
    const { host, port, limits, clock, log, tls } = options;
    this.#server = new Http1Server(options);
    this.#listener = new TcpListener({
      name: options.name,
      host,
      port,
      extraPorts: options.extraPorts,
      connectionsMax: limits.connectionsMax,
      connectionsSetting: options.connectionsSetting,
      clock,
      log,
      tls: tls === undefined ? undefined : { source: tls, protocols: ['http/1.1'] },
      accept: (socket) => this.#server.serve(socket, NO_BYTES),
    });
  }

  get connections(): number {
    return this.#listener.connections;
  }

  list(protocol: string): Iterable<ClientConnection> {
    return this.#listener.list(protocol);
  }

  get requests(): number {
    return this.#server.requests;
  }

  get badRequests(): number {
    return this.#server.badRequests;
  }

  get refusedConnections(): number {
    return this.#listener.refusedConnections;
  }

  /** Binds; rejects with the system's error when the port is taken. */
  async start(): Promise<{ readonly host: string; readonly port: number }> {
    await this.#listener.start();
    const { address, port } = this.#listener.address;
    return { host: address, port };
  }

  /** Serves a connection that another node accepted, behind its TLS. */
  admit(socket: Socket): void {
    this.#listener.admit(socket);
  }

  /** Stops accepting, closes idle sockets, waits for running calls; resolves at the latest after `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    await this.#listener.drain(graceMs);
  }

  /** Closes everything at once. Idempotent. */
  async stop(): Promise<void> {
    await this.#listener.stop();
  }
}
