import { Slice } from '../../../base/slices.js';
import { LinkedList } from '../../../base/linked-list.js';
import { OVER_BUDGET_TEXT } from '../../../base/body-budget.js';
import { dropsConnection } from '../../../core/ports/faults.js';
import type { HttpExchange } from '../../../transport/http1/exchange.js';
import { Lockstep } from '../../../transport/http/lockstep.js';
import { AccessDenied } from '../../../core/access/resource.js';
import { accessError } from '../access/requirements.js';
import type { AwsRouting } from '../cluster/routing.js';
import { isReservedPath, unservedPath } from '../inspection/paths.js';
import { isSmallForm, serviceToRefuse } from '../access/early-authentication.js';
import { COMMON_ERRORS, toAwsError, missingParameter } from '../errors.js';
import type { Service } from '../errors.js';
import type { AwsServices } from '../operation.js';
import { OperationDurations } from './operation-durations.js';
import { findOperation, headOf, mayComeUnsigned } from './query-operation.js';
import type { CallHost, Exchange } from './request-call.js';
import { SQS_OPERATIONS } from '../sqs/operations/index.js';
import { getCallerIdentity } from '../sts/operations/get-caller-identity.js';
import type { OwnPlace } from '../urls.js';
import { AwsError } from '../wire/error.js';
import { JsonLimitError, parseJsonInput, queryErrorHeader, writeJsonError } from '../wire/json.js';
import { readQuery } from '../wire/query.js';
import { acceptsJson, writeQueryJsonAnswer, writeQueryJsonError } from '../wire/query-json.js';
import { jsonRequest, pathOf, queryRequest } from '../wire/request.js';
import { writeXmlAnswer, writeXmlError } from '../wire/xml.js';
import { callerConfig } from '../namespaces/caller-namespace.js';
import {
  reportRefusedEntries,
  reportRefusedRequest,
  unreadOperationOf,
  type SendRequest,
} from './refused-sends.js';
import type { Claim } from '../services/lazy-services.js';
import type { RunningService } from '../services/service.js';
import { replyServiceError, serviceError } from '../services/service-errors.js';
import type { BatchResult } from './batch.js';
import { Signers } from '../access/signers.js';
import { Calls } from './calls.js';
import { awaitQuota } from './quota.js';

const SMALL_BODY_BYTES_MAX = 16 * 1024;
const NAMESPACE: Readonly<Record<Service, string>> = {
  sqs: 'http://queue.amazonaws.com/doc/2012-11-05/',
  sns: 'http://sns.amazonaws.com/doc/2010-03-31/',
  sts: 'https://sts.amazonaws.com/doc/2011-06-15/',
};

const JSON_TYPE = 'application/x-amz-json-1.0';
/** The content type of Query responses to clients that accept JSON. */
const PLAIN_JSON_TYPE = 'application/json';
const XML_TYPE = 'text/xml';
const PEM_TYPE = 'application/x-pem-file';
/** The number of digits in the last part of a UUID. */
const REQUEST_COUNT_DIGITS = 12;

/** Closes the connection without an answer, if that is what an injected fault asks for. */
function droppedByFault(exchange: Exchange, error: unknown): boolean {
  if (!dropsConnection(error) || 'forwarded' in exchange) return false;
  exchange.socket.destroy();
  return true;
}

/**
 * The HTTP endpoint of SQS and SNS. It detects the protocol and the operation, runs the operation, and responds in the
 * same protocol.
 */
export class AwsEndpoint implements CallHost {
  readonly #services: AwsServices;
  readonly place: () => OwnPlace;
  readonly #polls = new LinkedList<AbortController>();
  /**
   * Request ids are one random UUID whose last part counts requests. That is as unique as a new UUID each time, and
   * much cheaper.
   */
  readonly #requestIdPrefix: string;
  #requests = 0;
  readonly durations = new OperationDurations();
  readonly #forwardedSlice = new Slice();
  readonly #lockstep = new Lockstep();
  readonly #signers: Signers;
  readonly #calls: Calls;
  #draining = false;
  /** Set in a cluster with several partitions. */
  routing: AwsRouting | undefined;

  constructor(services: AwsServices, place: () => OwnPlace) {
    this.#services = services;
    this.place = place;
    this.#signers = new Signers(services);
    this.#calls = new Calls(this, services, this.#signers);
    this.#requestIdPrefix = services.ids.uuid().slice(0, -REQUEST_COUNT_DIGITS);
  }

  /** The number of waiting long polls. */
  get polls(): number {
    return this.#polls.size;
  }

