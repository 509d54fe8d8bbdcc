import { LinkedList } from '../../../base/linked-list.js';
import { OVER_BUDGET_TEXT } from '../../../base/body-budget.js';
import { logRefusal } from '../../../base/refusal-log.js';
import { dropsConnection } from '../../../core/ports/faults.js';
import type { HttpExchange } from '../../kit/http/http-listener.js';
import { Lockstep } from '../../kit/http/lockstep.js';
import { AccessDenied } from '../../../core/access/resource.js';
import type { Broker } from '../../../core/broker-api.js';
import { accessError, requireAccess } from '../access/requirements.js';
import type { AwsRouting } from '../cluster/routing.js';
import { isReservedPath, unservedPath } from '../inspection/paths.js';
import { checkSignatureHead, isSmallForm, serviceToRefuse } from '../access/early-authentication.js';
import { COMMON_ERRORS, faultOf, missingParameter } from '../errors.js';
import type { Service } from '../errors.js';
import type { AwsServices, Call, Operation } from '../operation.js';
import { OperationDurations } from './operation-durations.js';
import { findOperation, headOf, mayComeUnsigned } from './query-operation.js';
import { RequestCall } from './request-call.js';
import type { CallHost, Exchange } from './request-call.js';
import { SQS_OPERATIONS } from '../sqs/operations/index.js';
import { getCallerIdentity } from '../sts/operations/get-caller-identity.js';
import type { OwnPlace } from '../urls.js';
import { AwsError } from '../wire/error.js';
import { JsonLimitError, parseJsonInput, queryErrorHeader, writeJsonError } from '../wire/json.js';
import { readQuery } from '../wire/query.js';
import { acceptsJson, writeQueryJsonAnswer, writeQueryJsonError } from '../wire/query-json.js';
import { accessKeyOf, jsonRequest, pathOf, queryRequest } from '../wire/request.js';
import { writeXmlAnswer, writeXmlError } from '../wire/xml.js';
import { callerConfig, noteCaller } from '../namespaces/caller-namespace.js';

const NAMESPACE: Readonly<Record<Service, string>> = {
  sqs: 'http://queue.amazonaws.com/doc/2012-11-05/',
  sns: 'http://sns.amazonaws.com/doc/2010-03-31/',
  sts: 'https://sts.amazonaws.com/doc/2011-06-15/',
};

const JSON_TYPE = 'application/x-amz-json-1.0';
/** Of the Query protocol's answers to clients that accept JSON. */
const PLAIN_JSON_TYPE = 'application/json';
const XML_TYPE = 'text/xml';
/** Access keys that are kept as the sender's id; AWS's are letters and digits. */
const ACCESS_KEY = /^[\x21-\x7e]{1,128}$/;
const ANONYMOUS = 'anonymous';
const PEM_TYPE = 'application/x-pem-file';
/** Digits of a UUID's last part. */
const REQUEST_COUNT_DIGITS = 12;

/** Closes the connection without an answer, if that is what an injected fault asks for. */
function droppedByFault(exchange: Exchange, error: unknown): boolean {
  if (!dropsConnection(error) || 'forwarded' in exchange) return false;
  exchange.socket.destroy();
  return true;
}

/** The one endpoint of both services: finds out protocol and operation, runs it, answers in the same protocol. */
export class AwsEndpoint implements CallHost {
  readonly #services: AwsServices;
  readonly place: () => OwnPlace;
  readonly #polls = new LinkedList<AbortController>();
  /** A random UUID whose last part counts requests: as unique as one drawn each time, at a fraction of the cost. */
  readonly #requestIdPrefix: string;
  #requests = 0;
  readonly durations = new OperationDurations();
  readonly #lockstep = new Lockstep();
  /** The services with each client's broker in place of the connector's. */
  readonly #servicesByBroker = new WeakMap<Broker, AwsServices>();
  #draining = false;
  /** Set in a cluster with several partitions. */
  routing: AwsRouting | undefined;

