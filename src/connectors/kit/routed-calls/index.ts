import { BrokerError } from '../../../core/errors.js';
import type { ServiceHandlers } from '../grpc-call.js';
import type { AnyCall, RoutedMethod, RoutedService, RoutingOptions } from './methods.js';
import type { Router } from './router.js';

/**
 * Has calls served by the node of their site, whatever transport they came by. Without a placement it does nothing, and loads
 * nothing more.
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

  /** The handlers to give to the transports in the place of the service's own. */
  wrap({ definition, handlers, sites, waiting, emptyAnswers, open }: RoutedService): ServiceHandlers {
    if (this.#options.context.placement === undefined) return handlers;
    return Object.fromEntries(
      Object.entries(handlers).map(([name, handler]) => {
        const method = definition[name];
        if (method === undefined || open?.has(name) === true) return [name, handler];
        const routed = {
          ...method,
          handler,
          siteOf: sites[name],
          waits: waiting?.has(name) === true,
          emptyAnswer: emptyAnswers?.[name],
        };
        this.#methods.set(method.path, routed);
        return [name, (call: AnyCall) => this.#take(routed, call)];
      }),
    );
  }

  /** Begins to serve the other nodes. Before the connector listens. */
  async start(): Promise<void> {
    const { placement } = this.#options.context;
    if (placement === undefined) return;
    const { Router } = await import('./router.js');
    if (!this.#isStopped) this.#router ??= new Router(this.#options, placement, this.#methods);
  }

  /** Ends the streams from and to other nodes, and the calls that wait there. Those that never left this node are the connector's. */
  drain(): void {
    this.#router?.drain();
  }

  stop(): void {
    this.#isStopped = true;
    this.#router?.stop();
  }

  #take(method: RoutedMethod, call: AnyCall): void {
    if (this.#router !== undefined) this.#router.take(method, call);
    else
      call.fail(this.#options.refusal(new BrokerError('unavailable', 'The server is starting. Try again')));
  }
}
