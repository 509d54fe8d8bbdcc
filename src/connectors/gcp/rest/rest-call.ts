import { Cancellation } from '../../../transport/grpc/cancellation.js';
import type { UnaryCall } from '../../../transport/grpc/service-calls.js';
import type { CallMetadata } from '../../../transport/grpc/handlers.js';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.js';
import type { WholeRequest } from '../../../transport/http/whole-request.js';
import { statusOf } from '../errors.js';
import { replyError } from './responses.js';
import { connectionOfRequest } from '../../../transport/net/consumer-connection.js';

/** An HTTP request as the unary call that it stands for. */
export class RestCall implements UnaryCall<unknown, unknown> {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #exchange: WholeRequest;
  readonly #reply: (answer: unknown) => Promise<void>;
  readonly #cancellation = new Cancellation();

  constructor(parts: {
    readonly exchange: WholeRequest;
    readonly request: unknown;
    readonly peerName: string | undefined;
    readonly reply: (answer: unknown) => Promise<void>;
  }) {
    const { exchange, request, peerName, reply } = parts;
    this.request = request;
    this.metadata = {
      peerName,
      connection: () => connectionOfRequest(exchange),
      get: (name) => exchange.header(name),
    };
    this.#exchange = exchange;
    this.#reply = reply;
    exchange.onPeerGone(() => this.#cancellation.cancel());
  }

  on(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.on(listener);
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.off(listener);
  }

  reply(answer: unknown): void {
    this.#reply(answer).catch((caught: unknown) => this.fail(statusOf(caught)));
  }

  fail(status: GrpcStatus): void {
    if (status.dropsConnection === true) this.#exchange.socket.destroy();
    else replyError(this.#exchange, status);
  }
}
