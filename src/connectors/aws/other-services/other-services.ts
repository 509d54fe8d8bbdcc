import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { finished } from 'node:stream/promises';
import { realTime, type Clock } from '../../../base/clock.ts';
import { within } from '../../../base/within.ts';
import { DEFAULT_HTTP_LIMITS } from '../../../transport/http1/limits.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { noteOnRunningScript, type InitProgress } from '../../kit/lifetime.ts';
import { SERVED, serviceErrorOf, serviceOf } from '../requests/service-refusal.ts';
import { headOf } from '../requests/query-operation.ts';
import { queryRequest, pathOf, QUEUE_PATH } from '../wire/request.ts';
import { OTHER_SERVICES_LIMITS } from './limits.ts';
import { relay } from './relay.ts';
import { BucketNotifications } from './s3/notifications.ts';
import { S3Error } from './s3/xml.ts';
import { Upstream } from './upstream.ts';
import { ChargedResponse } from '../../../transport/api/charged-response.ts';
import type { EndpointContext } from '../requests/context.ts';
import { isReservedPath } from '../requests/reserved-paths.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { bucketOfHost } from './s3/address.ts';

const SETTING = 'CONNECTORS_AWS_OTHER_SERVICES_URL';

/** A request whose connection has left the AWS listener's own HTTP server. */
interface Taken {
  readonly exchange: HttpExchange;
  readonly service: string;
}

/**
 * Forwards the requests for AWS services that Polymq lacks to another endpoint. The AWS listener holds whole bodies in memory, so it
 * hands the connection to Node's HTTP server, which streams one request and then closes it.
 */
export class OtherServices {
  readonly #services: EndpointContext;
  readonly #init: InitProgress | undefined;
  readonly #clock: Clock;
  readonly #upstream: Upstream;
  readonly #notifications: BucketNotifications;
  readonly #server: Server;
  readonly #taken = new WeakMap<Socket, Taken>();
  readonly #running = new Set<Promise<void>>();
  readonly counters = { other_services_requests: 0, other_services_failures: 0, bucket_events: 0 };
  readonly #served = new Set<string>();
  #isFailing = false;

  constructor(services: EndpointContext, init: InitProgress | undefined) {
    this.#services = services;
    this.#init = init;
    this.#clock = realTime(services.clock);
    this.#upstream = new Upstream(services.config.otherServicesUrl, services.ids.uuid());
    this.#notifications = new BucketNotifications(services, this.#upstream, this.counters);
    const serve = (request: IncomingMessage, response: ServerResponse): void => {
      const work = this.#serve(request, response)
        .catch((error: unknown) => {
          services.log.error('Internal error in a request for another AWS service', { error });
          response.destroy();
        })
        .finally(() => this.#running.delete(work));
      this.#running.add(work);
    };
    const options = { maxHeaderSize: DEFAULT_HTTP_LIMITS.headerBytesMax, requestTimeout: 0 };
    this.#server = createServer({ ...options, ServerResponse: ChargedResponse }, serve).on(
      'checkContinue',
      serve,
    );
    this.#server.timeout = OTHER_SERVICES_LIMITS.idleTimeoutMs;
  }

