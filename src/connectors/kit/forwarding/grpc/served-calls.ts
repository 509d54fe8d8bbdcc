import { Cancellation } from '../../../../transport/grpc/cancellation.ts';
import type { GrpcStatus } from '../../../../transport/grpc/status-codes.ts';
import type { CallMetadata, StreamCallEvent } from '../../../../transport/grpc/handlers.ts';
import { Listeners } from '../../../../transport/grpc/listeners.ts';
import { Inbox } from './inbox.ts';
import type { Bidi, RoutedMethod, Subscription, Unary } from './methods.ts';
import type { RecordStream } from './record-stream.ts';
import { encodeStatus, joinRecords, Kind, type CallRecord } from './records.ts';
import { Window } from './window.ts';

/* Forwarded calls on the leader. To a handler they look like the calls of a local client. */

export interface ServedParts {
  readonly method: RoutedMethod;
  readonly metadata: CallMetadata;
  /** The call's first request. */
  readonly request: unknown;
  readonly refusal: (caught: unknown) => GrpcStatus;
}

export class ServedUnary implements Unary {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #parts: ServedParts;
  #answer: ((body: Uint8Array) => void) | undefined;
  readonly #cancellation = new Cancellation();

  constructor(parts: ServedParts, answer: (body: Uint8Array) => void) {
    this.#parts = parts;
    this.request = parts.request;
    this.metadata = parts.metadata;
    this.#answer = answer;
  }

  on(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.on(listener);
  }

  off(_event: 'cancelled', listener: () => void): void {
    this.#cancellation.off(listener);
  }

  reply(response: unknown): void {
    try {
      this.#finish(Kind.message, this.#parts.method.response.encode(response as never));
    } catch (caught) {
      this.fail(this.#parts.refusal(caught));
    }
  }

  fail(status: GrpcStatus): void {
    this.#finish(Kind.status, encodeStatus(status));
  }

  cut(status: GrpcStatus): void {
    if (this.#answer === undefined) return;
    this.fail(status);
    this.#cancellation.cancel();
  }

  #finish(kind: number, bytes: Uint8Array): void {
    this.#answer?.(joinRecords([kind, bytes]));
    this.#answer = undefined;
  }
}

export class ServedStream implements Subscription, Bidi {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #parts: ServedParts;
  readonly #records: RecordStream;
  readonly #listeners = new Listeners<StreamCallEvent>();
  readonly #inbox: Inbox;
  readonly #window = new Window();
  #wasFull = false;
  #isEnded = false;

  constructor(parts: ServedParts, records: RecordStream) {
    this.#parts = parts;
    this.request = parts.request;
    this.metadata = parts.metadata;
    this.#records = records;
    this.#inbox = new Inbox(
      () => records.took(),
      (caught) => this.fail(parts.refusal(caught)),
    );
    if (parts.method.kind === 'bidi') this.#inbox.push(parts.request);
  }

  /** Delivers the buffered requests to the current listeners. */
  release(): void {
    this.#inbox.open();
  }

  take({ kind, bytes }: CallRecord): void {
    if (kind === Kind.message) this.#inbox.push(this.#parts.method.request.decode(bytes));
    else if (kind === Kind.end) this.#inbox.halfClose();
    else {
      this.#window.taken(bytes);
      if (!this.#wasFull || this.#window.isFull) return;
      this.#wasFull = false;
      this.#listeners.emit('drain');
    }
  }

  /** The client's call has ended, or the connection to its node was lost. */
  closed(): void {
    if (this.#markEnded()) this.#listeners.emit('cancelled');
    this.#listeners.emit('close');
  }

  on(event: StreamCallEvent | 'data', listener: (request: unknown) => void): void {
    if (event === 'data' || event === 'end') this.#inbox.on(event, listener);
    else this.#listeners.add(event, listener as () => void);
  }

  write(message: unknown, accepted?: () => void): boolean {
    if (this.#isEnded) return false;
    let bytes: Uint8Array;
    try {
      bytes = this.#parts.method.response.encode(message as never);
    } catch (caught) {
      this.fail(this.#parts.refusal(caught));
      return false;
    }
    this.#records.send(Kind.message, bytes);
    this.#window.sent(bytes, accepted);
    this.#wasFull ||= this.#window.isFull;
    return !this.#window.isFull;
  }

  end(): void {
    if (this.#markEnded()) this.#records.send(Kind.end);
  }

  fail(status: GrpcStatus): void {
    if (this.#markEnded()) this.#records.send(Kind.status, encodeStatus(status));
  }

  cut(status: GrpcStatus): void {
    if (this.#isEnded) return;
    this.fail(status);
    this.#listeners.emit('cancelled');
  }

  /** Like `cut`. A stream that follows its leader still delivers the requests that its client's node has read, which nobody would repeat. */
  cutForLeavingNode(status: GrpcStatus): void {
    if (this.#isEnded || this.#parts.method.openingOf === undefined) {
      this.cut(status);
      return;
    }
    this.#isEnded = true;
    this.#records.send(Kind.status, encodeStatus(status));
    this.#listeners.emit('cancelled');
  }

  pause(): void {
    this.#inbox.pause();
  }

  resume(): void {
    this.#inbox.resume();
  }

  /** Returns false if the call had already ended. */
  #markEnded(): boolean {
    if (this.#isEnded) return false;
    this.#isEnded = true;
    this.#inbox.close();
    return true;
  }
}
