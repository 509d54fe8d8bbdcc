import { GrpcError, status } from './status-codes.ts';
import { Call } from './call.ts';
import { Cancellation } from './cancellation.ts';
import type { ServerStreamCall, StreamCallEvent, UnaryCall } from './handlers.ts';
import { Listeners } from './listeners.ts';

/**
 * Many clients half-close a call in a separate frame just after its message. Up to this many bytes of such waiting
 * messages per connection are not counted against the body budget, which keeps the common call cheap.
 */
const UNCOUNTED_BYTES_MAX = 64 * 1024;

/** A call with a single request. Its handler runs when the request has arrived and the client has half-closed. */
abstract class SingleRequestCall extends Call {
  #bytes: Buffer | undefined;
  #isCompressed = false;
  /** This call's part of the connection's `uncountedBytes`. */
  #uncountedBytes = 0;
  request: unknown;

  message(bytes: Buffer, isCompressed: boolean): void {
    if (this.#bytes !== undefined)
      throw new GrpcError(status.UNIMPLEMENTED, 'This method accepts only one request message per call');
    this.#bytes = bytes;
    this.#isCompressed = isCompressed;
    const { context } = this;
    if (this.stream.remoteEnded || context.uncountedBytes + bytes.length > UNCOUNTED_BYTES_MAX) return;
    this.#uncountedBytes = bytes.length;
    context.uncountedBytes += bytes.length;
  }

  onData(piece: Buffer, flowBytes: number): void {
    this.stream.consumed(flowBytes);
    if (this.isEnded) return;
    this.read(piece);
    if (!this.stream.remoteEnded) this.chargeBudget((this.#bytes?.length ?? 0) - this.#uncountedBytes);
  }

  onEnd(): void {
    if (this.isEnded) return;
    const bytes = this.#bytes;
    if (bytes === undefined || this.reader.isMidMessage) {
      this.fail({ code: status.INTERNAL, details: 'The call ended without a complete request message' });
      return;
    }
    this.dropRequests();
    this.releaseBudget();
    try {
      const plain = this.#isCompressed ? this.#inflated(bytes) : bytes;
      if (plain !== undefined) this.#serve(plain);
    } catch (caught) {
      this.failWith(caught);
    }
  }

  protected dropRequests(): void {
    this.#bytes = undefined;
    this.context.uncountedBytes -= this.#uncountedBytes;
    this.#uncountedBytes = 0;
  }

  #inflated(compressed: Buffer): Buffer | undefined {
    return this.inflate(compressed, (bytes) => this.#serve(bytes));
  }

  #serve(bytes: Buffer): void {
    this.request = this.decode(bytes);
    this.run();
  }
}

/** A call with one request and one response. */
export class UnaryServerCall extends SingleRequestCall implements UnaryCall<unknown, unknown> {
  #cancellation: Cancellation | undefined;

  on(_event: 'cancelled', listener: () => void): void {
    (this.#cancellation ??= new Cancellation()).on(listener);
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#cancellation?.off(listener);
  }

  reply(response: unknown): void {
    if (this.isEnded) return;
    this.send(response);
    this.finish();
  }

  onRoom(): void {
    // Nothing more is written.
  }

  protected cancelled(): void {
    (this.#cancellation ??= new Cancellation()).cancel();
  }

  protected closed(): void {
    // A unary call has no `close` event.
  }
}

/** A call with one request and a stream of responses. */
export class ServerStreamServerCall extends SingleRequestCall implements ServerStreamCall<unknown, unknown> {
  readonly #listeners = new Listeners<StreamCallEvent>();

  on(event: StreamCallEvent, listener: () => void): void {
    this.#listeners.add(event, listener);
  }

  write(message: unknown, accepted?: () => void): boolean {
    return !this.isEnded && this.send(message, accepted);
  }

  end(): void {
    this.finish();
  }

  onRoom(): void {
    this.#listeners.emit('drain');
  }

  protected cancelled(): void {
    this.#listeners.emit('cancelled');
  }

  protected closed(): void {
    this.#listeners.emit('close');
  }
}
