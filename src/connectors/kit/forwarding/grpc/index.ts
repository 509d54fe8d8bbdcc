import { BrokerError } from '../../../../core/errors.ts';
import type { ServiceHandlers } from '../../../../transport/grpc/service-calls.ts';
import type { AnyCall, RoutedMethod, RoutedService, RoutingOptions } from './methods.ts';
import type { Router } from './router.ts';

/**
 * Wraps a connector's gRPC handlers so that each call runs on the leader of its routing target, whether it arrived over gRPC or REST.
 * On a single node it leaves the handlers as they are, and does not load the forwarding code.
 */
export class RoutedCalls {
  readonly #options: RoutingOptions;
  /** By path. */
  readonly #methods = new Map<string, RoutedMethod>();
  #router: Router | undefined;
  #isStopped = false;

  constructor(options: RoutingOptions) {
    this.#options = options;
  }

  /** Returns the handlers to give to the transports instead of the service's own. */
  wrap(service: RoutedService): ServiceHandlers {
    const { definition, handlers, targets, waiting, repeatable, onLeases, emptyAnswers, open } = service;
    if (!this.#options.context.placement.isPartitioned) return handlers;
    return Object.fromEntries(
      Object.entries(handlers).map(([name, handler]) => {
        const method = definition[name];
        if (method === undefined || open?.has(name) === true) return [name, handler];
        const routed = {
          ...method,
          handler,
          targetOf: targets[name],
          waits: waiting?.has(name) === true,
          isRepeatable: repeatable?.has(name) === true,
          actsOnLeases: onLeases?.has(name) === true,
          emptyAnswer: emptyAnswers?.[name],
          openingOf: service.following?.[name],
        };
        this.#methods.set(method.path, routed);
        return [name, (call: AnyCall) => this.#route(routed, call)];
      }),
    );
  }

  /** Starts serving calls from other nodes. Call it in `ProtocolServer.join`. */
  async start(): Promise<void> {
    const { placement } = this.#options.context;
    const { Router } = await import('./router.ts');
    if (!this.#isStopped) this.#router ??= new Router(this.#options, placement, this.#methods);
  }

  /** Ends forwarded streams in both directions, and forwarded long polls. The connector ends its local calls itself. */
  drain(): void {
    this.#router?.drain();
  }

  stop(): void {
    this.#isStopped = true;
    this.#router?.stop();
  }

  #route(method: RoutedMethod, call: AnyCall): void {
    if (this.#router !== undefined) this.#router.route(method, call);
    else
      call.fail(this.#options.refusal(new BrokerError('unavailable', 'The server is starting. Try again')));
  }
}
