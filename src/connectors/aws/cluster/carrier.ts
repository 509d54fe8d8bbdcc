import { within } from '../../../base/within.js';
import type { Placement } from '../../../core/ports/placement.js';
import type { HttpExchange } from '../../kit/http-listener.js';
import type { Service } from '../errors.js';
import { queueChannel } from '../names.js';
import type { AwsServices, Call } from '../operation.js';
import type { Exchange } from '../request-call.js';
import { QUEUE_KIND } from '../sqs/queue-registry.js';
import { CarriedExchange, packRequest, unpackAnswer } from './carried-exchange.js';
import { routeOf } from './sites.js';
import type { Route } from './sites.js';

const SERVICE = 'aws';

/** A request that is authenticated, read and allowed. */
interface Admitted {
  readonly service: Service;
  readonly operation: string;
  readonly requestId: string;
  readonly call: Call;
}

/** In a cluster with several partitions: takes requests to the node that keeps their state, and answers those of other nodes. */
export class Carrier {
  readonly #placement: Placement;
  readonly #services: AwsServices;
  /** Requests of other nodes that run here. */
  readonly #running = new Set<Promise<void>>();
  #undo: readonly (() => void)[] = [];

  constructor(placement: Placement, services: AwsServices) {
    this.#placement = placement;
    this.#services = services;
  }

  /** `handle` answers an exchange, also when it fails. */
  start(handle: (exchange: CarriedExchange) => Promise<void>): void {
    const placement = this.#placement;
    const { broker, queues, attempts } = this.#services;
    this.#undo = [
      placement.serve(SERVICE, {
        call: async (body, signal) => {
          const exchange = new CarriedExchange(body, signal);
          const running = handle(exchange).finally(() => this.#running.delete(running));
          this.#running.add(running);
          await running;
          return exchange.answer;
        },
      }),
      // Should the queue come back, its owner in between may have spent them.
      placement.watch(() => attempts.keepOnly((name) => placement.owns({ queue: queueChannel(name) }))),
      // It is made again at home, so that nothing here would see that it was gone.
      broker.registry.watch(QUEUE_KIND, (name, entry) => {
        if (entry === undefined) queues.forget(name);
      }),
    ];
  }

  /** Waits for the requests of other nodes that run now, `graceMs` at the latest. */
  async drain(graceMs: number): Promise<void> {
    await within(this.#services.clock, graceMs, Promise.allSettled(this.#running));
  }

  stop(): void {
    for (const undo of this.#undo) undo();
    this.#undo = [];
  }

  /** See `Placement.current`. */
  current(): Promise<void> | undefined {
    return this.#placement.current();
  }

  /** Undefined, or false in the end: the request is to run here. True: another node's answer went to the client. */
  carry(exchange: Exchange, request: Admitted): Promise<boolean> | undefined {
    if ('carried' in exchange) return undefined;
    const route = routeOf(request.service, request.operation, request.call);
    if (route === undefined || this.#placement.isHere(route.site)) return undefined;
    return this.#carry(exchange, request, route);
  }

  async #carry(exchange: HttpExchange, { requestId, call }: Admitted, route: Route): Promise<boolean> {
    const body = packRequest(exchange, { requestId, origin: call.origin });
    const answer = route.waits
      ? await call.whileConnected((signal) => this.#poll(route, body, signal))
      : await this.#placement.call(SERVICE, route.site, body);
    if (answer === 'here') return false;
    const { status, headers, body: text } = unpackAnswer(answer);
    if (status >= 400) this.#services.counters.faults++;
    exchange.reply(status, headers, text);
    return true;
  }

  /** A poll that was ended is answered here, as every such poll is: with nothing. */
  async #poll({ site }: Route, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array | 'here'> {
    try {
      signal.throwIfAborted();
      return await this.#placement.call(SERVICE, site, body, signal);
    } catch (error) {
      if (signal.aborted) return 'here';
      throw error;
    }
  }
}
