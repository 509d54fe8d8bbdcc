import type { AwsConfig } from '../../config/config.ts';
import { callerConfig } from '../caller-namespace.ts';
import { replyServiceError, serviceError } from '../service-errors.ts';
import type { RunningService } from '../../shared/lazy-service.ts';
import type { Invocation, ProtocolRequest, RequestContext } from './protocol-request.ts';
import type { AddressedService } from '../lazy-services.ts';
import type { EndpointContext } from '../context.ts';

/** A request for a service that is loaded on first use, and that reads its requests itself. */
export class LazyServiceRequest implements ProtocolRequest {
  readonly #context: RequestContext;
  readonly #addressed: AddressedService;
  readonly #config: AwsConfig;
  #service: RunningService<EndpointContext> | undefined;
  #operation = '';

  constructor(context: RequestContext, addressed: AddressedService) {
    this.#context = context;
    this.#addressed = addressed;
    this.#config = callerConfig(context.services.config, { exchange: context.exchange });
  }

  /** Only an authenticated request loads the service. */
  async authenticate(): Promise<void> {
    const { exchange, signers, services } = this.#context;
    await signers.verify(exchange, this.#addressed.api.name);
    this.#service = await services.lazy.get(this.#addressed.name);
  }

  read(): Invocation {
    const { exchange, calls, requestId } = this.#context;
    const { name, api } = this.#addressed;
    if (this.#service?.read === undefined) throw new TypeError(`The service '${name}' reads no requests`);
    const { operation, input } = this.#service.read(exchange);
    this.#operation = operation.name;
    const headers = ['Content-Type', api.contentType, 'x-amzn-RequestId', requestId];
    return {
      service: api.name,
      operation,
      authorize: () => calls.ofLazyService(exchange, this.#config, { service: api.name, operation }, input),
      reply: (result) => exchange.reply(200, headers, JSON.stringify(result ?? {})),
    };
  }

  refuse(caught: unknown): void {
    const { exchange, services, requestId } = this.#context;
    const { api } = this.#addressed;
    const error = serviceError(caught, { api, operation: this.#operation, config: this.#config });
    if (error.kind.status === 500)
      services.log.error('Internal error in an AWS request', { service: api.name, error: caught });
    replyServiceError(exchange, api, error, requestId);
  }
}
