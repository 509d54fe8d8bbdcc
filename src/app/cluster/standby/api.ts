import {
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { pipeline, type Duplex } from 'node:stream';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { createFastify } from '../../../transport/api/fastify.ts';
import { ApiListener, lazyApp } from '../../../transport/api/listener.ts';
import { isUpgrade } from '../../../transport/api/upgrades.ts';
import { ForwardedSocket } from '../../../transport/net/forwarded-socket.ts';
import { isSecure, peerNameOf } from '../../../transport/net/tls-gate.ts';
import { ATTACH_PATH, kindOfGet } from '../../../ops/api/security/browser-guard.ts';
import type { Metrics } from '../../../ops/metrics.ts';
import { createStandbyMetrics, type StandbyMetricsSources } from '../../../ops/standby-metrics.ts';
import { STANDBY_LIMITS, type StandbyOptions } from './options.ts';
import { NO_LEADER } from './refusals.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** Headers that apply to one connection only (RFC 9110, section 7.6.1). */
const HOP_BY_HOP = [
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
];

/** A standby has no store and so no resource alarm: both probes give the same answer. */
const READY_PATHS = ['/ready', '/ready/consumers'];
const RETRY_AFTER = { 'retry-after': '1' };

/** The API of a standby: it answers probes, metrics and cluster status itself, and forwards every other request to the leader. */
export class StandbyApi {
  readonly #options: StandbyOptions;
  readonly #listener: ApiListener;
  readonly #metrics: Metrics;

  constructor(options: StandbyOptions, forwarded: StandbyMetricsSources['forwarded']) {
    this.#options = options;
    const { status, threads, certificates, version } = options;
    this.#metrics = createStandbyMetrics({
      cluster: status,
      forwarded,
      threadConnections: () => threads?.connections ?? [],
      certificates,
      version,
    });
    this.#listener = apiListener(
      options,
      (app) => this.#addRoutes(app),
      (request, response) => this.#forward(request, response),
    );
  }

  start(): Promise<number> {
    return this.#listener.start();
  }

  async stop(): Promise<void> {
    await this.#listener.stop();
    this.#metrics.stop();
  }

  #addRoutes(app: FastifyInstance): void {
    const { config, status } = this.#options;
    for (const path of READY_PATHS)
      app.get(path, async (_, reply) => {
        const phase = this.#options.phase();
        const reasons = phase === 'standby' ? [] : [`this node is ${phase}`];
        if (!(await this.#options.hasLeader().catch(() => false)))
          reasons.push('no node serves at the moment');
        return sendReadiness(reply, phase, reasons);
      });
    app.get('/metrics', async (request, reply) => {
      const code = config.authentication.metrics ? await this.#askLeader(request.raw).catch(() => 503) : 200;
      if (code !== 200) return reply.status(code).send();
      return reply.type(this.#metrics.contentType).send(await this.#metrics.render());
    });
    app.get('/api/v1/cluster', async (request, reply) => {
      const [, query = ''] = request.url.split('?');
      const isFresh = query === 'fresh=true';
      // Only the leader can authenticate clients and look up a channel.
      if (config.authentication.enable === true || (query !== '' && !isFresh)) {
        this.#forward(request.raw, reply.hijack().raw);
        return undefined;
      }
      await status.refresh?.(isFresh);
      return status();
    });
  }

  /** The status with which the leader, which has the users, would answer a request. */
  async #askLeader({ socket, url: path, headers }: IncomingMessage): Promise<number> {
    const way = await this.#way(socket);
    return new Promise<number>((resolve, reject) => {
      const options = { method: 'HEAD', path, headers: endToEnd(headers), createConnection: () => way };
      httpRequest(options, ({ statusCode = 502 }) => resolve(statusCode))
        .on('error', reject)
        .end();
    }).finally(() => way.destroy());
  }

  #forward(request: IncomingMessage, response: ServerResponse): void {
    this.#passOn(request, response).catch((error: unknown) => {
      this.#options.log.debug('Failed to forward an API request to the leader', { error: String(error) });
      refuse(response);
    });
  }

  async #passOn(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const way = await this.#way(request.socket);
    // The client may have disconnected while no close handler was attached.
    if (request.socket.destroyed) {
      way.destroy();
      return;
    }
    const upstream = httpRequest({
      method: request.method,
      path: request.url,
      headers: {
        ...endToEnd(request.headers),
        ...(isUpgrade(request) ? { connection: 'upgrade', upgrade: 'websocket' } : { connection: 'close' }),
      },
      createConnection: () => way,
    });
    upstream.once('upgrade', ({ headers }, _, rest) => {
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
      request.socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
      request.socket.write(rest);
      pipeline(request.socket, way, request.socket, () => way.destroy());
    });
    upstream.once('response', (answer) => {
      response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers));
      // An event stream may stay silent for a long time, and its client waits for the headers.
      response.flushHeaders();
      answer.pipe(response);
      answer.on('error', () => response.destroy());
    });
    upstream.on('error', () => refuse(response));
    eventsOf(response).once('close', () => void upstream.destroy());
    request.pipe(upstream);
  }

  async #way(socket: Socket): Promise<Duplex> {
    const head = {
      listener: 'api',
      remoteAddress: socket.remoteAddress ?? '',
      remotePort: socket.remotePort ?? 0,
      localAddress: socket.localAddress ?? '',
      localPort: socket.localPort ?? 0,
      secure: isSecure(socket),
      certificateName: peerNameOf(socket, this.#options.tls),
    };
    const way = await this.#options.connections.open(head, STANDBY_LIMITS.holdMs);
    // A retry will reach this node's own API.
    if (way === 'here') throw new Error('This node is becoming the leader and has not started its API yet');
    return new ForwardedSocket(way, head);
  }
}