  constructor(services: AwsServices, place: () => OwnPlace) {
    this.#services = services;
    this.place = place;
    this.#requestIdPrefix = services.ids.uuid().slice(0, -REQUEST_COUNT_DIGITS);
  }

  /** Receives that wait. */
  get polls(): number {
    return this.#polls.size;
  }

  /** Ends every waiting receive with what there is: nothing. */
  endPolls(): void {
    this.#draining = true;
    for (const poll of this.#polls.values()) poll.abort();
  }

  /** The listener's head step. A body that is there already waits for the full check, which also comes before parsing. */
  head(exchange: HttpExchange): undefined {
    const { authentication } = this.#services;
    if (authentication.required && !exchange.hasBodyArrived)
      checkSignatureHead(authentication, exchange, (fault) => {
        logRefusal(this.#services, 'CONNECTORS_AWS_CREDENTIALS', fault.message);
        this.#refuse(exchange, fault);
      });
    return undefined;
  }

  handle(exchange: Exchange): Promise<void> {
    const behind = this.routing?.forwarder.catalogReady();
    if (behind === undefined) return this.#serve(exchange);
    return behind.then(
      () => this.#serve(exchange),
      (error: unknown) => this.#refuse(exchange, faultOf(serviceToRefuse(exchange), error)),
    );
  }

  #serve(exchange: Exchange): Promise<void> {
    if (isReservedPath(exchange.url)) return this.#reserved(exchange);
    const target = exchange.header('x-amz-target');
    return target !== undefined && exchange.method === 'POST'
      ? this.#json(exchange, target)
      : this.#query(exchange);
  }

  async #reserved(exchange: Exchange): Promise<void> {
    try {
      if (!this.#services.config.developerEndpoints) throw unservedPath(exchange.method, exchange.url, false);
      this.#authenticate(exchange, undefined);
      const { serveDeveloperRoute } = await import('../inspection/routes.js');
      // Every caller may ask who it is. Each route checks the access rules itself.
      await serveDeveloperRoute(exchange, this.#requestIdOf(exchange), (parameters) =>
        this.#call(exchange, { service: 'sts', operation: getCallerIdentity }, { input: {} }, parameters),
      );
    } catch (error) {
      const service = exchange.url.includes('/_aws/sns/') ? 'sns' : 'sqs';
      const operation = service === 'sns' ? 'Receive' : 'ReceiveMessage';
      this.#refuse(exchange, this.#faultOf(exchange, service, operation, error), service);
    }
  }

  /** The body was larger than the listener takes. */
  refuseOversize(exchange: Exchange): void {
    const { bodyBytesMax } = this.#services.config;
    const fault = new AwsError(
      COMMON_ERRORS.requestTooLarge,
      `The request body is too large: the limit is ${bodyBytesMax} bytes (CONNECTORS_AWS_BODY_BYTES_MAX).`,
    );
    this.#refuse(exchange, fault, 'sqs');
  }

  /** There is no memory for the body now. */
  refuseOverBudget(exchange: Exchange): void {
    this.#refuse(exchange, new AwsError(COMMON_ERRORS.serviceUnavailable, OVER_BUDGET_TEXT));
  }

  #refuse(exchange: Exchange, fault: AwsError, service = serviceToRefuse(exchange)): void {
    const requestId = this.#requestIdOf(exchange);
    if (exchange.header('x-amz-target') === undefined)
      this.#queryProblem(exchange, fault, { service, requestId });
    else this.#jsonProblem(exchange, fault, requestId);
  }

