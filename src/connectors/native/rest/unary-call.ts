import { Cancellation } from '../../../transport/grpc/cancellation.ts';
import type { UnaryCall } from '../../../transport/grpc/service-calls.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { CallMetadata } from '../../../transport/grpc/handlers.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';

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
  readonly #cancellation = new Cancellation();

  constructor(parts: RestUnaryParts) {
    this.#parts = parts;
    this.request = parts.request;
    this.metadata = parts.metadata;
  }

  on(_event: 'cancelled', listener: () => void): void {
    this.#parts.exchange.onPeerGone(() => this.#cancellation.cancel());
    this.#cancellation.on(listener);
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.off(listener);
  }

  reply(response: Record<string, unknown>): void {
    this.#parts.reply(response);
  }

  fail(status: GrpcStatus): void {
    if (status.dropsConnection === true) this.#parts.exchange.socket.destroy();
    else this.#parts.fail(status);
  }
}
