import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../../base/clock.ts';
import type { CallMetadata, ServerStreamCall, StreamCallEvent } from '../../../transport/grpc/handlers.ts';
import { Listeners } from '../../../transport/grpc/listeners.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import { writeOutput } from '../../../transport/net/socket-memory.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

const KEEP_ALIVE_MS = 30_000;
/** How long a subscriber may take to read the end of its stream. */
const CLOSE_MS = 5000;
const LAST_CHUNK = '0\r\n\r\n';

export interface EventStreamParts {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  /** Real time. */
  readonly clock: Clock;
  readonly idleMs: number;
  readonly frame: (message: never) => string;
  /** The operation has accepted the subscription, so that `open` may be called. */
  readonly onAccepted: () => void;
  /** The operation has refused the subscription before `open`. */
  readonly onRefused: (refusal: GrpcStatus) => void;
}

/** A subscription as a response of server-sent events. It starts before the response does, so that a refusal gets an HTTP status. */
export class EventStream implements ServerStreamCall<unknown, never> {
  readonly request: unknown;
  readonly metadata: CallMetadata;
  readonly #parts: EventStreamParts;
  readonly #listeners = new Listeners<StreamCallEvent>();
  #socket: Socket | undefined;
  readonly #early: (() => void)[] = [];
  #isAccepted = false;
  #isEnded = false;
  #lastMessageAt = 0;
  #timer: Timer | undefined;

  constructor(parts: EventStreamParts) {
    this.#parts = parts;
    this.request = parts.request;
    this.metadata = parts.metadata;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  on(event: StreamCallEvent, listener: () => void): void {
    this.#listeners.add(event, listener);
    // Only a subscriber that has passed authentication and validation asks for flow control.
    if (event !== 'drain' || this.#isAccepted) return;
    this.#isAccepted = true;
    queueMicrotask(this.#parts.onAccepted);
  }

  /** Starts the response. `headers` is name, value, name, value… */
  open(socket: Socket, headers: readonly string[]): void {
    this.#socket = socket;
    this.#lastMessageAt = this.#parts.clock.now();
    const lines = headers.map((part, index) => (index % 2 === 0 ? `${part}: ` : `${part}\r\n`));
    writeOutput(
      socket,
      `HTTP/1.1 200 OK\r\n${lines.join('')}Content-Type: text/event-stream; charset=utf-8\r\nCache-Control: no-cache\r\n` +
        'X-Accel-Buffering: no\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n',
    );
    eventsOf(socket).on('drain', () => this.#listeners.emit('drain'));
    eventsOf(socket).on('end', () => socket.destroy());
    // The close event follows every error.
    socket.on('error', () => undefined);
    eventsOf(socket).on('close', () => {
      this.#timer?.cancel();
      this.cancel();
    });
    inputOf(socket).stopPausing();
    this.#tickLater();
    for (const step of this.#early.splice(0)) step();
    if (!socket.writableNeedDrain) this.#listeners.emit('drain');
  }

  /** The subscriber has disconnected. */
  cancel(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#listeners.emit('cancelled');
    this.#listeners.emit('close');
  }

  write(message: never, accepted?: () => void): boolean {
    if (this.#isEnded) return false;
    if (this.#socket === undefined) {
      this.#early.push(() => void this.write(message, accepted));
      return false;
    }
    this.#lastMessageAt = this.#parts.clock.now();
    return writeOutput(this.#socket, chunk(this.#parts.frame(message)), (error) => {
      if (!(error instanceof Error)) accepted?.();
    });
  }

  end(): void {
    this.fail({ code: status.UNAVAILABLE, details: 'The subscription has ended. Subscribe again' });
  }

  fail(refusal: GrpcStatus): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    const socket = this.#socket;
    if (socket === undefined) this.#parts.onRefused(refusal);
    else {
      const error = JSON.stringify({ is_error: true, message: refusal.details });
      socket.end(chunk(`event: error\ndata: ${error}\n\n`) + LAST_CHUNK, () => socket.destroy());
      this.#timer?.cancel();
      this.#timer = this.#parts.clock.after(CLOSE_MS, () => socket.destroy());
    }
    this.#listeners.emit('close');
  }

  cut(refusal: GrpcStatus): void {
    if (this.#isEnded) return;
    this.#listeners.emit('cancelled');
    this.fail(refusal);
  }

  #tickLater(): void {
    const { clock, idleMs } = this.#parts;
    const idleLeftMs = (): number => this.#lastMessageAt + idleMs - clock.now();
    this.#timer = clock.after(Math.min(KEEP_ALIVE_MS, idleLeftMs()), () => {
      if (idleLeftMs() <= 0) {
        this.cut({ code: status.DEADLINE_EXCEEDED, details: 'stream idle timeout' });
        return;
      }
      if (this.#socket !== undefined) writeOutput(this.#socket, chunk(': keepalive\n\n'));
      this.#tickLater();
    });
  }
}

function chunk(text: string): string {
  return `${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
}
