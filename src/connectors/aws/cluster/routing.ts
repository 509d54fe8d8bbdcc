import { within } from '../../../base/within.ts';
import { BrokerError, isOutage, OUTCOME_UNKNOWN } from '../../../core/errors.ts';
import { repeatIfInterrupted } from '../../kit/forwarding/repeat.ts';
import { Forwarder } from '../../kit/forwarding/forwarder.ts';
import { decodeAnswer, encodeRequest, ForwardedExchange } from '../../kit/forwarding/http.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import type { Service } from '../shared/errors.ts';
import { queueChannel } from '../shared/names.ts';
import type { Call } from '../shared/calls/operation.ts';
import type { Exchange } from '../requests/request-call.ts';
import { routeOf, type Route } from './routes.ts';
import { takingFrom } from '../../../transport/net/consumer-connection.ts';
import type { EndpointContext } from '../requests/context.ts';
import type { TopicContext } from '../sns/topics/topic-registry.ts';
import type { Clock } from '../../../base/clock.ts';
import { timeShortPoll } from '../sqs/receiving/short-polls.ts';

/** A request that has been authenticated, parsed and authorized. */
interface AdmittedRequest {
  readonly service: Service;
  readonly operation: string;
  readonly requestId: string;
  readonly call: Call<TopicContext>;
}

/** Connects the AWS endpoint to the forwarder in a cluster. */
export class AwsRouting {
  readonly #forwarder: Forwarder;
  readonly #services: EndpointContext;

  /** `handle` must reply to the exchange, even when the request fails. */
  constructor(services: EndpointContext, handle: (exchange: Exchange) => Promise<void>) {
    const { attempts, placement } = services;
    this.#services = services;
    this.#forwarder = new Forwarder(placement, 'aws', {
      call: async (request, signal, caller) => {
        const exchange = new ForwardedExchange(request, signal, caller);
        await handle(exchange);
        return exchange.answer;
      },
      // Another leader may invalidate a queue's receive attempts before the queue returns to this node.
      leadershipChanged: () => attempts.keepOnly((name) => placement.owns({ queue: queueChannel(name) })),
    });
  }

  /** Creates the signing key at once, because the other nodes need it. A single node creates it for its first publish. */
  async takeOver(): Promise<void> {
    const { config, signing } = this.#services;
    if (config.signQueueDeliveries) await signing.ready();
  }

  drain(graceMs: number): Promise<void> {
    return within(this.#services.clock, graceMs, this.#forwarder.drain());
  }

  stop(): void {
    this.#forwarder.stop();
  }

  /** Answers the request on the node that has its state. `runHere` runs the operation and replies. */
  run(exchange: Exchange, request: AdmittedRequest, runHere: () => Promise<void>): Promise<void> {
    const route = routeOf(request.service, request.operation, request.call);
    if (route === undefined) return runHere();
    const attempt = async (isRepeat: boolean | undefined): Promise<void> => {
      request.call.isRepeat = isRepeat;
      const mustRoute = !('forwarded' in exchange) && this.#forwarder.mustRoute(route.target);
      if (mustRoute && (await this.#forward(exchange, request, route))) return;
      await runHere().catch((caught: unknown) => {
        const { errorCode, message } = BrokerError.from(caught);
        const hasLostLeadership = isOutage(caught) && this.#forwarder.isRemote(route.target);
        if (!hasLostLeadership && errorCode !== 'outcome-unknown') throw caught;
        const interruption = new BrokerError('unavailable', message, OUTCOME_UNKNOWN);
        if (!('forwarded' in exchange)) throw interruption;
        exchange.interruption = interruption;
      });
    };
    if ('forwarded' in exchange) return attempt(exchange.forwarded.isRepeat);
    const run = (): Promise<void> =>
      route.isRepeatable === true ? repeatIfInterrupted(attempt) : attempt(false);
    return route.leasesOf === undefined
      ? run()
      : this.#services.placement.leaseCalls.run(route.leasesOf, run);
  }

  /** Resolves with true when the leader's answer has been sent to the client. Otherwise the request runs locally. */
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
    const request = encodeRequest(exchange, {
      requestId,
      origin: call.origin,
      connection,
      isRepeat: call.isRepeat,
    });
    const send = (signal?: AbortSignal): Promise<Uint8Array | undefined> =>
      this.#forwarder.call(route.target, request, signal);
    // A cancelled long poll runs locally, where it returns no messages at once.
    const answer = await (route.isLongPoll === true
      ? call.whileConnected(send)
      : send(takes ? whenGivenUp(exchange, this.#services.clock) : undefined));
    if (answer === undefined) return false;
    const { status, headers, body } = decodeAnswer(answer);
    if (status >= 400) this.#services.counters.faults++;
    exchange.reply(status, headers, body);
    return true;
  }
}

/** Lets the leader know that nobody gets the messages of a short poll, so that their deliveries do not count. */
function whenGivenUp(exchange: HttpExchange, clock: Clock): AbortSignal {
  const givenUp = new AbortController();
  const mayHaveGivenUp = timeShortPoll(clock);
  exchange.onPeerGone(() => {
    if (mayHaveGivenUp()) givenUp.abort();
  });
  return givenUp.signal;
}
