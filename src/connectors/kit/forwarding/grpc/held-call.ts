import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { CallMetadata, StreamCallEvent } from '../../../../transport/grpc/handlers.ts';
import { Listeners } from '../../../../transport/grpc/listeners.ts';
import { Inbox } from './inbox.ts';
import type { Bidi, OpeningOf } from './methods.ts';

type OverEvent = 'cancelled' | 'close';

export interface HeldCallParts {
  readonly refusal: (caught: unknown) => GrpcStatus;
  /** Set if the call continues at the next leader when its own has gone. `route` must find that leader. */
  readonly following: { readonly openingOf: OpeningOf; readonly route: (next: HeldCall) => void } | undefined;
}

/**
 * A bidirectional call whose requests are held back until it is known which node serves it. It stands for the client's call under one
 * leader. A call that follows its leader is replaced by another `HeldCall` when it ends with the error code `leader-gone`.
 */
export class HeldCall implements Bidi {
  readonly #call: Bidi;
  readonly #parts: HeldCallParts;
  readonly #inbox: Inbox;
  readonly #listeners = new Listeners<StreamCallEvent>();
  readonly #first = Promise.withResolvers<unknown>();
  /** The request that would open this call again, given the requests delivered so far. */
  #opening: unknown;
  #delivered = 0;
  #untaken: readonly unknown[] = [];
  #isHalfClosed = false;
  #isEnded = false;
  /** The events of the client's leaving, which wait until the handler has taken the held requests. */
  readonly #unreported: OverEvent[] = [];
  /** Shared by the calls that replace each other. The client's events go to the current one. */
  readonly #line: { current: HeldCall };

  constructor(call: Bidi, parts: HeldCallParts, replaced?: HeldCall) {
    this.#call = call;
    this.#parts = parts;
    const inbox = new Inbox(
      () => {
        if (!inbox.isEmpty || this.#isReplaced) return;
        call.resume();
        this.#reportOver();
      },
      (caught) => this.fail(parts.refusal(caught)),
    );
    this.#inbox = inbox;
    const { following } = parts;
    if (following !== undefined)
      inbox.on('data', (request) => {
        this.#delivered++;
        this.#opening = following.openingOf(request as never, this.#opening as never);
      });
    const line = (this.#line = replaced === undefined ? { current: this } : replaced.#line);
    line.current = this;
    if (replaced !== undefined) return;
    call.on('data', (request) => line.current.#take(request));
    call.on('end', () => line.current.#halfClose());
    call.on('drain', () => line.current.#listeners.emit('drain'));
    for (const event of ['cancelled', 'close'] as const) call.on(event, () => line.current.#over(event));
  }

  /** Resolves with the first request, or with undefined if the call ends without one. */
  get first(): Promise<unknown> {
    return this.#first.promise;
  }

  get metadata(): CallMetadata {
    return this.#call.metadata;
  }

  get #isReplaced(): boolean {
    return this.#line.current !== this;
  }

  /** Delivers the held requests to the current listeners. */
  release(): void {
    this.#inbox.open();
  }

  /** Names the last delivered requests, which the leader may not have read. Call it just before the call is ended. */
  noteUntaken(untaken: readonly unknown[]): void {
    this.#untaken = untaken;
  }

  on(event: StreamCallEvent | 'data', listener: (request: unknown) => void): void {
    if (event === 'data' || event === 'end') this.#inbox.on(event, listener);
    else this.#listeners.add(event, listener as () => void);
  }

  write(message: unknown, accepted?: () => void): boolean {
    // A handler that waited for room would never take the held requests.
    return !this.#isReplaced && (this.#unreported.length > 0 || this.#call.write(message, accepted));
  }

  end(): void {
    if (this.#mayEnd(undefined)) this.#call.end();
  }

  fail(status: GrpcStatus): void {
    if (this.#mayEnd(status)) this.#call.fail(status);
  }

  cut(status: GrpcStatus): void {
    if (this.#mayEnd(status)) this.#call.cut(status);
  }

  pause(): void {
    this.#inbox.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }

  #take(request: unknown): void {
    this.#first.resolve(request);
    this.#inbox.push(request);
    if (!this.#inbox.isEmpty) this.#call.pause();
  }

  #halfClose(): void {
    this.#isHalfClosed = true;
    this.#first.resolve(undefined);
    this.#inbox.halfClose();
  }

  #over(event: OverEvent): void {
    this.#isEnded = true;
    this.#unreported.push(event);
    // A call that follows its leader is not opened for a client that has left, because its leader would lease messages to it.
    const isUnopened = this.#parts.following !== undefined && this.#delivered === 0;
    if (this.#inbox.isEmpty || isUnopened) this.#reportOver();
    else this.#listeners.emit('drain');
  }

  #reportOver(): void {
    if (this.#unreported.length === 0) return;
    this.#first.resolve(undefined);
    this.#inbox.close();
    for (const event of this.#unreported.splice(0)) this.#listeners.emit(event);
  }

  /** Returns false if the client's call goes on without this one. */
  #mayEnd(status: GrpcStatus | undefined): boolean {
    if (this.#isReplaced) return false;
    const { following } = this.#parts;
    const waiting = this.#inbox.close();
    const follows = following !== undefined && status?.errorCode === 'leader-gone' && !this.#isEnded;
    this.#isEnded = true;
    if (this.#unreported.length > 0) queueMicrotask(() => this.#reportOver());
    if (!follows) return true;
    const next = new HeldCall(this.#call, this.#parts, this);
    // If the leader has read nothing, the request that opened this call is among the untaken ones.
    const opening = this.#delivered > this.#untaken.length ? [this.#opening] : [];
    for (const request of [...opening, ...this.#untaken, ...waiting]) next.#take(request);
    if (this.#isHalfClosed) next.#halfClose();
    this.#listeners.emit('cancelled');
    this.#listeners.emit('close');
    following.route(next);
    return false;
  }
}
