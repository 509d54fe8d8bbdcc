import type { WebSocket } from 'ws';
import { Slice } from '../../../base/slices.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import type { BidiCall, ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import type { CallMetadata, StreamCallEvent } from '../../../transport/grpc/handlers.ts';
import { TEXTS } from '../error-texts.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { writeJson } from '../wire/json-text.ts';
import type { JsonType } from '../wire/json.ts';
import type { Fields } from '../wire/protobuf.ts';
import { envelope } from './envelope.ts';
import type { ConnectionInput } from '../../../transport/net/connection-input.ts';
import { measureOutput, trackWrite } from '../../../transport/net/socket-memory.ts';
import { findHolder } from '../../../base/memory/holder.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** Close codes (RFC 6455 section 7.4.1). */
const CLOSE = { done: 1000, goingAway: 1001, refused: 1008, failed: 1011 } as const;

export interface SocketCallParts {
  readonly metadata: CallMetadata;
  /** The Subscribe request, for a subscription. */
  readonly request: unknown;
  readonly incoming: JsonType<Fields>;
  readonly outgoing: JsonType<Fields>;
  /** Builds the response to a frame that cannot be decoded. */
  readonly bad: (text: string) => Record<string, unknown>;
}

type Listener = (request: unknown) => void;

/**
 * A streaming operation over a WebSocket. It starts before the upgrade, so that an immediate
 * refusal can be sent as an HTTP response.
 */
export class SocketCall
  implements
    ServerStreamCall<unknown, Record<string, unknown>>,
    Omit<BidiCall<unknown, Record<string, unknown>>, 'request'>
{
  readonly metadata: CallMetadata;
  readonly request: unknown;
  readonly #parts: SocketCallParts;
  readonly #listeners: Record<StreamCallEvent | 'data', Listener[]> = {
    cancelled: [],
    close: [],
    drain: [],
    end: [],
    data: [],
  };
  #socket: WebSocket | undefined;
  #input: ConnectionInput | undefined;
  #isEnded = false;
  readonly #slice = new Slice();
  /** The socket's events that wait for the slice. */
  #waitingEvents = 0;
  #isPaused = false;
  #wasRefused = false;
  /** Set if the call was refused before the upgrade. */
  refusal: GrpcStatus | undefined;
  #early: (() => void)[] = [];

  constructor(parts: SocketCallParts) {
    this.#parts = parts;
    this.metadata = parts.metadata;
    this.request = parts.request;
  }

  on(event: StreamCallEvent | 'data', listener: Listener | (() => void)): void {
    this.#listeners[event].push(listener);
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  /** Attaches the upgraded socket. */
  open(socket: WebSocket, input: ConnectionInput): void {
    this.#input = input;
    this.#socket = socket;
    eventsOf(socket).on('message', (data: Buffer, isBinary: boolean) => {
      if (!isBinary) this.#inOrder(() => this.#take(data));
    });
    eventsOf(socket).on('close', () => this.#inOrder(() => this.gone()));
    // The close event follows every error.
    socket.on('error', () => undefined);
    input.set('pending-requests', this.#isPaused);
    for (const step of this.#early.splice(0)) step();
  }

  /** Called when the peer has disconnected, or the upgrade has failed. */
  gone(): void {
    if (!this.#isEnded) {
      this.#isEnded = true;
      this.#emit('cancelled');
    }
    this.#emit('close');
  }

  write(message: Record<string, unknown>, accepted?: () => void): boolean {
    if (this.#isEnded) return false;
    const socket = this.#socket;
    if (socket === undefined) {
      this.#early.push(() => void this.write(message, accepted));
      return true;
    }
    const onWritten = (error?: Error | null): void => {
      if (error instanceof Error) return;
      accepted?.();
      if (!this.#wasRefused || socket.bufferedAmount > NATIVE_LIMITS.webSocketPendingBytes) return;
      this.#wasRefused = false;
      this.#emit('drain');
    };
    socket.send(this.#text(message), trackWrite(findHolder(socket), onWritten));
    measureOutput(socket);
    if (socket.bufferedAmount <= NATIVE_LIMITS.webSocketPendingBytes) return true;
    this.#wasRefused = true;
    return false;
  }

  end(): void {
    this.#finish(undefined, CLOSE.done);
  }

  fail(answer: GrpcStatus): void {
    const isGoing = answer.code === status.UNAVAILABLE;
    const isRefused = answer.code === status.UNAUTHENTICATED || answer.code === status.PERMISSION_DENIED;
    if (this.#socket === undefined) this.refusal ??= answer;
    const text = isGoing ? TEXTS.webSocketClosed : answer.details;
    this.#finish(text, isGoing ? CLOSE.goingAway : isRefused ? CLOSE.refused : CLOSE.failed);
  }

  cut(answer: GrpcStatus): void {
    if (this.#isEnded) return;
    this.#emit('cancelled');
    this.fail(answer);
  }

  pause(): void {
    this.#isPaused = true;
    this.#input?.set('pending-requests', true);
  }

  resume(): void {
    this.#isPaused = false;
    this.#input?.set('pending-requests', false);
  }

  #inOrder(handle: () => void): void {
    if (!this.#slice.mustQueue()) {
      handle();
      return;
    }
    this.#waitingEvents++;
    this.#input?.set('time-slice', true);
    void this.#slice.next().then(() => {
      if (--this.#waitingEvents === 0) this.#input?.set('time-slice', false);
      handle();
    });
  }

  #finish(error: string | undefined, code: number): void {
    if (this.#isEnded) return;
    const socket = this.#socket;
    if (socket === undefined && this.refusal === undefined) {
      this.#early.push(() => this.#finish(error, code));
      return;
    }
    this.#isEnded = true;
    if (socket === undefined) {
      this.#emit('close');
      return;
    }
    if (error !== undefined) socket.send(envelope(null, error), () => undefined);
    socket.close(code);
  }

  #take(data: Buffer): void {
    if (this.#isEnded) return;
    let request: unknown;
    try {
      request = this.#parts.incoming.decode(data.toString());
    } catch (caught) {
      this.write(this.#parts.bad(caught instanceof Error ? caught.message : String(caught)));
      return;
    }
    for (const listener of this.#listeners.data) listener(request);
  }

  #text(message: Record<string, unknown>): string {
    return writeJson(this.#parts.outgoing.toJson(message));
  }

  #emit(event: StreamCallEvent): void {
    for (const listener of this.#listeners[event]) listener(undefined);
  }
}
