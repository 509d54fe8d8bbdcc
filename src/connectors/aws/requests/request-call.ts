import type { ForwardedExchange } from '../../kit/forwarding/http.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { isSecure } from '../../../transport/net/tls-gate.ts';
import type { Input } from '../shared/calls/input.ts';
import type { Call } from '../shared/calls/operation.ts';
import { originOf, type OwnPlace } from '../shared/urls.ts';
import type { Authority } from '../../../core/access/authority.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import { connectionOfRequest } from '../../../transport/net/consumer-connection.ts';
import type { EndpointContext } from './context.ts';

/** A client's request: received by this node, or forwarded by another one. */
export type Exchange = HttpExchange | ForwardedExchange;

/** What a running request needs from the endpoint. */
export interface CallHost {
  readonly place: () => OwnPlace;
  /** Runs `work` with a signal that fires when the client disconnects or the connector drains. */
  whileConnected<T>(exchange: Exchange, work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

/** The parts of a call that the endpoint has already determined. */
export type CallParts = Omit<
  Call<EndpointContext>,
  'origin' | 'connection' | 'header' | 'whileConnected' | 'isPeerGone'
>;

/**
 * A running request. It is a class because each object literal with a getter gets its own hidden class in V8, which
 * slows down every property access.
 */
export class RequestCall implements Call<EndpointContext> {
  readonly services: EndpointContext;
  readonly client: Authority;
  readonly input: Input;
  readonly hasPlainStrings: boolean | undefined;
  readonly senderId: string;
  readonly signed: boolean;
  readonly path: string;
  isRepeat: boolean | undefined;
  noteSuccess: (() => void) | undefined;
  readonly #host: CallHost;
  readonly #exchange: Exchange;

  constructor(host: CallHost, exchange: Exchange, parts: CallParts) {
    this.#host = host;
    this.#exchange = exchange;
    this.services = parts.services;
    this.client = parts.client;
    this.input = parts.input;
    this.hasPlainStrings = parts.hasPlainStrings;
    this.senderId = parts.senderId;
    this.signed = parts.signed;
    this.path = parts.path;
  }

  get origin(): string {
    const exchange = this.#exchange;
    if ('forwarded' in exchange) return exchange.forwarded.origin;
    return originOf(this.#host.place(), {
      header: (name) => exchange.header(name),
      encrypted: isSecure(exchange.socket),
    });
  }

  get connection(): ConsumerConnection | undefined {
    const exchange = this.#exchange;
    return 'forwarded' in exchange ? exchange.forwarded.connection : connectionOfRequest(exchange);
  }

  header(name: string): string | undefined {
    return this.#exchange.header(name);
  }

  isPeerGone(): boolean {
    let isGone = false;
    this.#exchange.onPeerGone(() => (isGone = true));
    this.#exchange.onPeerGone(undefined);
    return isGone;
  }

  whileConnected<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return this.#host.whileConnected(this.#exchange, work);
  }
}
