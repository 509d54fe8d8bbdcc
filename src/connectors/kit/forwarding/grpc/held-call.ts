import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { CallMetadata, StreamCallEvent } from '../../../../transport/grpc/handlers.ts';
import { Inbox } from './inbox.ts';
import type { Bidi } from './methods.ts';

/** A bidirectional call whose requests are held back until it is known which node serves it. */
export class HeldCall implements Bidi {
  readonly #call: Bidi;
  readonly #inbox: Inbox;
  /** Resolves with the first request, or with undefined if the call ends without one. */
  readonly first: Promise<unknown>;

  constructor(call: Bidi, refusal: (caught: unknown) => GrpcStatus) {
    this.#call = call;
    const inbox = new Inbox(
      () => {
        if (inbox.isEmpty) call.resume();
      },
      (caught) => this.fail(refusal(caught)),
    );
    this.#inbox = inbox;
    this.first = new Promise((resolve) => {
      call.on('data', (request) => {
        resolve(request);
        inbox.push(request);
        if (!inbox.isEmpty) call.pause();
      });
      call.on('end', () => {
        resolve(undefined);
        inbox.halfClose();
      });
      for (const event of ['cancelled', 'close'] as const) {
        call.on(event, () => {
          resolve(undefined);
          inbox.close();
        });
      }
    });
  }

  get metadata(): CallMetadata {
    return this.#call.metadata;
  }

  /** Delivers the held requests to the current listeners. */
  release(): void {
    this.#inbox.open();
  }

  on(event: StreamCallEvent | 'data', listener: (request: unknown) => void): void {
    if (event === 'data' || event === 'end') this.#inbox.on(event, listener);
    else this.#call.on(event, listener as () => void);
  }

  write(message: unknown, accepted?: () => void): boolean {
    return this.#call.write(message, accepted);
  }

  end(): void {
    this.#inbox.close();
    this.#call.end();
  }

  fail(status: GrpcStatus): void {
    this.#inbox.close();
    this.#call.fail(status);
  }

  cut(status: GrpcStatus): void {
    this.#inbox.close();
    this.#call.cut(status);
  }

  pause(): void {
    this.#inbox.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }
}
