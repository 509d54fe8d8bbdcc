import { Slice } from '../../base/slices.ts';
import { LinkedList } from '../../base/linked-list.ts';
import { OVER_BUDGET_TEXT } from '../../base/body-budget.ts';
import { dropsConnection } from '../../core/ports/faults.ts';
import type { HttpExchange } from '../../transport/http1/exchange.ts';
import { Lockstep } from '../../transport/http/lockstep.ts';
import type { AwsRouting } from './cluster/routing.ts';
import { isReservedPath, unservedPath } from './requests/reserved-paths.ts';
import { serviceToRefuse } from './requests/early-authentication.ts';
import { COMMON_ERRORS, toAwsError } from './shared/errors.ts';
import { OperationDurations } from './requests/operation-durations.ts';
import type { CallHost, Exchange } from './requests/request-call.ts';
import { getCallerIdentity } from './sts/operations/get-caller-identity.ts';
import type { OwnPlace } from './shared/urls.ts';
import { AwsError } from './wire/error.ts';
import {
  reportRefusedEntries,
  reportRefusedRequest,
  unreadOperationOf,
  isSend,
} from './requests/refused-sends.ts';
import { replyServiceError } from './requests/service-errors.ts';
import type { BatchResult } from './shared/calls/batch.ts';
import { refuseIfUnserved } from './requests/unserved.ts';
import { Signers } from './requests/signers.ts';
import { Calls } from './requests/calls.ts';
import { replyJsonError, SqsJsonRequest } from './requests/protocols/json.ts';
import { LazyServiceRequest } from './requests/protocols/lazy-service.ts';
import {
  requestError,
  type ProtocolRequest,
  type RequestContext,
} from './requests/protocols/protocol-request.ts';
import { FormRequest, replyQueryError } from './requests/protocols/query.ts';
import { MODEL_POINTS } from './models/strict-points.ts';
import { ModelCheckedCalls } from './requests/model-checked-calls.ts';
import type { EndpointContext } from './requests/context.ts';
import { QuotaExceeded, type Quotas } from '../kit/quotas/quota.ts';
import type { Call } from './shared/calls/operation.ts';

