import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import type { BodyBudget } from '../../../base/body-budget.ts';
import { browserGuard, type BrowserSettings } from '../../../transport/browser-guard/guard.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { PlainRequests } from '../../../transport/grpc/plain-request.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../transport/http1/limits.ts';
import type { Http1Connection } from '../../../transport/http1/connection.ts';
import { Http1Server } from '../../../transport/http1/server.ts';
import type { CredentialCheck } from '../../kit/access/identity.ts';
import type { WholeRequest } from '../../../transport/http/whole-request.ts';
import { HOT_CODECS } from '../wire/hot-codecs.ts';
import { refuseOverBudget } from './request-body.ts';
import { RestGateway, type GatewayOptions, type Page, type RestService } from './gateway.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

const NO_BYTES = Buffer.alloc(0);

/** Base64 expands data by a third. The margin covers the JSON around it. */
const BODY_GROWTH = 4 / 3;
const BODY_MARGIN_BYTES = 2 * 1024 * 1024;

export interface RestServerOptions {
  readonly services: readonly RestService[];
  /** Documents beside the API, by path. */
  readonly pages?: ReadonlyMap<string, Page>;
  /** POST routes beside the API, by path. */
  readonly controls?: ReadonlyMap<string, Page> | undefined;
  /** Largest publish request, in its binary form. */
  readonly maxMessageBytes: number;
  readonly bodies: BodyBudget;
  /** Undefined when authentication is off. */
  readonly check: CredentialCheck<GrpcStatus> | undefined;
  readonly checkPublishBody: GatewayOptions['checkPublishBody'];
  readonly onUnreadPublish?: GatewayOptions['onUnreadPublish'];
  readonly browsers: BrowserSettings;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Serves REST on the gRPC port: HTTP/1.1 connections, and the HTTP/2 requests that are not gRPC.
 */
export class RestServer {
  readonly #options: RestServerOptions;
  readonly #guard: (request: HeadRequest) => void;
  readonly #gateway: RestGateway;
  readonly #bodyBytesMax: number;
  /** Serves the connections that have no client certificate. */
  readonly #http: Http1Server;
  readonly #connections = new Set<Http1Connection>();
  #isDraining = false;
  /** Requests so far. */
  requests = 0;

  constructor(options: RestServerOptions) {
    const { services, maxMessageBytes, bodies, check, pages = new Map<string, Page>() } = options;
    this.#options = options;
    this.#guard = browserGuard(options.browsers, { kindOfGet: () => 'read' });
    this.#bodyBytesMax = Math.ceil(maxMessageBytes * BODY_GROWTH) + BODY_MARGIN_BYTES;
    this.#gateway = new RestGateway({
      services,
      codecs: HOT_CODECS,
      pages,
      controls: options.controls,
      checkPublishBody: options.checkPublishBody,
      onUnreadPublish: options.onUnreadPublish,
      bodies,
      check,
      bodyBytesMax: this.#bodyBytesMax,
    });
    this.#http = this.#server(undefined);
  }

  /** Serves REST over HTTP/2, beside gRPC on its connections. */
  get plain(): PlainRequests {
    return {
      bodyBytesMax: this.#bodyBytesMax,
      head: (request, peerName) => this.#head(request, peerName),
      handle: (request, peerName) => this.#handle(request, peerName),
      refuseOversize: (request) => this.#gateway.refuseOversize(request),
      refuseOverBudget,
    };
  }

  /** Takes over an HTTP/1.1 connection. `peerName` is the name in its client certificate. */
  serve(socket: Socket, peerName: string | undefined): void {
    const http = peerName === undefined ? this.#http : this.#server(peerName);
    const connection = http.serve(socket, NO_BYTES);
    this.#connections.add(connection);
    eventsOf(socket).once('close', () => this.#connections.delete(connection));
    if (this.#isDraining) connection.drain();
  }

  /** Closes each connection once its pending requests are answered. */
  drain(): void {
    this.#isDraining = true;
    for (const connection of this.#connections) connection.drain();
  }

  #server(peerName: string | undefined): Http1Server {
    const { clock, log, bodies } = this.#options;
    return new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: this.#bodyBytesMax },
      clock,
      log,
      bodies,
      head: (exchange) => this.#head(exchange, peerName),
      handle: (exchange) => this.#handle(exchange, peerName),
      refuseOversize: (exchange) => this.#gateway.refuseOversize(exchange, peerName),
      refuseOverBudget,
    });
  }

  #head(request: HeadRequest, peerName: string | undefined): Promise<void> | undefined {
    this.requests++;
    this.#guard(request);
    return request.answered ? undefined : this.#gateway.head(request, peerName);
  }

  #handle(request: WholeRequest, peerName: string | undefined): Promise<void> {
    return this.#gateway.handle(request, peerName);
  }
}
