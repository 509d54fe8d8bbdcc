import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import { peerTimeout } from '../../../base/peer-timeout.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Log } from '../../../base/log.ts';
import { OVER_BUDGET_TEXT, type BodyBudget } from '../../../base/body-budget.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import { browserGuard, type GuardedPort } from '../../../transport/browser-guard/guard.ts';
import type { AnyHandler } from '../../../transport/grpc/service-calls.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import { inOrder } from '../../../transport/http/head-step.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../transport/http1/limits.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import {
  ANONYMOUS_BODY_BYTES_MAX,
  whenRefused,
  type Shown,
  type CredentialCheck,
} from '../../kit/access/identity.ts';
import { peerNameOf, type TlsSource } from '../../../transport/net/tls-gate.ts';
import type { CloudEventsConfig } from '../cloud-events/config.ts';
import type { CloudEventsEndpoints } from '../cloud-events/endpoints.ts';
import { OPEN_METHODS, type NativeApi } from '../grpc/api.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import type { JsonValue } from '../wire/json-text.ts';
import type { RestConfig } from './config.ts';
import { envelope, httpStatus, routerError } from './envelope.ts';
import { openApiDocument } from './openapi.ts';
import { ROUTES, type Route, type SocketRoute, type UnaryRoute } from './routes.ts';
import { SocketCall } from './socket-call.ts';
import { RestUnaryCall } from './unary-call.ts';
import { originOfSocket, connectionOfRequest } from '../../../transport/net/consumer-connection.ts';
import { BrokerError, describeError } from '../../../core/errors.ts';
import { Http1Server } from '../../../transport/http1/server.ts';
import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { acceptWebSocket } from '../../../transport/web-socket/acceptor.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import type { CallMetadata } from '../../../transport/grpc/handlers.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import type { OwnPorts } from '../../../transport/outgoing/own-ports.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

export interface RestApiOptions {
  readonly api: NativeApi;
  /** Told of each request whose body is too large or malformed, which no operation sees. */
  readonly onUnread?: (operation: string, shown: Shown, error: BrokerError) => void;
  /** See `LiveTraffic.announced`. */
  readonly announced: () => Promise<void> | undefined;
  readonly bodies: BodyBudget;
  /** Undefined when authentication is off. */
  readonly check: CredentialCheck<GrpcStatus> | undefined;
  readonly config: RestConfig;
  readonly cloudEvents: CloudEventsConfig | undefined;
  readonly ids: IdSource;
  readonly host: string;
  /** The origins in `BROWSER_ALLOWED_ORIGINS`, if any. */
  readonly browserOrigins?: string | undefined;
  /** Requests that the broker has sent itself are refused. */
  readonly ownPorts?: OwnPorts | undefined;
  readonly tls: TlsSource | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** The host name and Polymq's version, for response headers. */
  readonly hostName: string;
  readonly version: string;
}

const CLOUD_EVENTS_PATH = '/ce/';
const JSON_TYPE = ['Content-Type', 'application/json; charset=UTF-8'];

/** Presents an HTTP request's headers and certificate as gRPC call metadata. */
class RestMetadata implements CallMetadata {
  readonly peerName: string | undefined;
  readonly #exchange: HttpExchange;

  constructor(exchange: HttpExchange, peerName: string | undefined) {
    this.#exchange = exchange;
    this.peerName = peerName;
  }