const SMALL_BODY_BYTES_MAX = 16 * 1024;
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
  readonly #services: EndpointContext;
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

  constructor(services: EndpointContext, place: () => OwnPlace) {
    this.#services = services;
    this.place = place;
    this.#signers = new Signers(services);
    const isChecked = services.strict.enforces(MODEL_POINTS['aws-request-model']);
    this.#calls = new (isChecked ? ModelCheckedCalls : Calls)(this, services, this.#signers);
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
  head(exchange: HttpExchange): Promise<void> | undefined {
    const refuse = (error: unknown): void =>
      this.#refuse(exchange, toAwsError(serviceToRefuse(exchange), error));
    // A node that is behind may not know the access key yet.
    const isCheckedNow = this.#services.authentication.required && !exchange.hasBodyArrived;
    const behind = isCheckedNow ? this.#services.placement.current() : undefined;
    if (behind !== undefined) return behind.then(() => this.#signers.checkHead(exchange, refuse), refuse);
    this.#signers.checkHead(exchange, refuse);
    return undefined;
  }

  handle(exchange: Exchange): Promise<void> {
    const behind = this.#services.placement.current();
    if (behind === undefined) return this.#serve(exchange);
    return behind.then(
      () => this.#serve(exchange),
      (error: unknown) => this.#refuse(exchange, toAwsError(serviceToRefuse(exchange), error)),
    );
  }

  #serve(exchange: Exchange): Promise<void> {
    return isReservedPath(exchange.url) ? this.#reserved(exchange) : this.#run(exchange);
  }

  /** The pipeline of every operation. An `await` costs a microtask, so a step that has nothing to wait for skips it. */
  async #run(exchange: Exchange): Promise<void> {
    const slice = this.#sliceOf(exchange);
    await this.#lockstep.gathered();
    if (isLarge(exchange) && slice.mustQueue()) await slice.next();
    const context = this.#contextOf(exchange);
    const request = requestOf(context);
    try {
      const authenticated = request.authenticate();
      if (authenticated !== undefined) await authenticated;

      await this.#lockstep.step();
      if (isLarge(exchange) && slice.mustQueue()) await slice.next();
      const invocation = request.read();
      if (invocation === undefined) return;

      await this.#lockstep.step();
      if (slice.mustQueue()) await slice.next();
      const { service, routedAs, operation } = invocation;
      const call = invocation.authorize();
      const { quotas } = this.#services.clients;
      if (quotas !== undefined) await awaitQuota(quotas, exchange, operation.name, call);
      const runHere = async (): Promise<void> => {
        const start = performance.now();
        const result = await operation.run(call);
        call.noteSuccess?.();
        if (request.send !== undefined) reportRefusedEntries(request.send, result as BatchResult<unknown>);
        this.durations.observe(service, operation, start);
        invocation.reply(result);
      };
      if (this.routing !== undefined && routedAs !== undefined) {
        const admitted = { service: routedAs, operation: operation.name, requestId: context.requestId, call };
        await this.routing.run(exchange, admitted, runHere);
      } else await runHere();
    } catch (caught) {
      if (request.send !== undefined) reportRefusedRequest(request.send, caught);
      if (droppedByFault(exchange, caught)) return;
      this.#countFault(exchange);
      if (request instanceof LazyServiceRequest || !refuseIfUnserved(exchange)) request.refuse(caught);
    }
  }

  /** A request checks its time slice again before it runs, because all requests of one tick of the event loop are parsed before the first one runs. */
  #sliceOf(exchange: Exchange): Slice {
    return 'slice' in exchange ? exchange.slice : this.#forwardedSlice;
  }

  async #reserved(exchange: Exchange): Promise<void> {
    const context = this.#contextOf(exchange);
    try {
      if (!this.#services.config.developerEndpoints) throw unservedPath(exchange.method, exchange.url, false);
      await this.#signers.verify(exchange, undefined);
      this.#services.relaxed.warn(
        'CONNECTORS_AWS_DEVELOPER_ENDPOINTS',
        true,
        "A client uses LocalStack's /_aws/ routes.",
      );
      const { serveInspectionRoute } = await import('./inspection/routes.ts');
      // Every caller may ask who it is. Each route has its own declaration.
      await serveInspectionRoute(exchange, context.requestId, (parameters) =>
        this.#calls.of(exchange, { service: 'sts', operation: getCallerIdentity }, { input: {} }, parameters),
      );
    } catch (error) {
      const service = exchange.url.includes('/_aws/sns/') ? 'sns' : 'sqs';
      const operation = service === 'sns' ? 'Receive' : 'ReceiveMessage';
      this.#refuse(exchange, requestError(context, service, operation, error), service);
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
    const context = this.#contextOf(exchange);
    const addressed = this.#services.lazy.serviceFor(exchange);
    this.#countFault(exchange);
    if (addressed === undefined && refuseIfUnserved(exchange)) return;
    if (addressed !== undefined) replyServiceError(exchange, addressed.api, error, context.requestId);
    else if (exchange.header('x-amz-target') === undefined) replyQueryError(context, error, service);
    else replyJsonError(context, error);
  }

  /** The node that received a request counts it. */
  #countFault(exchange: Exchange): void {
    if (!('forwarded' in exchange)) this.#services.counters.faults++;
  }

  #contextOf(exchange: Exchange): RequestContext {
    const requestId = this.#requestIdOf(exchange);
    return { services: this.#services, signers: this.#signers, calls: this.#calls, exchange, requestId };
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
}

function requestOf(context: RequestContext): ProtocolRequest {
  const { exchange, services } = context;
  const addressed = services.lazy.serviceFor(exchange);
  if (addressed !== undefined) return new LazyServiceRequest(context, addressed);
  const target = exchange.header('x-amz-target');
  return target !== undefined && exchange.method === 'POST'
    ? new SqsJsonRequest(context, target)
    : new FormRequest(context);
}

/** A large request may yield before it is verified and before it is parsed. Small requests yield only once, which keeps them in order. */
function isLarge({ body }: Exchange): boolean {
  return body.length > SMALL_BODY_BYTES_MAX;
}

/** Waits for the caller's quota, or rejects with the error on which the SDKs back off. The node that received a request counts it. */
async function awaitQuota(
  quotas: Quotas,
  exchange: Exchange,
  operation: string,
  { senderId, input }: Call,
): Promise<void> {
  const quota = quotas.of(senderId);
  if (quota === undefined || 'forwarded' in exchange) return;
  try {
    quota.connect(exchange.socket);
    if (!isSend(operation) && operation !== 'PutEvents') return;
    const entries = input['Entries'] ?? input['PublishBatchRequestEntries'];
    const messages = Array.isArray(entries) ? Math.max(1, entries.length) : 1;
    await quota.admit({ messages, bytes: exchange.body.length + exchange.url.length });
  } catch (caught) {
    throw caught instanceof QuotaExceeded ? new AwsError(COMMON_ERRORS.throttling, caught.message) : caught;
  }
}
