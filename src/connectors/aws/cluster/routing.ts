import { within } from '../../../base/within.js';
import { Forwarder } from '../../kit/forwarding/forwarder.js';
import { decodeAnswer, encodeRequest, ForwardedExchange } from '../../kit/forwarding/http.js';
import type { HttpExchange } from '../../../transport/http1/exchange.js';
import type { Service } from '../shared/errors.js';
import { queueChannel } from '../shared/names.js';
import type { Call } from '../shared/calls/operation.js';
import type { Exchange } from '../requests/request-call.js';
import { routeOf, type Route } from './routes.js';
import { takingFrom } from '../../../transport/net/consumer-connection.js';
import type { EndpointContext } from '../requests/context.js';
import type { TopicContext } from '../sns/topics/topic-registry.js';

/** A request that has been authenticated, parsed and authorized. */
interface AdmittedRequest {
  readonly service: Service;
  readonly operation: string;
  readonly requestId: string;
  readonly call: Call<TopicContext>;
}

/** Connects the AWS endpoint to the forwarder in a cluster. */
export class AwsRouting {
  readonly forwarder: Forwarder;
  readonly #services: EndpointContext;

  /** `handle` must reply to the exchange, even when the request fails. */
  constructor(services: EndpointContext, handle: (exchange: Exchange) => Promise<void>) {
    const { attempts, placement } = services;
    this.#services = services;
    this.forwarder = new Forwarder(placement, 'aws', {
      call: async (request, signal) => {
        const exchange = new ForwardedExchange(request, signal);
        await handle(exchange);
        return exchange.answer;
      },
      // Another leader may invalidate a queue's receive attempts before the queue returns to this node.
      leadershipChanged: () => attempts.keepOnly((name) => placement.owns({ queue: queueChannel(name) })),
    });
  }

  /** Creates the signing key at once, because the other nodes need it. A single node creates it for its first publish. */
  async declare(): Promise<void> {
    const { config, signing } = this.#services;
    if (config.signQueueDeliveries) await signing.ready();
  }

  drain(graceMs: number): Promise<void> {
    return within(this.#services.clock, graceMs, this.forwarder.drain());
  }

  stop(): void {
    this.forwarder.stop();
  }

  /** Resolves with true when the leader's answer has been sent to the client. On false or undefined, the request runs locally. */
  forward(exchange: Exchange, request: AdmittedRequest): Promise<boolean> | undefined {
    if ('forwarded' in exchange) return undefined;
    const route = routeOf(request.service, request.operation, request.call);
    if (route === undefined || !this.forwarder.isRemote(route.target)) return undefined;
    return this.#forward(exchange, request, route);
  }

  async #forward(
    exchange: HttpExchange,
    { requestId, operation, call }: AdmittedRequest,
    route: Route,
  ): Promise<boolean> {
    const { target } = route;
    const takes = operation === 'ReceiveMessage' && typeof target === 'object' && 'queue' in target;
    // With access rules, the leader's audit log needs the client's address.
    const connection = takes || call.services.clients.hasRules ? call.connection : undefined;
    if (takes) takingFrom(target.queue, connection);
    const request = encodeRequest(exchange, { requestId, origin: call.origin, connection });
    const send = (signal?: AbortSignal): Promise<Uint8Array | undefined> =>
      this.forwarder.call(route.target, request, signal);
    // A cancelled long poll runs locally, where it returns no messages at once.
    const answer = await (route.isLongPoll ? call.whileConnected(send) : send());
    if (answer === undefined) return false;
    const { status, headers, body } = decodeAnswer(answer);
    if (status >= 400) this.#services.counters.faults++;
    exchange.reply(status, headers, body);
    return true;
  }
}
