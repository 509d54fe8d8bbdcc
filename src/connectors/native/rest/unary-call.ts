import type { UnaryCall } from '../../../transport/grpc/service-calls.js';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.js';
import type { CallMetadata } from '../../../transport/grpc/handlers.js';
import type { HttpExchange } from '../../../transport/http1/exchange.js';

export interface RestUnaryParts {
  readonly exchange: HttpExchange;
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly reply: (response: Record<string, unknown>) => void;
  readonly fail: (status: GrpcStatus) => void;
}

/** Presents one HTTP request as a unary call. */
export class RestUnaryCall implements UnaryCall<unknown, Record<string, unknown>> {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #parts: RestUnaryParts;
  #listeners: readonly (() => void)[] = [];

  constructor(parts: RestUnaryParts) {
    this.#parts = parts;
    this.request = parts.request;
    this.metadata = parts.metadata;
  }

  on(_event: 'cancelled', listener: () => void): void {
    if (this.#listeners.length === 0) {
      this.#parts.exchange.onPeerGone(() => {
        for (const each of this.#listeners) each();
      });
    }
    this.#listeners = [...this.#listeners, listener];
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#listeners = this.#listeners.filter((each) => each !== listener);
  }

  reply(response: Record<string, unknown>): void {
    this.#parts.reply(response);
  }

  fail(status: GrpcStatus): void {
    if (status.dropsConnection === true) this.#parts.exchange.socket.destroy();
    else this.#parts.fail(status);
  }
}
