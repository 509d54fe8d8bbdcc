import type { CallMetadata } from '../../../../transport/grpc/handlers.ts';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { Unary } from './methods.ts';

/** A unary call that tells when it has ended. */
export class WatchedCall implements Unary {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #call: Unary;
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();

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
