import { BrokerError, kindForClient, TooLarge, type ErrorKind } from '../../core/errors.ts';
import { chosenError, dropsConnection } from '../../core/ports/faults.ts';
import { status, type GrpcStatus, type StatusCode } from './status-codes.ts';
import type { StreamCallEvent } from './handlers.ts';

export type {
  AnyHandler,
  BidiCall,
  BidiHandler,
  ServerStreamCall,
  ServiceHandlers,
  UnaryCall,
  UnaryHandler,
} from './handlers.ts';

/** A connector's mapping from every error kind to a gRPC status code. */
export type GrpcErrorTable = Readonly<Record<ErrorKind, StatusCode>>;

/** Converts a caught value to a status with the connector's table. The error's `cause` is never sent. */
export function grpcStatus(caught: unknown, table: GrpcErrorTable): GrpcStatus {
  const error = BrokerError.from(caught);
  // Clients take RESOURCE_EXHAUSTED for throttling, and retry it.
  const code =
    error instanceof TooLarge
      ? status.INVALID_ARGUMENT
      : (chosenError(error, status) ?? table[kindForClient(error)]);
  const answer = { code, details: error.message };
  return dropsConnection(error) ? { ...answer, dropsConnection: true } : answer;
}

/** The writing side of a call with a response stream. */
export interface WritableCall<T> {
  write(message: T, accepted?: () => void): boolean;
  end(): void;
  fail(status: GrpcStatus): void;
  on(event: StreamCallEvent, listener: () => void): unknown;
}

/**
 * Flow-controlled writing to one stream: `write` queues at once; `ready` resolves when the peer has room again, so a slow
 * reader stops its producer instead of filling memory.
 */
export class FlowWriter<T> {
  readonly #call: WritableCall<T>;
  #full = false;
  #ended = false;
  #waiters: ((open: boolean) => void)[] = [];
  readonly #onEnd = new Set<(open: boolean) => void>();

  constructor(call: WritableCall<T>) {
    this.#call = call;
    call.on('drain', () => {
      this.#full = false;
      this.#wake();
    });
    for (const event of ['cancelled', 'close'] as const) {
      call.on(event, () => this.#over());
    }
  }

  /** Whether the call has ended, so that nothing more can be written. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Whether the peer has room for more messages. */
  get open(): boolean {
    return !this.#full && !this.#ended;
  }

  /** Queues a message. Returns false, and drops it, if the call has ended. */
  write(message: T): boolean {
    if (this.#ended) return false;
    if (!this.#call.write(message)) this.#full = true;
    return true;
  }

  /** Ends the call with OK after the queued messages are sent. */
  end(): void {
    if (this.#ended) return;
    this.#over();
    this.#call.end();
  }

  /** Ends the call with an error. */
  fail(status: GrpcStatus): void {
    if (this.#ended) return;
    this.#over();
    this.#call.fail(status);
  }

  /**
   * Writes messages in order as flow control allows. Resolves to true when the last one has been passed to the
   * connection, and to false if the call ends first.
   */
  async deliver(messages: readonly T[]): Promise<boolean> {
    const last = messages.length - 1;
    for (const [index, message] of messages.entries()) {
      if (!(await this.ready())) return false;
      if (index === last) return this.#handOver(message);
      this.write(message);
    }
    return !this.#ended;
  }

  #handOver(message: T): Promise<boolean> {
    return new Promise((resolve) => {
      // Not added to `#waiters`, because those also resolve on `drain`, which does not mean that this message was sent.
      this.#onEnd.add(resolve);
      const accepted = (): void => {
        this.#onEnd.delete(resolve);
        resolve(!this.#ended);
      };
      if (!this.#call.write(message, accepted)) this.#full = true;
    });
  }

  /** Resolves to true when the peer has room, and to false when the call has ended. */
  ready(): Promise<boolean> {
    if (this.#ended) return Promise.resolve(false);
    if (!this.#full) return Promise.resolve(true);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #over(): void {
    this.#ended = true;
    this.#wake();
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) waiter(!this.#ended);
    if (!this.#ended) return;
    for (const end of this.#onEnd) end(false);
    this.#onEnd.clear();
  }
}
