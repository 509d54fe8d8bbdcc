import { fromBinary, toBinary, type DescMessage, type DescService, type Message } from '@bufbuild/protobuf';
import { responseJson, replyError, replyJson } from './responses.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { Slice, type Steps } from '../../../base/slices.ts';
import type { ServiceHandlers, UnaryHandler, UnaryCall } from '../../../transport/grpc/service-calls.ts';
import { defineService, type AnyMessageCodec } from '../../../transport/grpc/service-definition.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import { whenRefused, type CredentialCheck, type Shown } from '../../kit/access/identity.ts';
import type { WholeRequest } from '../../../transport/http/whole-request.ts';
import { brokerErrorOf, statusOf } from '../errors.ts';
import { decodedBody, isEncoded, payloadTooLarge, type BodyOptions } from './request-body.ts';
import { Conversions } from './conversions.ts';
import { readRestRequest, type RestRequest } from './request-reader.ts';
import { RouteMatcher, variableField } from './route-matcher.ts';
import { REST_ROUTES, type RestRoute } from './routes.ts';
import type { BrokerError } from '../../../core/errors.ts';
import { originOfSocket, connectionOfRequest } from '../../../transport/net/consumer-connection.ts';
import { Cancellation } from '../../../transport/grpc/cancellation.ts';
import type { CallMetadata } from '../../../transport/grpc/handlers.ts';

export interface RestService {
  readonly service: DescService;
  readonly handlers: ServiceHandlers;
}

/** The handler of a fixed path outside the API. */
export type Page = (exchange: HeadRequest) => Promise<void> | void;

export interface GatewayOptions extends BodyOptions {
  readonly services: readonly RestService[];
  readonly routes?: readonly RestRoute[];
  /**
   * Codecs that replace the generated ones, by message type. The handlers of these messages use
   * their decoded form.
   */
  readonly codecs: Readonly<Record<string, AnyMessageCodec>>;
  /** GET handlers by path. */
  readonly pages: ReadonlyMap<string, Page>;
  /** POST handlers by path. */
  readonly controls?: ReadonlyMap<string, Page> | undefined;
  /** Undefined when authentication is off. */
  readonly check: CredentialCheck<GrpcStatus> | undefined;
  /** Gets the size of each publish's JSON, and throws to refuse it. */
  readonly checkPublishBody: (topic: string, bytes: number) => void;
  /** Told of each publish whose body is too large or malformed, which no handler sees. */
  readonly onUnreadPublish?: ((topic: string, shown: Shown, error: BrokerError) => void) | undefined;
}

/** One RPC as REST serves it. */
interface Target {
  readonly route: RestRoute;
  readonly field: readonly string[];
  readonly input: DescMessage;
  readonly output: DescMessage;
  /** Undefined if the method is not implemented. */
  readonly handler: UnaryHandler<unknown, unknown> | undefined;
  readonly request: AnyMessageCodec | undefined;
  readonly response: AnyMessageCodec | undefined;
}

/** A request for a method that is served, with its path variable and its query. */
interface RoutedCall {
  readonly target: Target;
  readonly handler: UnaryHandler<unknown, unknown>;
  readonly value: string;
  readonly query: string;
}

/** An HTTP request as the unary call that it stands for. */
class RestCall implements UnaryCall<unknown, unknown> {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #exchange: WholeRequest;
  readonly #reply: (answer: unknown) => Promise<void>;
  readonly #cancellation = new Cancellation();