  async #json(exchange: Exchange, target: string): Promise<void> {
    await this.#lockstep.gathered();
    const requestId = this.#requestIdOf(exchange);
    const { service, operation: name } = jsonRequest(target);
    try {
      this.#authenticate(exchange, 'sqs');
      await this.#lockstep.step();
      const operation = service === undefined ? undefined : SQS_OPERATIONS.get(name);
      if (operation === undefined) {
        throw new AwsError(
          COMMON_ERRORS.unknownOperation,
          `The operation ${name.slice(0, 100)} is not known.`,
        );
      }
      const request = parseJsonInput(exchange.body);
      if (request === undefined) {
        throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
      }
      await this.#lockstep.step();
      const call = this.#call(exchange, { service: 'sqs', operation }, request);
      const forwarded = this.routing?.forward(exchange, { service: 'sqs', operation: name, requestId, call });
      if (forwarded !== undefined && (await forwarded)) return;
      const start = performance.now();
      const result = await operation.run(call);
      this.durations.observe('sqs', operation, start);
      const text =
        operation.output === undefined ? '' : (operation.toJson?.(result) ?? JSON.stringify(result));
      exchange.reply(200, ['Content-Type', JSON_TYPE, 'x-amzn-RequestId', requestId], text);
    } catch (error) {
      if (!droppedByFault(exchange, error))
        this.#jsonProblem(exchange, this.#faultOf(exchange, 'sqs', name, error), requestId);
    }
  }

  async #query(exchange: Exchange): Promise<void> {
    await this.#lockstep.gathered();
    const isVerifiedFirst = !isSmallForm(exchange);
    try {
      if (isVerifiedFirst) this.#authenticate(exchange, undefined);
    } catch (error) {
      this.#refuse(exchange, this.#faultOf(exchange, 'sqs', '', error));
      return;
    }
    const requestId = this.#requestIdOf(exchange);
    const request = queryRequest(headOf(exchange), exchange.body);
    if (request === undefined) {
      const fault = new AwsError(COMMON_ERRORS.serialization, 'The request parameters are malformed.');
      this.#queryProblem(exchange, fault, { service: 'sqs', requestId });
      return;
    }
    const { service, operation: name } = request;
    if (name === '') {
      const certificate = this.#services.signing.certificateAt(pathOf(exchange.url));
      if (certificate !== undefined) exchange.reply(200, ['Content-Type', PEM_TYPE], certificate);
      else if (exchange.method === 'POST')
        this.#queryProblem(exchange, missingParameter('Action'), { service, requestId });
      else exchange.reply(404, ['Content-Type', XML_TYPE], '<UnknownOperationException/>');
      return;
    }
    try {
      if (isVerifiedFirst) this.#authenticate(exchange, service, 'checkHead');
      else if (!mayComeUnsigned(request, exchange)) this.#authenticate(exchange, service);
      await this.#lockstep.step();
      const operation = findOperation(request, exchange);
      const input = readQuery(request.parameters, operation.input);
      await this.#lockstep.step();
      const call = this.#call(exchange, { service, operation }, { input }, request.parameters);
      const forwarded = this.routing?.forward(exchange, { service, operation: name, requestId, call });
      if (forwarded !== undefined && (await forwarded)) return;
      const start = performance.now();
      const result = await operation.run(call);
      this.durations.observe(service, operation, start);
      const answer = { operation: name, requestId, output: operation.output, result };
      const isJson = acceptsJson(exchange.header('accept'));
      const text = isJson
        ? writeQueryJsonAnswer(answer)
        : writeXmlAnswer({ ...answer, namespace: NAMESPACE[service] });
      const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
      exchange.reply(200, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
    } catch (error) {
      if (!droppedByFault(exchange, error))
        this.#queryProblem(exchange, this.#faultOf(exchange, service, name, error), { service, requestId });
    }
  }

  /** Throws AWS's refusals when signatures are checked and this one does not hold. */
  #authenticate(
    exchange: Exchange,
    service: Service | undefined,
    how: 'check' | 'checkHead' = 'check',
  ): void {
    const { authentication } = this.#services;
    if (!authentication.required || 'forwarded' in exchange) return;
    try {
      authentication[how](exchange, service);
    } catch (caught) {
      if (caught instanceof AwsError)
        logRefusal(this.#services, 'CONNECTORS_AWS_CREDENTIALS', caught.message);
      throw caught;
    }
  }

  #requestIdOf(exchange: Exchange): string {
    if ('forwarded' in exchange) return exchange.forwarded.requestId;
    return (
      this.#requestIdPrefix +
      String(++this.#requests % 10 ** REQUEST_COUNT_DIGITS).padStart(REQUEST_COUNT_DIGITS, '0')
    );
  }

  /** What the operation works on. Throws AccessDenied when the client may not ask for it. */
  #call(
    exchange: Exchange,
    { service, operation }: { readonly service: Service; readonly operation: Operation },
    { input, hasPlainStrings }: Pick<Call, 'input' | 'hasPlainStrings'>,
    parameters?: ReadonlyMap<string, string>,
  ): Call {
    const accessKey = accessKeyOf(exchange.header('authorization'), parameters);
    const senderId = ACCESS_KEY.test(accessKey) ? accessKey : ANONYMOUS;
    const path = pathOf(exchange.url);
    const { clients } = this.#services;
    const config = callerConfig(this.#services.config, { exchange, parameters });
    const caller = clients.clientOf(senderId);
    const client = clients.hasRules ? caller : undefined;
    // Where no signature is needed, the rights of whoever comes without one are no matter.
    const open = accessKey === '' && operation.allowsUnsigned?.(input) === true;
    // What is published to a topic goes on under the right of who subscribed, so there the broker is the connector's own.
    const shared = service === 'sqs' ? this.#servicesWith(caller.broker) : this.#services;
    const services = config === shared.config ? shared : { ...shared, config };
    if (client !== undefined && !open)
      requireAccess(client, { services, service, operation: operation.name, input, path });
    noteCaller(this.#services, { exchange, parameters, operation: operation.name, input });
    return new RequestCall(this, exchange, {
      services,
      client,
      input,
      hasPlainStrings,
      senderId,
      signed: accessKey !== '',
      path,
    });
  }

  #servicesWith(broker: Broker): AwsServices {
    let services = this.#servicesByBroker.get(broker);
    if (services === undefined) {
      services = { ...this.#services, broker };
      this.#servicesByBroker.set(broker, services);
    }
    return services;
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

  #faultOf(exchange: Exchange, service: Service, operation: string, error: unknown): AwsError {
    if (error instanceof AccessDenied)
      return accessError(error, { service, operation }, callerConfig(this.#services.config, { exchange }));
    if (error instanceof JsonLimitError) return new AwsError(COMMON_ERRORS.serialization, error.message);
    const fault = faultOf(service, error);
    if (fault.kind === COMMON_ERRORS.internalFailure || fault.kind.status === 500) {
      this.#services.log.error('Internal error in an SQS or SNS request', { service, error });
    }
    return fault;
  }

  #jsonProblem(exchange: Exchange, fault: AwsError, requestId: string): void {
    if (!('forwarded' in exchange)) this.#services.counters.faults++;
    const headers = [
      'Content-Type',
      JSON_TYPE,
      'x-amzn-RequestId',
      requestId,
      'x-amzn-query-error',
      queryErrorHeader(fault),
    ];
    exchange.reply(fault.kind.status, headers, writeJsonError(fault));
  }

  #queryProblem(
    exchange: Exchange,
    fault: AwsError,
    { service, requestId }: { readonly service: Service; readonly requestId: string },
  ): void {
    if (!('forwarded' in exchange)) this.#services.counters.faults++;
    const isJson = acceptsJson(exchange.header('accept'));
    const text = isJson
      ? writeQueryJsonError(fault, requestId)
      : writeXmlError(fault, { namespace: NAMESPACE[service], requestId, detailed: service === 'sqs' });
    const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
    exchange.reply(fault.kind.status, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
  }
}