  /** Ends every long poll with an empty result. */
  endPolls(): void {
    this.#draining = true;
    for (const poll of this.#polls.values()) poll.abort();
  }

  /** The listener's head step. */
  head(exchange: HttpExchange): undefined {
    this.#signers.checkHead(exchange, (error) => this.#refuse(exchange, error));
    return undefined;
  }

  handle(exchange: Exchange): Promise<void> {
    const behind = this.routing?.forwarder.catalogReady();
    if (behind === undefined) return this.#serve(exchange);
    return behind.then(
      () => this.#serve(exchange),
      (error: unknown) => this.#refuse(exchange, toAwsError(serviceToRefuse(exchange), error)),
    );
  }

  #serve(exchange: Exchange): Promise<void> {
    if (isReservedPath(exchange.url)) return this.#reserved(exchange);
    const claim = this.#services.lazy.claimOf(exchange);
    if (claim !== undefined) return this.#serveLazy(exchange, claim);
    const target = exchange.header('x-amz-target');
    return target !== undefined && exchange.method === 'POST'
      ? this.#json(exchange, target)
      : this.#query(exchange);
  }

  /** Serves a request for a service that is loaded on first use. It runs on the node that received it. */
  async #serveLazy(exchange: Exchange, { name, api }: Claim): Promise<void> {
    const slice = this.#sliceOf(exchange);
    await this.#lockstep.gathered();
    if (isLarge(exchange) && slice.mustQueue()) await slice.next();
    const requestId = this.#requestIdOf(exchange);
    const { clients, lazy, log, counters } = this.#services;
    const config = callerConfig(this.#services.config, { exchange });
    let operationName = '';
    try {
      if (this.#signers.isChecked(exchange)) await this.#signers.verify(exchange, api.name);
      const service: RunningService = await lazy.get(name);
      if (slice.mustQueue()) await slice.next();
      if (service.read === undefined) throw new TypeError(`The service '${name}' reads no requests`);
      const { operation, input } = service.read(exchange);
      operationName = operation.name;
      const call = this.#calls.ofLazyService(exchange, config, operation.name, input);
      if (clients.quotas !== undefined) await awaitQuota(clients.quotas, exchange, operation.name, call);
      const start = performance.now();
      const result = await operation.run(call);
      this.durations.observe(api.name, operation, start);
      const headers = ['Content-Type', api.contentType, 'x-amzn-RequestId', requestId];
      exchange.reply(200, headers, JSON.stringify(result ?? {}));
    } catch (caught) {
      if (droppedByFault(exchange, caught)) return;
      const error = serviceError(caught, { api, operation: operationName, config });
      if (error.kind.status === 500)
        log.error('Internal error in an AWS request', { service: api.name, error: caught });
      counters.faults++;
      replyServiceError(exchange, api, error, requestId);
    }
  }

  /** A request asks for time again before it runs, because all requests of a turn are read before the first one runs. */
  #sliceOf(exchange: Exchange): Slice {
    return 'slice' in exchange ? exchange.slice : this.#forwardedSlice;
  }

  async #reserved(exchange: Exchange): Promise<void> {
    try {
      if (!this.#services.config.developerEndpoints) throw unservedPath(exchange.method, exchange.url, false);
      if (this.#signers.isChecked(exchange)) await this.#signers.verify(exchange, undefined);
      this.#services.relaxed.warn(
        'CONNECTORS_AWS_DEVELOPER_ENDPOINTS',
        true,
        "A client uses LocalStack's /_aws/ routes.",
      );
      const { serveInspectionRoute } = await import('../inspection/routes.js');
      // Every caller may ask who it is. Each route checks the access rules itself.
      await serveInspectionRoute(exchange, this.#requestIdOf(exchange), (parameters) =>
        this.#calls.of(exchange, { service: 'sts', operation: getCallerIdentity }, { input: {} }, parameters),
      );
    } catch (error) {
      const service = exchange.url.includes('/_aws/sns/') ? 'sns' : 'sqs';
      const operation = service === 'sns' ? 'Receive' : 'ReceiveMessage';
      this.#refuse(exchange, this.#toAwsError(exchange, service, operation, error), service);
    }
  }