  constructor(parts: {
    readonly exchange: WholeRequest;
    readonly request: unknown;
    readonly peerName: string | undefined;
    readonly reply: (answer: unknown) => Promise<void>;
  }) {
    const { exchange, request, peerName, reply } = parts;
    this.request = request;
    this.metadata = {
      peerName,
      connection: () => connectionOfRequest(exchange),
      get: (name) => exchange.header(name),
    };
    this.#exchange = exchange;
    this.#reply = reply;
    exchange.onPeerGone(() => this.#cancellation.cancel());
  }

  on(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.on(listener);
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.off(listener);
  }

  reply(answer: unknown): void {
    this.#reply(answer).catch((caught: unknown) => this.fail(statusOf(caught)));
  }

  fail(status: GrpcStatus): void {
    if (status.dropsConnection === true) this.#exchange.socket.destroy();
    else replyError(this.#exchange, status);
  }
}

/**
 * Serves Pub/Sub's REST API through the gRPC handlers. The URL and the JSON body become the request
 * message, and the response is converted with the proto3 JSON mapping. Hot-path messages, whose
 * codecs work on bytes, are converted through their binary form.
 */
export class RestGateway {
  readonly #matcher: RouteMatcher<Target>;
  readonly #options: GatewayOptions;
  readonly #conversions = new Conversions();

  constructor(options: GatewayOptions) {
    this.#options = options;
    const targets = (options.routes ?? REST_ROUTES).flatMap((route) => targetOf(route, options) ?? []);
    this.#matcher = new RouteMatcher(targets);
  }

  /**
   * With authentication on, this answers every request except an authenticated API call from its
   * headers, so that no other body is read. `peerName` is the name in the connection's client
   * certificate.
   */
  head(request: HeadRequest, peerName: string | undefined): Promise<void> | undefined {
    const { check } = this.#options;
    if (check === undefined) return undefined;
    const call = this.#route(request);
    if (call === undefined || call instanceof Promise) return call;
    const verdict = check({
      authorization: request.header('authorization'),
      peerName,
      origin: originOfSocket(request.socket),
    });
    return whenRefused(verdict, (refusal) => replyError(request, refusal));
  }

  /** Answers one request. */
  async handle(exchange: WholeRequest, peerName: string | undefined): Promise<void> {
    const call = this.#route(exchange);
    if (call === undefined || call instanceof Promise) return call;
    const { target, value, query } = call;
    const { field } = target;
    const { slice = new Slice() } = exchange;
    let request: unknown;
    try {
      const body = isEncoded(exchange) ? await decodedBody(exchange, this.#options) : exchange.body;
      if (target.route.rpc === 'Publish') this.#options.checkPublishBody(value, body.length);
      const parts = { field, value, query, bodyField: target.route.body, body };
      const reading = this.#conversions.run(slice, body.length, readRequest(target, parts));
      request = reading instanceof Promise ? await reading : reading;
    } catch (caught) {
      this.#refuseUnread(exchange, peerName, caught);
      return;
    }
    this.#call(exchange, call, { request, peerName });
  }

  /** Answers a request whose body was over the limit. */
  refuseOversize(exchange: WholeRequest, peerName?: string): void {
    this.#refuseUnread(exchange, peerName, payloadTooLarge(this.#options.bodyBytesMax));
  }

  #refuseUnread(exchange: WholeRequest, peerName: string | undefined, caught: unknown): void {
    const match = this.#matcher.match(exchange.method, splitUrl(exchange.url).path);
    const shown = {
      authorization: exchange.header('authorization'),
      peerName,
      origin: undefined,
    };
    if (match?.target.route.rpc === 'Publish')
      this.#options.onUnreadPublish?.(match.value, shown, brokerErrorOf(caught));
    replyError(exchange, statusOf(caught));
  }

  /**
   * Finds the API call of a request. Any other request is answered here, possibly asynchronously.
   */
  #route(request: HeadRequest): RoutedCall | Promise<void> | undefined {
    const { path, query } = splitUrl(request.url);
    const method = request.header('x-http-method-override')?.toUpperCase() ?? request.method;
    if (method === 'GET' || method === 'HEAD') {
      // Tools request `/` to check that the server is up.
      if (path === '/') {
        request.reply(200, ['Content-Type', 'text/plain; charset=UTF-8'], 'Ok\n');
        return undefined;
      }
      const page = this.#options.pages.get(path);
      if (page !== undefined) return Promise.resolve(page(request));
    }
    const control = request.method === 'POST' ? this.#options.controls?.get(path) : undefined;
    if (control !== undefined) return Promise.resolve(control(request));
    const match = this.#matcher.match(method, path);
    if (match === undefined) {
      replyError(request, { code: status.NOT_FOUND, details: 'Method not found.' });
      return undefined;
    }
    const { target, value } = match;
    if (target.handler !== undefined) return { target, handler: target.handler, value, query };
    replyError(request, { code: status.UNIMPLEMENTED, details: `${target.route.rpc} is not implemented.` });
    return undefined;
  }

  #call(
    exchange: WholeRequest,
    { target: { output, response }, handler }: RoutedCall,
    { request, peerName }: { readonly request: unknown; readonly peerName: string | undefined },
  ): void {
    const { slice = new Slice() } = exchange;
    function* write(answer: unknown, bytes: Uint8Array | undefined): Steps {
      yield;
      const message = bytes === undefined ? (answer as Message) : fromBinary(output, bytes);
      yield;
      const json = responseJson(output, message);
      yield;
      replyJson(exchange, json);
    }
    const reply = async (answer: unknown): Promise<void> => {
      const bytes = (response as { encode(value: unknown): Uint8Array } | undefined)?.encode(answer);
      const paused = this.#conversions.run(slice, bytes?.length ?? 0, write(answer, bytes));
      if (paused instanceof Promise) await holderOf(exchange.socket).whileLoading(bytes?.length ?? 0, paused);
    };
    handler(new RestCall({ exchange, request, peerName, reply }));
  }
}

function* readRequest({ input, request }: Target, parts: RestRequest): Steps<unknown> {
  const message = yield* readRestRequest(input, parts);
  if (request === undefined) return message;
  yield;
  const bytes = toBinary(input, message);
  yield;
  const decoded = request.decode(bytes);
  yield;
  return decoded;
}

function targetOf(route: RestRoute, { services, codecs }: GatewayOptions): Target | undefined {
  const served = services.find(({ service }) => service.typeName === route.service);
  const rpc = served?.service.methods.find(({ name }) => name === route.rpc);
  if (served === undefined || rpc === undefined) return undefined;
  const { kind } = defineService(served.service)[rpc.localName] ?? {};
  if (kind !== 'unary') throw new TypeError(`${route.rpc} is not a unary method`);
  return {
    route,
    field: variableField(route),
    input: rpc.input,
    output: rpc.output,
    handler: served.handlers[rpc.localName] as UnaryHandler<unknown, unknown> | undefined,
    request: codecs[rpc.input.typeName],
    response: codecs[rpc.output.typeName],
  };
}

function splitUrl(url: string): { readonly path: string; readonly query: string } {
  const queryAt = url.indexOf('?');
  return queryAt < 0
    ? { path: url, query: '' }
    : { path: url.slice(0, queryAt), query: url.slice(queryAt + 1) };
}
