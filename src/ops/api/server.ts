import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Address } from '../../connectors/kit/connector.js';
import { TcpListener } from '../../connectors/kit/tcp-listener.js';
import type { AdminApi, AdminOptions } from './admin.js';
import { apiBrowserGuard } from './browser-guard.js';
import { findPage, mayBePage } from './pages.js';
import { answerProbe, type ProbeOptions } from './probes.js';

/** A client that has not sent its request by then is cut off. */
const REQUEST_TIMEOUT_MS = 60_000;
/** An idle connection is kept that long. */
const KEEP_ALIVE_MS = 72_000;
/** Open connections. */
const CONNECTIONS_MAX = 1_000;

export interface ApiOptions extends AdminOptions, ProbeOptions {
  readonly host: string;
  readonly port: number;
  /** `BROWSER_ALLOWED_ORIGINS`. Absent: none. */
  readonly browserOrigins?: string | undefined;
  /** Where the built dashboard lies. */
  readonly pages: string;
}

export interface ApiServer {
  start(): Promise<Address>;
  /** Serves a connection that another node accepted, behind its TLS. */
  admit(socket: Socket): void;
  stop(): Promise<void>;
}

/** Health, metrics, the dashboard and the admin API on one port. */
export function createApiServer(options: ApiOptions): ApiServer {
  const { host, port, clock, log, tls } = options;
  const admin = new LazyAdmin(options);
  const admits = apiBrowserGuard(options);
  const showPage = async (
    path: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> => {
    const page = await findPage(options.pages, path);
    if (page === undefined) {
      admin.serve(request, response);
      return;
    }
    response.writeHead(200, { ...page.headers, 'content-length': page.body.length });
    response.end(page.body);
  };
  const server = createServer(
    { requestTimeout: REQUEST_TIMEOUT_MS, keepAliveTimeout: KEEP_ALIVE_MS },
    (request, response) => {
      if (!admits(request, response)) return;
      const isRead = request.method === 'GET' || request.method === 'HEAD';
      const path = request.url?.split('?')[0] ?? '';
      const answer = isRead ? answerProbe(options, path) : undefined;
      if (answer === undefined) {
        if (isRead && mayBePage(path)) void showPage(path, request, response);
        else admin.serve(request, response);
        return;
      }
      void Promise.resolve(answer).then(({ status, type, body }) => {
        response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) });
        response.end(body);
      });
    },
  );
  const listener = new TcpListener({
    host,
    port,
    connectionsMax: CONNECTIONS_MAX,
    clock,
    log,
    tls: tls === undefined ? undefined : { source: tls, protocols: ['http/1.1'] },
    accept: (socket: Socket) => {
      server.emit('connection', socket);
      return { drain: () => socket.destroySoon(), destroy: () => socket.destroy() };
    },
  });
  return {
    start: async () => {
      const bound = await listener.start();
      // Node enforces the request timeout only after this event, and this server gets its sockets from the listener.
      server.emit('listening');
      return { name: 'api', host, port: bound };
    },
    admit: (socket) => listener.admit(socket),
    stop: async () => {
      await admin.close(() => listener.stop());
      server.close();
    },
  };
}

/** The admin API, loaded when it is first asked for: its framework takes more memory than the rest of a broker that nobody administers. */
class LazyAdmin {
  readonly #options: AdminOptions;
  #loading: Promise<AdminApi> | undefined;

  constructor(options: AdminOptions) {
    this.#options = options;
  }

  serve(request: IncomingMessage, response: ServerResponse): void {
    this.#loading ??= this.#load();
    this.#loading.then(
      ({ app }) => app.routing(request, response),
      (error: unknown) => {
        this.#options.log.error('Failed to load the admin API', { error });
        response.destroy();
      },
    );
  }

  async #load(): Promise<AdminApi> {
    const { buildAdmin } = await import('./admin.js');
    const api = buildAdmin(this.#options);
    await api.app.ready();
    return api;
  }

  /** `cut` ends the connections: streams of events are told before, and what still runs ends after. */
  async close(cut: () => Promise<void>): Promise<void> {
    const api = await this.#loading?.catch(() => undefined);
    api?.streams.close();
    await cut();
    await api?.app.close();
  }
}