  /** Rejects a request whose body exceeds the listener's limit. */
  refuseOversize(exchange: Exchange): void {
    const { bodyBytesMax } = this.#services.config;
    const error = new AwsError(
      COMMON_ERRORS.requestTooLarge,
      `The request body is too large: the limit is ${bodyBytesMax} bytes (CONNECTORS_AWS_BODY_BYTES_MAX).`,
    );
    // A signature covers the body, so it cannot be verified here.
    const { service, operation } = unreadOperationOf(exchange);
    const send = this.#services.authentication.required
      ? undefined
      : this.#calls.observedSend(exchange, service, operation);
    if (send !== undefined) reportRefusedRequest(send, error);
    this.#refuse(exchange, error, 'sqs');
  }

  /** Rejects a request whose body does not fit in the memory budget now. */
  refuseOverBudget(exchange: Exchange): void {
    this.#refuse(exchange, new AwsError(COMMON_ERRORS.serviceUnavailable, OVER_BUDGET_TEXT));
  }

  #refuse(exchange: Exchange, error: AwsError, service = serviceToRefuse(exchange)): void {
    const requestId = this.#requestIdOf(exchange);
    const claim = this.#services.lazy.claimOf(exchange);
    if (claim !== undefined) {
      this.#services.counters.faults++;
      replyServiceError(exchange, claim.api, error, requestId);
    } else if (exchange.header('x-amz-target') === undefined)
      this.#replyQueryError(exchange, error, { service, requestId });
    else this.#replyJsonError(exchange, error, requestId);
  }

  async #json(exchange: Exchange, target: string): Promise<void> {
    const slice = this.#sliceOf(exchange);
    await this.#lockstep.gathered();
    if (isLarge(exchange) && slice.mustQueue()) await slice.next();
    const requestId = this.#requestIdOf(exchange);
    const { service, operation: name } = jsonRequest(target);
    let send: SendRequest | undefined;
    try {
      if (this.#signers.isChecked(exchange)) await this.#signers.verify(exchange, 'sqs');
      await this.#lockstep.step();
      if (isLarge(exchange) && slice.mustQueue()) await slice.next();
      const operation = service === undefined ? undefined : SQS_OPERATIONS.get(name);
      if (operation === undefined) {
        throw new AwsError(
          COMMON_ERRORS.unknownOperation,
          `The operation ${name.slice(0, 100)} is not known.`,
        );
      }
      send = this.#calls.observedSend(exchange, 'sqs', name);
      const request = parseJsonInput(exchange.body);
      if (request === undefined) {
        throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
      }
      send &&= { ...send, input: request.input };
      await this.#lockstep.step();
      if (slice.mustQueue()) await slice.next();
      const call = this.#calls.of(exchange, { service: 'sqs', operation }, request);
      const { quotas } = this.#services.clients;
      if (quotas !== undefined) await awaitQuota(quotas, exchange, name, call);
      const forwarded = this.routing?.forward(exchange, { service: 'sqs', operation: name, requestId, call });
      if (forwarded !== undefined && (await forwarded)) return;
      const start = performance.now();
      const result = await operation.run(call);
      if (send !== undefined) reportRefusedEntries(send, result as BatchResult<unknown>);
      this.durations.observe('sqs', operation, start);
      const text =
        operation.output === undefined ? '' : (operation.toJson?.(result) ?? JSON.stringify(result));
      exchange.reply(200, ['Content-Type', JSON_TYPE, 'x-amzn-RequestId', requestId], text);
    } catch (error) {
      if (send !== undefined) reportRefusedRequest(send, error);
      if (!droppedByFault(exchange, error))
        this.#replyJsonError(exchange, this.#toAwsError(exchange, 'sqs', name, error), requestId);
    }
  }

  async #query(exchange: Exchange): Promise<void> {
    const slice = this.#sliceOf(exchange);
    await this.#lockstep.gathered();
    if (isLarge(exchange) && slice.mustQueue()) await slice.next();
    const isVerifiedFirst = !isSmallForm(exchange);
    try {
      if (isVerifiedFirst && this.#signers.isChecked(exchange))
        await this.#signers.verify(exchange, undefined);
    } catch (error) {
      this.#refuse(exchange, this.#toAwsError(exchange, 'sqs', '', error));
      return;
    }
    const requestId = this.#requestIdOf(exchange);
    const request = queryRequest(headOf(exchange), exchange.body);
    if (request === undefined) {
      const error = new AwsError(COMMON_ERRORS.serialization, 'The request parameters are malformed.');
      this.#replyQueryError(exchange, error, { service: 'sqs', requestId });
      return;
    }
    const { service, operation: name } = request;
    if (name === '') {
      const certificate = this.#services.signing.certificateAt(pathOf(exchange.url));
      if (certificate !== undefined) exchange.reply(200, ['Content-Type', PEM_TYPE], certificate);
      else if (exchange.method === 'POST')
        this.#replyQueryError(exchange, missingParameter('Action'), { service, requestId });
      else exchange.reply(404, ['Content-Type', XML_TYPE], '<UnknownOperationException/>');
      return;
    }
    let send: SendRequest | undefined;
    try {
      if (this.#signers.isChecked(exchange) && (isVerifiedFirst || !mayComeUnsigned(request, exchange)))
        await this.#signers.verify(exchange, service, isVerifiedFirst);
      await this.#lockstep.step();
      if (isLarge(exchange) && slice.mustQueue()) await slice.next();
      const operation = findOperation(request, exchange);
      send = this.#calls.observedSend(exchange, service, name, request.parameters);
      const input = readQuery(request.parameters, operation.input);
      send &&= { ...send, input };
      await this.#lockstep.step();
      if (slice.mustQueue()) await slice.next();
      const call = this.#calls.of(exchange, { service, operation }, { input }, request.parameters);
      const { quotas } = this.#services.clients;
      if (quotas !== undefined) await awaitQuota(quotas, exchange, name, call);
      const forwarded = this.routing?.forward(exchange, { service, operation: name, requestId, call });
      if (forwarded !== undefined && (await forwarded)) return;
      const start = performance.now();
      const result = await operation.run(call);
      if (send !== undefined) reportRefusedEntries(send, result as BatchResult<unknown>);
      this.durations.observe(service, operation, start);
      const answer = { operation: name, requestId, output: operation.output, result };
      const isJson = acceptsJson(exchange.header('accept'));
      const text = isJson
        ? writeQueryJsonAnswer(answer)
        : writeXmlAnswer({ ...answer, namespace: NAMESPACE[service] });
      const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
      exchange.reply(200, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
    } catch (error) {
      if (send !== undefined) reportRefusedRequest(send, error);
      if (!droppedByFault(exchange, error))
        this.#replyQueryError(exchange, this.#toAwsError(exchange, service, name, error), {
          service,
          requestId,
        });
    }
  }

  #requestIdOf(exchange: Exchange): string {
    if ('forwarded' in exchange) return exchange.forwarded.requestId;
    return (
      this.#requestIdPrefix +
      String(++this.#requests % 10 ** REQUEST_COUNT_DIGITS).padStart(REQUEST_COUNT_DIGITS, '0')
    );
  }

  async whileConnected<T>(exchange: Exchange, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const poll = new AbortController();
    if (this.#draining) poll.abort();
    const link = this.#polls.push(poll);
    exchange.onPeerGone(() => poll.abort());
    try {
      return await work(poll.signal);
    } finally {
      exchange.onPeerGone(undefined);
      this.#polls.remove(link);
    }
  }

  #toAwsError(exchange: Exchange, service: Service, operation: string, caught: unknown): AwsError {
    if (caught instanceof AccessDenied)
      return accessError(caught, { service, operation }, callerConfig(this.#services.config, { exchange }));
    if (caught instanceof JsonLimitError) return new AwsError(COMMON_ERRORS.serialization, caught.message);
    const error = toAwsError(service, caught);
    if (error.kind === COMMON_ERRORS.internalFailure || error.kind.status === 500) {
      this.#services.log.error('Internal error in an SQS or SNS request', { service, error: caught });
    }
    return error;
  }

  #replyJsonError(exchange: Exchange, error: AwsError, requestId: string): void {
    if (!('forwarded' in exchange)) this.#services.counters.faults++;
    const headers = [
      'Content-Type',
      JSON_TYPE,
      'x-amzn-RequestId',
      requestId,
      'x-amzn-query-error',
      queryErrorHeader(error),
    ];
    exchange.reply(error.kind.status, headers, writeJsonError(error));
  }

  #replyQueryError(
    exchange: Exchange,
    error: AwsError,
    { service, requestId }: { readonly service: Service; readonly requestId: string },
  ): void {
    if (!('forwarded' in exchange)) this.#services.counters.faults++;
    const isJson = acceptsJson(exchange.header('accept'));
    const text = isJson
      ? writeQueryJsonError(error, requestId)
      : writeXmlError(error, { namespace: NAMESPACE[service], requestId, detailed: service === 'sqs' });
    const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
    exchange.reply(error.kind.status, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
  }
}

/** Verifying and parsing such a body are steps of their own. Small requests pause only once, which keeps their order of arrival. */
function isLarge({ body }: Exchange): boolean {
  return body.length > SMALL_BODY_BYTES_MAX;
}
