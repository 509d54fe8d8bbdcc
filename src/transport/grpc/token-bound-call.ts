import type { UnaryCall } from './service-calls.ts';
import type { GrpcStatus } from './status-codes.ts';
import type { CallMetadata } from './handlers.ts';

/**
 * A unary call that fails if its token expires while it waits, as in a long poll. The token is watched only once the
 * handler listens for `cancelled`, so calls that are answered immediately cost nothing.
 */
export class TokenBoundCall implements UnaryCall<unknown, unknown> {
  readonly #call: UnaryCall<unknown, unknown>;
  readonly #watch: (over: (refusal: GrpcStatus) => void) => () => void;
  #listeners: readonly (() => void)[] = [];
  #forget: (() => void) | undefined;
  #isAnswered = false;

  /** `watch` calls `over` when the token is no longer valid, and returns a function that stops watching. */
  constructor(call: UnaryCall<unknown, unknown>, watch: (over: (refusal: GrpcStatus) => void) => () => void) {
    this.#call = call;
    this.#watch = watch;
  }

  get request(): unknown {
    return this.#call.request;
  }

  get metadata(): CallMetadata {
    return this.#call.metadata;
  }

  on(event: 'cancelled', listener: () => void): void {
    this.#listeners = [...this.#listeners, listener];
    this.#call.on(event, listener);
    if (this.#forget !== undefined || this.#isAnswered) return;
    this.#forget = this.#watch((refusal) => this.#cut(refusal));
    // Stops watching the token when the client cancels.
    this.#call.on('cancelled', this.#forget);
  }

  off(event: 'cancelled', listener: () => void): void {
    this.#listeners = this.#listeners.filter((one) => one !== listener);
    this.#call.off(event, listener);
  }

  reply(response: unknown): void {
    if (this.#answered()) this.#call.reply(response);
  }

  fail(status: GrpcStatus): void {
    if (this.#answered()) this.#call.fail(status);
  }

  /** Cancels the handler and fails the call. A later response from the handler is ignored. */
  #cut(refusal: GrpcStatus): void {
    if (!this.#answered()) return;
    for (const listener of this.#listeners) listener();
    this.#call.fail(refusal);
  }

  /** Records that the call is answered. Returns false if it already was. */
  #answered(): boolean {
    if (this.#isAnswered) return false;
    this.#isAnswered = true;
    this.#forget?.();
    return true;
  }
}
