import { realTime, type Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { CallMetadata, ServiceHandlers, UnaryCall } from '../../../transport/grpc/handlers.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { kubeMqCode } from '../error-texts.ts';
import { envelope, httpStatus, routerError } from '../rest/envelope.ts';
import { RestUnaryCall } from '../rest/unary-call.ts';
import type { CloudEventsConfig } from './config.ts';
import { EventStream } from './event-stream.ts';
import { readEvent, type CloudEvent } from './read-event.ts';
import { Refusal } from './refusal.ts';
import { CLOUD_EVENT_ROUTES, type PostRoute, type RouteInput, type StreamRoute } from './routes.ts';

/** What the endpoints need from the REST API, whose port they share. */
export interface EndpointsParts {
  readonly config: CloudEventsConfig;
  readonly handlers: ServiceHandlers;
  readonly clock: Clock;
  readonly ids: IdSource;
  /** The headers of every response. */
  readonly headers: readonly string[];
  readonly announced: () => Promise<void> | undefined;
  readonly metadataOf: (exchange: HttpExchange) => CallMetadata;
  readonly reply: (exchange: HttpExchange, status: number, body: string, headers?: readonly string[]) => void;
  /** Told of a request that no operation sees. */
  readonly onUnread: (exchange: HttpExchange, operation: string, problem: string) => void;
}

/** KubeMQ's CloudEvents endpoints. They translate to the native operations, which check access and do the work. */
export class CloudEventsEndpoints {
  readonly #parts: EndpointsParts;
  #streams = 0;

  constructor(parts: EndpointsParts) {
    this.#parts = parts;
  }

  handle(exchange: HttpExchange, path: string, query: URLSearchParams): void {
    const { reply, onUnread } = this.#parts;
    const route = CLOUD_EVENT_ROUTES.get(path);
    if (route === undefined) reply(exchange, 404, routerError(404, 'Not Found'));
    else if (route.verb !== exchange.method) {
      reply(exchange, 405, routerError(405, 'Method Not Allowed'), ['Allow', route.verb]);
    } else {
      try {
        const request = route.request(this.#input(exchange, query));
        if (route.verb === 'POST') this.#post(exchange, route, request);
        else this.#subscribe(exchange, route, request);
      } catch (caught) {
        if (caught instanceof Refusal) onUnread(exchange, route.operation, caught.message);
        this.#refuse(exchange, caught);
      }
    }
  }

  #input(exchange: HttpExchange, query: URLSearchParams): RouteInput {
    const { config, ids, clock } = this.#parts;
    const event = (): CloudEvent => {
      const read = readEvent(exchange.headers, exchange.body);
      const { attributes } = read;
      if ((attributes.get('id') ?? '') === '') attributes.set('id', ids.uuid());
      attributes.getOrInsertComputed('time', () => new Date(clock.now()).toISOString());
      return read;
    };
    const lastEventId = exchange.header('last-event-id');
    return { query, event, lastEventId, timeoutMs: config.timeoutSeconds * 1000, uuid: () => ids.uuid() };
  }

  #post(exchange: HttpExchange, route: PostRoute, request: object): void {
    const { handlers, metadataOf, reply } = this.#parts;
    const call: UnaryCall<unknown, never> = new RestUnaryCall({
      exchange,
      request,
      metadata: metadataOf(exchange),
      reply: (response) => {
        try {
          // The queue operations report a failure inside their response.
          if (response['isError'] === true) throw queueRefusal(String(response['error']));
          const data = route.data(response as never);
          reply(exchange, route.status, `{"is_error":false,"message":"OK","data":${data}}`);
        } catch (caught) {
          this.#refuse(exchange, caught);
        }
      },
      fail: (refusal) => this.#fail(exchange, refusal),
    });
    handlers[route.operation]?.(call as never);
  }

  #subscribe(exchange: HttpExchange, route: StreamRoute, request: object): void {
    const { config, handlers, clock, metadataOf, announced } = this.#parts;
    if (config.maxSseConnections > 0 && this.#streams >= config.maxSseConnections) {
      throw new Refusal(429, 'connection limit exceeded. See CONNECTORS_CE_MAX_SSE_CONNECTIONS');
    }
    const stream: EventStream = new EventStream({
      request,
      metadata: metadataOf(exchange),
      clock: realTime(clock),
      idleMs: config.maxSseIdleSeconds * 1000,
      frame: route.frame,
      // The response tells the client that it is subscribed, so it waits until every node knows of the subscription.
      onAccepted: () => void Promise.resolve(announced()).then(() => this.#open(exchange, stream)),
      onRefused: (refusal) => this.#fail(exchange, refusal),
    });
    this.#streams++;
    stream.on('close', () => this.#streams--);
    handlers[route.operation]?.(stream as never);
    exchange.onPeerGone(() => stream.cancel());
  }

  #open(exchange: HttpExchange, stream: EventStream): void {
    if (stream.isEnded) return;
    const detached = exchange.upgrade();
    if (detached !== undefined) {
      stream.open(detached.socket, [...this.#parts.headers, ...exchange.addedHeaders]);
      return;
    }
    stream.cancel();
    this.#refuse(
      exchange,
      new Refusal(400, 'Cannot subscribe while other requests are pending on this connection'),
    );
  }

  #fail(exchange: HttpExchange, refusal: GrpcStatus): void {
    const code = kubeMqCode(refusal.details) === 'request-timeout' ? 503 : httpStatus(refusal);
    this.#parts.reply(exchange, code, envelope(null, refusal.details));
  }

  #refuse(exchange: HttpExchange, caught: unknown): void {
    const { status, message } = caught instanceof Refusal ? caught : new Refusal(500, 'Internal error');
    this.#parts.reply(exchange, status, envelope(null, message));
  }
}

/** A failure that is not the client's, such as low disk, may pass. */
function queueRefusal(text: string): Refusal {
  const code = kubeMqCode(text);
  if (code === 'access-denied') return new Refusal(403, text);
  return new Refusal(code === 'bad-input' ? 400 : 500, text);
}