  connection(): ConsumerConnection | undefined {
    return connectionOfRequest(this.#exchange);
  }

  get(name: string): string | undefined {
    const value = this.#exchange.header(name);
    // The name that old clients send their token under.
    return value ?? (name === 'authorization' ? this.#exchange.header('x-kubemq-server-token') : undefined);
  }
}

/** The native API over HTTP and WebSockets: the same operations as over gRPC, in JSON. */
export class RestApi {
  readonly #options: RestApiOptions;
  readonly #http: Http1Server;
  /** The open WebSockets. The value is false while a ping is unanswered. */
  readonly #alive = new Map<WebSocket, boolean>();
  readonly #routes = new Map<string, Route>();
  readonly #headers: readonly string[];
  readonly #version: string;
  #document: string | undefined;
  #pings: Timer | undefined;
  #cloudEvents: Promise<CloudEventsEndpoints> | undefined;

  constructor(options: RestApiOptions) {
    this.#options = options;
    const { config, clock, log, hostName, version, bodies } = options;
    for (const route of ROUTES) this.#routes.set(route.path, route);
    this.#headers = ['Broker', hostName, 'X-Powered-By', `Polymq ${version}`];
    this.#version = version;
    this.#http = new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: config.bodyLimit },
      clock,
      log,
      bodies,
      head: inOrder<HttpExchange>(browserGuard(options, guardedPort(config)), (exchange) =>
        this.#checkCredentials(exchange),
      ),
      handle: (exchange) => this.#handle(exchange),
      refuseOversize: (exchange) => {
        const problem = `the request body is larger than ${config.bodyLimit} bytes`;
        logRefusal(options, 'REST_BODY_LIMIT', problem);
        this.#reportUnread(exchange, `${problem}. See REST_BODY_LIMIT`);
        this.#tooLarge(exchange);
      },
      refuseOverBudget: (exchange) =>
        this.#reply(exchange, 503, envelope(null, OVER_BUDGET_TEXT), ['Retry-After', '1']),
    });
  }

  serve(socket: Socket): PeerConnection {
    if (this.#pings === undefined) this.#pingLater();
    return this.#http.serve(socket);
  }

  stop(): void {
    this.#pings?.cancel();
  }

  /** Refuses a request without valid credentials before its body is read. Requests that need none get only a small body. */
  #checkCredentials(exchange: HttpExchange): Promise<void> | undefined {
    const { check } = this.#options;
    if (check === undefined) return undefined;
    const route = this.#routes.get(exchange.url.split('?', 1)[0] ?? '');
    const isCloudEvent = exchange.url.startsWith(CLOUD_EVENTS_PATH) && exchange.method !== 'OPTIONS';
    if (isCloudEvent || (route?.kind === 'unary' && takes(exchange, route.verb))) {
      if (route !== undefined && OPEN_METHODS.has(route.operation)) {
        exchange.refuseAbove(ANONYMOUS_BODY_BYTES_MAX, () => this.#tooLarge(exchange));
        return undefined;
      }
      const metadata = this.#metadata(exchange);
      const verdict = check({
        authorization: metadata.get('authorization'),
        origin: originOfSocket(exchange.socket),
        peerName: metadata.peerName,
      });
      return whenRefused(verdict, (refusal) =>
        this.#reply(exchange, httpStatus(refusal), envelope(null, refusal.details)),
      );
    }
    // No other answer depends on the body. A WebSocket's credentials are checked before its upgrade.
    const isSocket = route !== undefined && route.kind !== 'unary' && takes(exchange, route.verb);
    exchange.refuseAbove(ANONYMOUS_BODY_BYTES_MAX, () =>
      isSocket ? this.#tooLarge(exchange) : this.#handle(exchange),
    );
    return undefined;
  }

  #reportUnread(exchange: HttpExchange, problem: string): void {
    const route = this.#routes.get(split(exchange.url).path);
    if (route?.kind === 'unary') this.#onUnread(exchange, route.operation, problem);
  }

