import { deferred, type Deferred } from '../../../../base/deferred.js';
import type { CallMetadata } from '../../../../transport/grpc/handlers.js';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.js';
import type { Unary } from './methods.js';

/** A unary call that tells when it has ended. */
export class WatchedCall implements Unary {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #call: Unary;
  readonly #ended: Deferred<void> = deferred();

  constructor(call: Unary) {
    this.request = call.request;
    this.metadata = call.metadata;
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
