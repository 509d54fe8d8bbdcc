import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { ApiListener, lazyApp } from '../../transport/api/listener.ts';
import type { Address } from '../../connectors/kit/connector.ts';
import type { AdminApi, AdminOptions } from './admin.ts';
import { ATTACH_PATH, kindOfGet } from './security/browser-guard.ts';
import { findPage, mayBePage } from './pages.ts';
import { answerProbe, type ProbeOptions } from './broker/probes.ts';
import type { OwnPorts } from '../../transport/outgoing/own-ports.ts';

/** Most open connections. */
const CONNECTIONS_MAX = 1_000;

export interface ApiOptions extends Omit<AdminOptions, 'metrics'>, ProbeOptions {
  readonly host: string;
  readonly port: number;
  /** `BROWSER_ALLOWED_ORIGINS`. Absent: none. */
  readonly browserOrigins?: string | undefined;
  /** Requests that the broker has sent itself are refused. */
  readonly ownPorts?: OwnPorts | undefined;
  /** The folder of the built console. */
  readonly pages: string;
}

export interface ApiServer {
  start(): Promise<Address>;
  /** Serves a connection that another node accepted, behind its TLS. */
  admit(socket: Socket): void;
  stop(): Promise<void>;
}

/** Health, metrics, the console and the admin API on one port. */
export function createApiServer(options: ApiOptions): ApiServer {
  let admin: AdminApi | undefined;
  const serveAdmin = lazyApp(
    options.log,
    async () => (admin = await (await import('./admin.ts')).buildAdmin(options)),
  );
  // Probes and pages are answered without Fastify, so that a broker that nobody administers never loads it.
  const serve: RequestListener = (request, response) => {
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    const path = request.url?.split('?')[0] ?? '';
    const send = (status: number, headers: object, body: string | Buffer): void =>
      void response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) }).end(body);
    const isGuarded = path === '/metrics' && options.access?.guardsMetrics === true;
    const probe = isRead && !isGuarded ? answerProbe(options, path) : undefined;
    if (probe !== undefined)
      void Promise.resolve(probe).then(({ status, type, body }) =>
        send(status, { 'content-type': type }, body),
      );
    else if (isRead && path === '/trace') send(302, { location: '/#/trace' }, '');
    else if (isRead && mayBePage(path))
      void findPage(options.pages, path).then((page) =>
        page === undefined ? serveAdmin(request, response) : send(200, page.headers, page.body),
      );
    else serveAdmin(request, response);
  };
  const name = { listener: 'api' };
  const listener = new ApiListener(
    { ...options, name, connectionsMax: CONNECTIONS_MAX, kindOfGet, webSocketPath: ATTACH_PATH },
    serve,
  );
  return {
    start: async () => ({ name: 'api', host: options.host, port: await listener.start() }),
    admit: (socket) => listener.admit(socket),
    stop: async () => {
      // Event streams are ended before their connections are cut.
      admin?.streams.close();
      await listener.stop();
      await admin?.app.close();
    },
  };
}