  #onUnread(exchange: HttpExchange, operation: string, problem: string): void {
    const metadata = this.#metadata(exchange);
    const shown = {
      authorization: metadata.get('authorization'),
      peerName: metadata.peerName,
      origin: undefined,
    };
    this.#options.onUnread?.(operation, shown, new BrokerError('invalid-argument', problem));
  }

  #tooLarge(exchange: HttpExchange): void {
    this.#reply(exchange, 413, routerError(413, 'Request Entity Too Large'));
  }

  #handle(exchange: HttpExchange): void {
    const { path, query } = split(exchange.url);
    if (exchange.method === 'OPTIONS') {
      this.#reply(exchange, 204, '');
      return;
    }
    if (path === '/') this.#plain(exchange, ['Content-Type', 'text/plain; charset=UTF-8'], 'hi');
    else if (path === '/openapi.json')
      this.#plain(exchange, JSON_TYPE, (this.#document ??= openApiDocument(this.#version)));
    else if (path.startsWith(CLOUD_EVENTS_PATH)) this.#runCloudEvents(exchange, path, query);
    else this.#run(exchange, this.#routes.get(path), query);
  }

  #runCloudEvents(exchange: HttpExchange, path: string, query: URLSearchParams): void {
    const { cloudEvents: config, api, clock, ids, announced, log } = this.#options;
    if (config?.enable !== true) {
      this.#reply(
        exchange,
        404,
        envelope(null, 'The CloudEvents endpoints are off. See CONNECTORS_CE_ENABLE'),
      );
      return;
    }
    this.#cloudEvents ??= import('../cloud-events/endpoints.ts').then(
      ({ CloudEventsEndpoints }) =>
        new CloudEventsEndpoints({
          ...{ config, clock, ids, announced },
          handlers: api.handlers,
          headers: this.#headers,
          metadataOf: this.#metadata.bind(this),
          reply: this.#reply.bind(this),
          onUnread: this.#onUnread.bind(this),
        }),
    );
    this.#cloudEvents
      .then((endpoints) => endpoints.handle(exchange, path, query))
      .catch((caught: unknown) => {
        log.error('Failed to load the CloudEvents endpoints', { error: describeError(caught) });
        this.#reply(exchange, 500, envelope(null, 'Internal error'));
      });
  }

  #run(exchange: HttpExchange, route: Route | undefined, query: URLSearchParams): void {
    if (route === undefined) this.#reply(exchange, 404, routerError(404, 'Not Found'));
    else if (!takes(exchange, route.verb)) this.#notAllowed(exchange, route.verb);
    else if (route.kind === 'unary') this.#runUnary(exchange, route, query);
    else this.#runSocket(exchange, route, query);
  }

  #runUnary(exchange: HttpExchange, route: UnaryRoute, query: URLSearchParams): void {
    let request: unknown;
    try {
      request = route.request.decode(exchange.body.toString());
      Object.assign(request as object, given(route, query));
    } catch (caught) {
      this.#reportUnread(exchange, describeError(caught));
      this.#reply(exchange, 400, envelope(null, describeError(caught)));
      return;
    }
    const call = new RestUnaryCall({
      exchange,
      request,
      metadata: this.#metadata(exchange),
      reply: (response) => this.#reply(exchange, 200, envelope(route.response?.toJson(response) ?? null)),
      fail: (refusal) => this.#reply(exchange, httpStatus(refusal), envelope(null, refusal.details)),
    });
    this.#operation(route)(call as never);
  }

  #runSocket(exchange: HttpExchange, route: SocketRoute, query: URLSearchParams): void {
    if (exchange.header('upgrade')?.toLowerCase() !== 'websocket') {
      this.#reply(exchange, 400, envelope(null, 'This endpoint requires a WebSocket upgrade'));
      return;
    }
    let request: unknown;
    try {
      if (route.kind === 'subscribe') request = subscription(route, query);
    } catch (caught) {
      this.#reply(exchange, 400, envelope(null, describeError(caught)));
      return;
    }
    const call = new SocketCall({
      metadata: this.#metadata(exchange),
      request,
      incoming: route.request,
      outgoing: route.response,
      bad: (error) =>
        route.operation === 'StreamQueueMessage' ? { isError: true, error } : { sent: false, error },
    });
    this.#operation(route)(call as never);
    // The upgrade tells the client that it is subscribed, so it must wait until every node knows of
    // the subscription.
    const announced = route.kind === 'subscribe' ? this.#options.announced() : undefined;
    if (announced === undefined) this.#answerSocket(exchange, call);
    else void announced.then(() => this.#answerSocket(exchange, call));
  }

  #answerSocket(exchange: HttpExchange, call: SocketCall): void {
    const { refusal } = call;
    if (refusal === undefined) this.#upgrade(exchange, call);
    else this.#reply(exchange, httpStatus(refusal), envelope(null, refusal.details));
  }

  #upgrade(exchange: HttpExchange, call: SocketCall): void {
    const { bodies, clock, config } = this.#options;
    // A token is verified after the upgrade, and a refused client could go on sending until it answers the close.
    const rules = { bodies, clock, messageBytesMax: config.bodyLimit, hasLoggedIn: () => !call.isEnded };
    let isOpen = false;
    const isAnswered = acceptWebSocket(exchange, rules, (webSocket) => {
      isOpen = true;
      this.#alive.set(webSocket, true);
      eventsOf(webSocket).on('pong', () => this.#alive.set(webSocket, true));
      eventsOf(webSocket).on('close', () => this.#alive.delete(webSocket));
      call.open(webSocket, inputOf(exchange.socket));
    });
    if (isAnswered) {
      eventsOf(exchange.socket).once('close', () => {
        // The answer to an invalid handshake closes the socket.
        if (!isOpen) call.gone();
      });
      return;
    }
    call.gone();
    this.#reply(
      exchange,
      400,
      envelope(null, 'Cannot upgrade to a WebSocket while other requests are pending on this connection'),
    );
  }

  /**
   * Pings all peers after the interval, and disconnects those that did not answer the previous
   * ping.
   */
  #pingLater(): void {
    this.#pings = peerTimeout(realTime(this.#options.clock), NATIVE_LIMITS.webSocketPingMs, () => {
      for (const [socket, answered] of this.#alive) {
        if (!answered) {
          socket.terminate();
          continue;
        }
        this.#alive.set(socket, false);
        socket.ping();
      }
      this.#pingLater();
    });
  }

  #operation(route: Route): AnyHandler {
    const handler = this.#options.api.handlers[route.operation];
    if (handler === undefined) throw new Error(`No handler for operation ${route.operation}`);
    return handler;
  }

  #metadata(exchange: HttpExchange): RestMetadata {
    return new RestMetadata(exchange, peerNameOf(exchange.socket, this.#options.tls));
  }

  #plain(exchange: HttpExchange, type: readonly string[], body: string): void {
    if (!takes(exchange, 'GET')) this.#notAllowed(exchange, 'GET');
    else exchange.reply(200, [...this.#headers, ...type], body);
  }

  #notAllowed(exchange: HttpExchange, verb: string): void {
    this.#reply(exchange, 405, routerError(405, 'Method Not Allowed'), ['Allow', verb]);
  }

  #reply(exchange: HttpExchange, code: number, body: string, more: readonly string[] = []): void {
    exchange.reply(code, [...this.#headers, ...(body === '' ? [] : JSON_TYPE), ...more], body);
  }
}

function takes({ method }: HttpExchange, verb: string): boolean {
  return method === verb || (method === 'HEAD' && verb === 'GET');
}

function split(url: string): { readonly path: string; readonly query: URLSearchParams } {
  const queryAt = url.indexOf('?');
  return queryAt < 0
    ? { path: url, query: new URLSearchParams() }
    : { path: url.slice(0, queryAt), query: new URLSearchParams(url.slice(queryAt + 1)) };
}

/** The request fields that are given as query parameters. */
function given(route: UnaryRoute, query: URLSearchParams): object {
  const fields: Record<string, JsonValue> = {};
  for (const [parameter, field] of Object.entries(route.query)) {
    const value = query.get(parameter);
    if (value !== null) fields[field] = value;
  }
  if (Object.keys(fields).length === 0) return {};
  const read: Record<string, unknown> = route.request.read(fields);
  // Drop the defaults, so that they do not overwrite the fields of the body.
  return Object.fromEntries(Object.entries(read).filter(([, value]) => value !== ''));
}

/** Builds a Subscribe request from the query of a WebSocket's URL. */
function subscription(route: SocketRoute, query: URLSearchParams): unknown {
  const value = (name: string): string => query.get(name) ?? '';
  return route.request.read({
    // An unknown type becomes 0, which the operation refuses.
    SubscribeTypeData: route.types[value('subscribe_type')] ?? 0,
    ClientID: value('client_id'),
    Channel: value('channel'),
    Group: value('group'),
    EventsStoreTypeData: value('events_store_type_data') || 0,
    EventsStoreTypeValue: value('events_store_type_value') || 0,
  });
}

/** The `REST_CORS_*` settings, for the browser guard. No GET of this API changes anything, except for subscriptions. */
function guardedPort(config: RestConfig): GuardedPort {
  return {
    kindOfGet: (url) => (url.startsWith('/ce/') ? 'action' : 'read'),
    cors: {
      origins: config.corsAllowOrigins,
      methods: config.corsAllowMethods,
      headers: config.corsAllowHeaders,
      exposedHeaders: config.corsExposeHeaders,
      credentials: config.corsAllowCredentials,
      maxAgeSeconds: config.corsMaxAge,
    },
  };
}
