import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { FastifyInstance } from 'fastify';
import type { MemoryAccount } from '../../base/memory/account.ts';
import { nextTurn } from '../../base/turn.ts';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { browserGuard, type BrowserSettings, type GetKind } from '../browser-guard/guard.ts';
import { headRequestOf } from '../browser-guard/node-request.ts';
import { DEFAULT_HTTP_LIMITS } from '../http1/limits.ts';
import { loadFastifyInSteps } from './fastify.ts';
import type { ListenerName } from '../net/consumer-connection.ts';
import { TcpListener, type PeerConnection } from '../net/tcp-listener.ts';
import type { TlsSource } from '../net/tls-gate.ts';
import { inputOf } from '../net/connection-input.ts';
import { ChargedResponse } from './charged-response.ts';
import { isWebSocketHandshake, serveUpgrades } from './upgrades.ts';
import { joinScope, scopeOf } from '../net/connection-scope.ts';

const HTTP_LIMITS = {
  headersTimeout: DEFAULT_HTTP_LIMITS.headersTimeoutMs,
  requestTimeout: DEFAULT_HTTP_LIMITS.requestTimeoutMs,
  // By default, Node checks these two timeouts only every 30 seconds.
  connectionsCheckingInterval: 1_000,
  keepAliveTimeout: 72_000,
  maxHeaderSize: DEFAULT_HTTP_LIMITS.headerBytesMax,
};

export interface ApiOptions extends BrowserSettings {
  readonly kindOfGet: (url: string) => GetKind;
  /** A drain waits for running requests. Leave it off where clients hold long polls or event streams. */
  readonly finishesRequests?: boolean;
  /** The handler may take over the socket of a WebSocket request to this path. */
  readonly webSocketPath?: string;
}

/** A low-traffic HTTP API: Node's HTTP server behind the browser guard, on sockets that a listener has accepted. */
export class ApiConnections {
  readonly #http: Server;
  readonly #responses = new WeakMap<Socket, ServerResponse>();
  #hasServed = false;

  constructor(options: ApiOptions, serve: RequestListener) {
    const guard = browserGuard(options, options);
    // Node's server reads the socket without its events.
    const guarded: RequestListener = (request, response) =>
      scopeOf(request.socket).run(() => {
        joinScope(response, request.socket);
        if (options.finishesRequests === true) this.#responses.set(request.socket, response);
        guard(headRequestOf(request, response));
        if (!response.headersSent) serve(request, response);
      });
    const { webSocketPath } = options;
    this.#http = createServer(
      {
        ...HTTP_LIMITS,
        ServerResponse: ChargedResponse,
        shouldUpgradeCallback: (request) => isWebSocketHandshake(request, webSocketPath),
      },
      guarded,
    );
    if (webSocketPath !== undefined) serveUpgrades(this.#http, guarded);
  }

  serve(socket: Socket): PeerConnection {
    // Node enforces the request timeout only after this event.
    if (!this.#hasServed) this.#http.emit('listening');
    this.#hasServed = true;
    inputOf(socket).stopPausing();
    this.#http.emit('connection', socket);
    return { drain: () => this.#drain(socket), destroy: () => socket.destroy() };
  }

  stop(): void {
    this.#http.close();
  }

  #drain(socket: Socket): void {
    const response = this.#responses.get(socket);
    // Node then closes the connection after the response.
    if (response?.headersSent === false) response.setHeader('connection', 'close');
    else socket.destroySoon();
  }
}

export interface ApiListenerOptions extends ApiOptions {
  readonly port: number;
  readonly clock: Clock;
  readonly tls?: TlsSource | undefined;
  readonly connectionsMax: number;
  readonly memory?: MemoryAccount | undefined;
  /** Without it, receives are not charged to their connections. */
  readonly name?: ListenerName | undefined;
}

/** The port of the admin API, which belongs to no connector. */
export class ApiListener extends TcpListener {
  readonly #api: ApiConnections;

  constructor(options: ApiListenerOptions, serve: RequestListener) {
    const api = new ApiConnections(options, serve);
    super({
      ...options,
      tls: options.tls && { source: options.tls, protocols: ['http/1.1'] },
      accept: (socket) => api.serve(socket),
    });
    this.#api = api;
  }

  override async stop(): Promise<void> {
    await super.stop();
    this.#api.stop();
  }
}

/** Serves requests with a Fastify application that is built at the first request, because Fastify is costly to load. */
export function lazyApp(log: Log, build: () => Promise<{ readonly app: FastifyInstance }>): RequestListener {
  let loading: ReturnType<typeof build> | undefined;
  return (request, response) => {
    loading ??= loadFastifyInSteps()
      .then(build)
      .then(async (built) => {
        await nextTurn();
        await built.app.ready();
        await nextTurn();
        return built;
      });
    loading.then(
      ({ app }) => {
        // The client may have gone, or the listener stopped, while the application was loading.
        if (!request.socket.destroyed) app.routing(request, response);
      },
      (error: unknown) => {
        loading = undefined;
        log.error('Failed to load an HTTP API', { error });
        response.destroy();
      },
    );
  };
}