  /** A head step. It takes the requests for other services. */
  head(exchange: HttpExchange): undefined {
    const { config, lazy } = this.#services;
    if (
      exchange.header('via') !== undefined &&
      exchange.joined('via')?.includes(this.#upstream.via) === true
    ) {
      const message = `${SETTING} leads back to this broker. Set it to the endpoint that has the other services.`;
      exchange.reply(400, ...serviceErrorOf(exchange, serviceOf(exchange) ?? 's3', message));
      return undefined;
    }
    const service = otherServiceOf(exchange, config.advertisedHost);
    if (service === undefined) return undefined;
    // An S3 bucket may have the same name as a path of one of Polymq's services.
    if (serviceOf(exchange) !== 's3' && lazy.serviceFor(exchange) !== undefined) return undefined;
    const socket = exchange.handOver();
    if (socket === undefined) {
      const message = 'Polymq cannot forward a pipelined request. Send it after the previous response.';
      exchange.reply(503, ...serviceErrorOf(exchange, service, message, 'ServiceUnavailable'));
      return undefined;
    }
    this.#taken.set(socket, { exchange, service });
    this.#server.emit('connection', socket);
    return undefined;
  }

  /** Forwards the operations of STS that Polymq lacks, which only their body tells apart. Undefined for any other request. */
  handle(exchange: HttpExchange): Promise<void> | undefined {
    if (exchange.header('x-amz-target') !== undefined || serviceOf(exchange) !== 'sts') return undefined;
    if (queryRequest(headOf(exchange), exchange.body)?.operation === 'GetCallerIdentity') return undefined;
    const { method, url, body } = exchange;
    const headers = Object.entries({ ...exchange.headers, 'content-length': body.length })
      .filter(([name]) => name !== 'transfer-encoding')
      .flatMap(([name, value]) => [name, String(value)]);
    this.counters.other_services_requests++;
    return this.#upstream.call({ method, url, headers }, body).then(
      ({ response, body: answer }) => {
        const type = response.headers['content-type'] ?? 'text/xml';
        exchange.reply(response.statusCode ?? 502, ['Content-Type', type], answer);
      },
      (error: unknown) =>
        exchange.reply(503, ...serviceErrorOf(exchange, 'sts', this.#failed(error), 'ServiceUnavailable')),
    );
  }

  isReachable(): Promise<boolean> {
    return this.#upstream.acceptsConnections();
  }

  hasServed(service: string): boolean {
    return this.#served.has(service);
  }

  /** Waits for the events of requests whose clients have gone. The listener waits for the others. */
  drain(graceMs: number): Promise<void> {
    return within(this.#clock, graceMs, Promise.all(this.#running));
  }

  async stop(): Promise<void> {
    this.#upstream.close();
    await Promise.all(this.#running);
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const taken = this.#taken.get(request.socket);
    // The connection closes after its first response, so the client repeats a request that it has pipelined behind it.
    if (taken === undefined) return;
    this.#taken.delete(request.socket);
    const { exchange, service } = taken;
    const corsHeaders = exchange.addedHeaders;
    const answer = (status: number, headers: readonly string[], body: string | Buffer): void => {
      const length = String(Buffer.byteLength(body));
      response.writeHead(status, [
        ...headers,
        ...corsHeaders,
        'Content-Length',
        length,
        'Connection',
        'close',
      ]);
      response.write(body);
    };
    let isBodyComing = request.headers.expect === undefined;
    const askForBody = isBodyComing
      ? undefined
      : (): void => {
          isBodyComing = true;
          response.writeContinue();
        };
    this.counters.other_services_requests++;
    const s3 = service === 's3' ? this.#notifications.requestOf(exchange) : undefined;
    try {
      if (s3 !== undefined && this.#notifications.answers(s3)) {
        askForBody?.();
        answer(...(await this.#notifications.answer(s3, request)));
      } else {
        const parts = { upstream: this.#upstream, clock: this.#clock };
        await relay(
          parts,
          { request, response, corsHeaders, askForBody },
          s3 && this.#notifications.observerOf(s3),
        );
      }
      this.#isFailing = false;
      if (this.#served.size < OTHER_SERVICES_LIMITS.servicesMax) this.#served.add(service);
    } catch (error) {
      if (request.socket.destroyed) return;
      const message = error instanceof S3Error ? error.message : this.#failed(error);
      // The client must not take a part of a response for the whole.
      if (response.headersSent) return void response.destroy();
      answer(503, ...serviceErrorOf(exchange, service, message, 'ServiceUnavailable'));
    }
    if (isBodyComing) await this.#discardRest(request, response);
    response.end();
  }

  /** Closing while the client still sends would reset the connection before it has read an early response, so the rest is read first. */
  async #discardRest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.complete || request.socket.destroyed) return;
    response.flushHeaders();
    const rest = finished(request.resume()).catch(() => undefined);
    await within(this.#clock, DEFAULT_HTTP_LIMITS.lingerTimeoutMs, rest);
  }

  /** Returns the message for the client. Only the first failure of an outage is logged. */
  #failed(error: unknown): string {
    const { message, code = '' } = error as NodeJS.ErrnoException;
    const text = `The endpoint for other AWS services, ${this.#upstream.url.origin}, failed (${message || code}). Start it, or correct ${SETTING}.`;
    this.counters.other_services_failures++;
    if (!this.#isFailing) this.#services.log.warn(text);
    this.#isFailing = true;
    noteOnRunningScript(this.#init, { refusal: text });
    return text;
  }
}

/** ElasticMQ's health check, and the certificate that signs SNS's notifications. */
const OWN_PATH = /^\/(health|SimpleNotificationService-\w+\.pem)?$/;
/** The POST requests of S3 that have no form of parts: multipart uploads, batch deletes, restores and selects. */
const S3_POST = /[?&](uploads|uploadId|delete|restore|select)(=|&|$)/;

/** The other AWS service that a request is for. Undefined for a request that Polymq answers. */
function otherServiceOf(request: HeadRequest, ownHost: string): string | undefined {
  if (isReservedPath(request.url)) return undefined;
  const service = serviceOf(request);
  if (service !== undefined) return SERVED.includes(service) ? undefined : service;
  // Only S3 is commonly called without naming it: for public objects, with form uploads, and with URLs of signature version 2.
  if (bucketOfHost(request.header('host') ?? '', ownHost) !== undefined) return 's3';
  return isUnsignedForPolymq(request) ? undefined : 's3';
}

function isUnsignedForPolymq(request: HeadRequest): boolean {
  const { url, method } = request;
  const path = pathOf(url);
  if (/[?&]Action=/.test(url) || OWN_PATH.test(path) || QUEUE_PATH.test(path)) return true;
  // The Query protocol takes a form at any path.
  const type = request.header('content-type');
  return method === 'POST' && !S3_POST.test(url) && (type?.includes('x-www-form-urlencoded') ?? true);
}
