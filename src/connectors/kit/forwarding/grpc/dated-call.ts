import { deferred, type Deferred } from '../../../../base/deferred.js';
import type { Arrival } from '../../../../core/call-types.js';
import type { CallMetadata } from '../../../../transport/grpc/handlers.js';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.js';
import type { Unary } from './methods.js';

/** A unary call whose metadata has the time of its arrival, and that tells when it has ended. */
export class DatedCall implements Unary {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #call: Unary;
  readonly #ended: Deferred<void> = deferred();

  constructor(call: Unary, { arrivedAt }: Arrival) {
    const { metadata } = call;
    this.request = call.request;
    this.metadata = {
      arrivedAt,
      peerName: metadata.peerName,
      isCounted: metadata.isCounted === true,
      connection: () => metadata.connection?.(),
      get: (name) => metadata.get(name),
    };
    this.#call = call;
    call.on('cancelled', () => this.#ended.resolve());
  }

  /** Resolves when the call is answered or cancelled. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  on(event: 'cancelled', listener: () => void): unknown {
    return this.#call.on(event, listener);
  }

  off(event: 'cancelled', listener: () => void): unknown {
    return this.#call.off(event, listener);
  }

  reply(response: unknown): void {
    this.#ended.resolve();
    this.#call.reply(response);
  }

  fail(status: GrpcStatus): void {
    this.#ended.resolve();
    this.#call.fail(status);
  }
}