type ApiOptions = Pick<StandbyOptions, 'config' | 'tls' | 'clock' | 'log' | 'version'>;

/** The API of a node that waits for NATS. It is healthy, so that no liveness probe restarts it, but not ready. */
export function joiningApi(options: ApiOptions, reason: () => string): ApiListener {
  const addRoutes = (app: FastifyInstance): void => {
    for (const path of READY_PATHS) app.get(path, (_, reply) => sendReadiness(reply, 'starting', [reason()]));
    app.get('/api/v1/cluster', (_, reply) =>
      reply
        .status(503)
        .headers(RETRY_AFTER)
        .send({ error: 'unavailable', message: `This node has not joined its cluster: ${reason()}` }),
    );
  };
  return apiListener(options, addRoutes, (_, response) => refuse(response));
}

/** `otherwise` gets the requests that have no route, with their bodies unread. */
function apiListener(
  options: ApiOptions,
  addRoutes: (app: FastifyInstance) => void,
  otherwise: RequestListener,
): ApiListener {
  const { host, api, security } = options.config;
  const serve = lazyApp(options.log, async () => {
    const app = createFastify({
      routerOptions: { defaultRoute: otherwise, onBadUrl: (_, ...rest) => otherwise(...rest) },
    });
    app.get('/health', () => ({ status: 'healthy', version: options.version }));
    addRoutes(app);
    return { app };
  });
  const { connectionsMax } = STANDBY_LIMITS;
  const browserOrigins = security.browserAllowedOrigins;
  return new ApiListener(
    {
      ...options,
      host,
      port: api.port,
      connectionsMax,
      browserOrigins,
      kindOfGet,
      webSocketPath: ATTACH_PATH,
    },
    serve,
  );
}

function sendReadiness(reply: FastifyReply, phase: string, reasons: readonly string[]): FastifyReply {
  const ready = reasons.length === 0;
  return (ready ? reply : reply.status(503).headers(RETRY_AFTER)).send({ ready, phase, reasons });
}

function endToEnd(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)));
}

function refuse(response: ServerResponse): void {
  if (response.headersSent) response.destroy();
  else
    response
      .writeHead(503, { 'content-type': 'application/json', ...RETRY_AFTER })
      .end(JSON.stringify({ error: 'unavailable', message: NO_LEADER }));
}
