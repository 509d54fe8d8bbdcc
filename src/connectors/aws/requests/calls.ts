import { isIdentified, WITHOUT_RULES } from '../../../core/access/authority.ts';
import { UNKNOWN_HOST, type Origin } from '../../../core/access/resource.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { originOfConnection, originOfSocket } from '../../../transport/net/consumer-connection.ts';
import { authorize } from '../../kit/access/declarations.ts';
import { brokerForCall } from '../shared/access/call-broker.ts';
import type { Signers } from './signers.ts';
import type { AwsConfig } from '../config/config.ts';
import type { Service } from '../shared/errors.ts';
import { callerConfig, noteCaller } from './caller-namespace.ts';
import type { Call, Operation, ServiceOperation } from '../shared/calls/operation.ts';
import { accessKeyOf, pathOf } from '../wire/request.ts';
import type { Input } from '../shared/calls/input.ts';
import { isSend, type SendRequest } from './refused-sends.ts';
import { RequestCall, type CallHost, type Exchange } from './request-call.ts';
import { callAsDeclared } from '../event-model/checked-calls.ts';
import type { EndpointContext } from './context.ts';

/** The access keys that are stored as a message's sender id. AWS's own have only letters and digits. */
const ACCESS_KEY = /^[\x21-\x7e]{1,128}$/;
const ANONYMOUS = 'anonymous';

interface LazyOperation {
  readonly service: string;
  readonly operation: ServiceOperation<EndpointContext>;
}

/** Turns a request into the call of an operation, with its caller's identity, namespace and rights. */
export class Calls {
  readonly #host: CallHost;
  readonly #services: EndpointContext;
  readonly #signers: Signers;
  /** The last services with each broker. They are kept, because a client's requests mostly have the same region. */
  readonly #lastServices = new WeakMap<Broker, EndpointContext>();
  /** Without access rules, all clients share one broker. */
  #sharedBroker: Broker | undefined;

  constructor(host: CallHost, services: EndpointContext, signers: Signers) {
    this.#host = host;
    this.#services = services;
    this.#signers = signers;
  }

  /** Builds the operation's call. Throws AccessDenied if the client may not run the operation. */
  of(
    exchange: Exchange,
    { service, operation }: { readonly service: Service; readonly operation: Operation<EndpointContext> },
    { input, hasPlainStrings }: Pick<Call, 'input' | 'hasPlainStrings'>,
    parameters?: ReadonlyMap<string, string>,
  ): Call<EndpointContext> {
    const accessKey = this.#signers.accessKeyOf(exchange, parameters);
    const senderId = senderOf(accessKey);
    const path = pathOf(exchange.url);
    const { clients } = this.#services;
    const config = callerConfig(this.#services.config, { exchange, parameters });
    const client = clients.hasRules ? clients.clientOf(senderId, originOfExchange(exchange)) : WITHOUT_RULES;
    const clientBroker =
      client.broker ?? (this.#sharedBroker ??= clients.clientOf(senderId, UNKNOWN_HOST).broker);
    let services = this.#servicesWith(clientBroker, config);
    if (isIdentified(client)) {
      const asked = { services, service, operation: operation.name, input, path };
      const broker = brokerForCall(client, asked);
      if (broker !== services.broker) services = { ...services, broker };
    }
    const call = new RequestCall(this.#host, exchange, {
      services,
      client,
      input,
      hasPlainStrings,
      senderId,
      signed: accessKey !== '',
      path,
    });
    call.noteSuccess = authorize<Call<EndpointContext>>(client, operation.name, operation.access, call);
    noteCaller(this.#services, { exchange, parameters, operation: operation.name, input });
    return call;
  }

  /** Like `of`, for a service that is loaded on first use. */
  ofLazyService(
    exchange: Exchange,
    config: AwsConfig,
    { operation }: LazyOperation,
    input: Input,
  ): Call<EndpointContext> {
    const { clients } = this.#services;
    const accessKey = this.#signers.accessKeyOf(exchange);
    const senderId = senderOf(accessKey);
    const client = clients.hasRules ? clients.clientOf(senderId, originOfExchange(exchange)) : WITHOUT_RULES;
    const parts = { client, input, senderId, signed: accessKey !== '', path: pathOf(exchange.url) };
    const call = callAsDeclared(
      this.#servicesWith(this.#services.broker, config),
      operation,
      (services) => new RequestCall(this.#host, exchange, { ...parts, services }),
    );
    call.noteSuccess = authorize<Call<EndpointContext>>(client, operation.name, operation.access, call);
    return call;
  }

  /** An authenticated request that sends messages, still without its input. Undefined for any other, and while nothing is traced. */
  observedSend(
    exchange: Exchange,
    service: Service,
    operation: string,
    parameters?: ReadonlyMap<string, string>,
  ): SendRequest | undefined {
    if (!this.#services.events.isObserved || !isSend(operation)) return undefined;
    const config = callerConfig(this.#services.config, { exchange, parameters });
    const services = this.#servicesWith(this.#services.broker, config);
    const senderId = senderOf(accessKeyOf(exchange.header('authorization'), parameters));
    return { services, service, operation, senderId, input: {}, path: pathOf(exchange.url) };
  }

  /** The services with a caller's broker and configuration in place of the connector's. */
  #servicesWith(broker: Broker, config: AwsConfig): EndpointContext {
    let services = this.#lastServices.get(broker);
    if (services?.config !== config) {
      services = { ...this.#services, broker, config };
      this.#lastServices.set(broker, services);
    }
    return services;
  }
}

function senderOf(accessKey: string): string {
  return ACCESS_KEY.test(accessKey) ? accessKey : ANONYMOUS;
}

function originOfExchange(exchange: Exchange): Origin {
  return 'forwarded' in exchange
    ? originOfConnection(exchange.forwarded.connection)
    : originOfSocket(exchange.socket);
}
