import type { CallMetadata } from '../../../transport/grpc/handlers.js';
import type { HttpExchange } from '../../../transport/http1/exchange.js';
import type { ConsumerConnection } from '../../../core/ports/observer.js';
import { connectionOfRequest } from '../../../transport/net/consumer-connection.js';

/** Presents an HTTP request's headers and certificate as gRPC call metadata. */
export class RestMetadata implements CallMetadata {
  readonly peerName: string | undefined;
  readonly #exchange: HttpExchange;

  constructor(exchange: HttpExchange, peerName: string | undefined) {
    this.#exchange = exchange;
    this.peerName = peerName;
  }

  connection(): ConsumerConnection | undefined {
    return connectionOfRequest(this.#exchange);
  }

  get(name: string): string | undefined {
    const value = this.#exchange.header(name);
    // The name that old clients send their token under.
    return value ?? (name === 'authorization' ? this.#exchange.header('x-kubemq-server-token') : undefined);
  }
}
