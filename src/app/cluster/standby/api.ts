import {
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { ForwardedSocket } from '../../../connectors/kit/forwarded-socket.js';
import { TcpListener } from '../../../connectors/kit/tcp-listener.js';
import { isSecure, peerNameOf } from '../../../connectors/kit/tls-gate.js';
import { apiBrowserGuard } from '../../../ops/api/browser-guard.js';
import type { Metrics } from '../../../ops/metrics.js';
import { createStandbyMetrics, type StandbyMetricsSources } from '../../../ops/standby-metrics.js';
import { STANDBY_LIMITS, type StandbyOptions } from './options.js';
import { NO_LEADER } from './refusals.js';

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

/** The API of a standby: it answers probes, metrics and cluster status itself, and forwards every other request to the leader. */
export class StandbyApi {
  readonly #o: StandbyOptions;
  readonly #listener: TcpListener;
  readonly #metrics: Metrics;

  constructor(options: StandbyOptions, forwarded: StandbyMetricsSources['forwarded']) {
    this.#o = options;
    const { status, version } = options;
    this.#metrics = createStandbyMetrics({ cluster: status, forwarded, version });
    this.#listener = apiListener(options, (request, response) => void this.#answer(request, response));
  }

  start(): Promise<number> {
    return this.#listener.start();
  }

  async stop(): Promise<void> {
    await this.#listener.stop();
    this.#metrics.stop();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { config, status, version } = this.#o;
    try {
      switch (request.url?.split('?')[0]) {
        case '/health':
          reply(response, 200, { status: 'healthy', version });
          return;
        // A standby has no store and so no resource alarm: both probes give the same answer.
        case '/ready':
        case '/ready/consumers':
          await this.#ready(response);
          return;
        case '/metrics':
          response.setHeader('content-type', this.#metrics.contentType).end(await this.#metrics.render());
          return;
        case '/api/v1/cluster':
          // Only the leader can authenticate clients and look up a channel.
          if (config.authentication.enable || request.url.includes('?')) break;
          reply(response, 200, status());
          return;
        default:
      }
      await this.#passOn(request, response);
    } catch (error) {
      this.#o.log.debug('Failed to forward an API request to the leader', { error: String(error) });
      refuse(response);
    }
  }

  async #ready(response: ServerResponse): Promise<void> {
    const phase = this.#o.phase();
    const reasons = phase === 'standby' ? [] : [`this node is ${phase}`];
    if (!(await this.#o.hasOwner().catch(() => false))) reasons.push('no node serves at the moment');
    const ready = reasons.length === 0;
    reply(response, ready ? 200 : 503, { ready, phase, reasons });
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
      headers: { ...endToEnd(request.headers), connection: 'close' },
      createConnection: () => way,
    });
    upstream.once('response', (answer) => {
      response.writeHead(answer.statusCode ?? 502, endToEnd(answer.headers));
      // An event stream may stay silent for a long time, and its client waits for the headers.
      response.flushHeaders();
      answer.pipe(response);
      answer.on('error', () => response.destroy());
    });
    upstream.on('error', () => refuse(response));
    response.once('close', () => void upstream.destroy());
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
      certificateName: peerNameOf(socket, this.#o.tls),
    };
    const way = await this.#o.connections.open(head, STANDBY_LIMITS.holdMs);
    // A retry will reach this node's own API.
    if (way === 'here') throw new Error('This node is becoming the leader and has not started its API yet');
    return new ForwardedSocket(way, head);
  }
}

type ApiOptions = Pick<StandbyOptions, 'config' | 'tls' | 'clock' | 'log' | 'version'>;

/** The API of a node that waits for NATS. It is healthy, so that no liveness probe restarts it, but not ready. */
export function joiningApi(options: ApiOptions): TcpListener {
  return apiListener(options, (request, response) => {
    const path = request.url?.split('?')[0];
    if (path === '/health') reply(response, 200, { status: 'healthy', version: options.version });
    else if (path === '/ready' || path === '/ready/consumers')
      reply(response, 503, { ready: false, phase: 'starting', reasons: ['NATS does not answer'] });
    else refuse(response);
  });
}

function apiListener({ config, tls, clock, log }: ApiOptions, answer: RequestListener): TcpListener {
  const admits = apiBrowserGuard({
    browserOrigins: config.security.browserAllowedOrigins,
    host: config.host,
    log,
  });
  const http = createServer((request, response) => {
    if (admits(request, response)) answer(request, response);
  });
  return new TcpListener({
    host: config.host,
    port: config.api.port,
    connectionsMax: STANDBY_LIMITS.connectionsMax,
    clock,
    log,
    tls: tls && { source: tls, protocols: ['http/1.1'] },
    accept: (socket) => {
      http.emit('connection', socket);
      return { drain: () => socket.destroySoon(), destroy: () => void socket.destroy() };
    },
  });
}

function endToEnd(headers: OutgoingHttpHeaders): OutgoingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.includes(name)));
}

function refuse(response: ServerResponse): void {
  if (response.headersSent) response.destroy();
  else reply(response, 503, { error: 'unavailable', message: NO_LEADER });
}

function reply(response: ServerResponse, code: number, body: unknown): void {
  response.writeHead(code, {
    'content-type': 'application/json',
    ...(code === 503 ? { 'retry-after': '1' } : {}),
  });
  response.end(JSON.stringify(body));
}
