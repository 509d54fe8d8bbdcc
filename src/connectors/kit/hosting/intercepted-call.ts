import type { CallMetadata, StreamCallEvent } from '../../../transport/grpc/handlers.ts';
import type { BidiCall } from '../../../transport/grpc/service-calls.ts';
import type { GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { Pause } from '../quotas/quota.ts';

type Stream = BidiCall<unknown, unknown>;

interface Interception {
  /** Modifies each request. */
  readonly change?: (request: unknown) => void;
  /** Starts the handler, when the first request or the end arrives. */
  readonly begin?: (first: unknown) => void;
  /** The stream is not read during the pause that follows a request. */
  readonly pauseAfter?: (request: unknown) => Pause;
}

/** A stream whose requests are seen before its handler gets them. */
export class InterceptedCall implements Stream {
  readonly #call: Stream;
  readonly #dataListeners: ((request: unknown) => void)[] = [];
  readonly #endListeners: (() => void)[] = [];
  #begin: Interception['begin'];
  #pauses = 0;
  #isPausedByHandler = false;

  constructor(call: Stream, { change, begin, pauseAfter }: Interception) {
    this.#call = call;
    this.#begin = begin;
    call.on('data', (request) => {
      change?.(request);
      this.#beginWith(request);
      const pause = pauseAfter?.(request);
      if (pause !== undefined) void this.#pauseDuring(pause);
      for (const listener of this.#dataListeners) listener(request);
    });
    call.on('end', () => {
      this.#beginWith(undefined);
      for (const listener of this.#endListeners) listener();
    });
  }

  async #pauseDuring(pause: Promise<void>): Promise<void> {
    this.#pauses++;
    this.#call.pause();
    await pause;
    if (--this.#pauses === 0 && !this.#isPausedByHandler) this.#call.resume();
  }

  get metadata(): CallMetadata {
    return this.#call.metadata;
  }

  #beginWith(first: unknown): void {
    const begin = this.#begin;
    this.#begin = undefined;
    begin?.(first);
  }

  on(event: StreamCallEvent | 'data', listener: ((request: unknown) => void) | (() => void)): void {
    if (event === 'data') this.#dataListeners.push(listener);
    else if (event === 'end') this.#endListeners.push(listener as () => void);
    else this.#call.on(event, listener as () => void);
  }

  write(message: unknown, accepted?: () => void): boolean {
    return this.#call.write(message, accepted);
  }

  end(): void {
    this.#call.end();
  }

  fail(status: GrpcStatus): void {
    this.#call.fail(status);
  }

  cut(status: GrpcStatus): void {
    this.#call.cut(status);
  }

  pause(): void {
    this.#isPausedByHandler = true;
    this.#call.pause();
  }

  resume(): void {
    this.#isPausedByHandler = false;
    if (this.#pauses === 0) this.#call.resume();
  }
}
