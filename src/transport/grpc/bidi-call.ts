import { GrowingBuffer } from '../../base/growing-buffer.ts';
import { status } from './status-codes.ts';
import { DEFAULT_FRAME_BYTES } from '../http2/protocol.ts';
import { Call } from './call.ts';
import type { BidiCall, StreamCallEvent } from './handlers.ts';
import { Listeners } from './listeners.ts';

/** What a call that its client has left counts against the body budget besides its requests. That limits the number of such calls. */
const LEFT_CALL_BYTES = 4096;

/** A message that has yet to be inflated. */
interface Compressed {
  readonly compressed: Buffer;
}

/**
 * A bidirectional streaming call. The handler runs as soon as the call is opened. It gets the requests that have been read before it
 * learns of a reset or a closed connection, because a client may send and leave without waiting.
 */
export class BidiServerCall extends Call implements BidiCall<unknown, unknown> {
  readonly #listeners = new Listeners<StreamCallEvent>();
  readonly #dataListeners: ((request: unknown) => void)[] = [];
  #isPaused = false;
  #isInflating = false;
  #isAwaitingSlice = false;
  /** The messages of one frame that the handler has not taken yet, and the size of the first if it was inflated. */
  #waiting: (Buffer | Compressed)[] = [];
  #inflatedBytes = 0;
  /**
   * Bytes received after those messages and not yet parsed. Their flow-control credit is returned once all of them are consumed.
   */
  #unread: GrowingBuffer | undefined;
  #unreadFrom = 0;
  #waitingFlowBytes = 0;
  #isHalfClosed = false;
  #isDelivering = false;
  /** The error code with which the client has left, until the handler is told. */
  #leftWith: number | undefined;

  /** Runs the handler. */
  open(): void {
    this.run();
  }

  override get isPaused(): boolean {
    return this.#isPaused || this.#isInflating || this.#isAwaitingSlice;
  }

  on(event: StreamCallEvent | 'data', listener: ((request: unknown) => void) | (() => void)): void {
    if (event === 'data') this.#dataListeners.push(listener);
    else this.#listeners.add(event, listener as () => void);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    queueMicrotask(() => this.#deliver());
  }

  write(message: unknown, accepted?: () => void): boolean {
    // A handler that waited for room would never take the remaining requests.
    return !this.isEnded && (this.#leftWith !== undefined || this.send(message, accepted));
  }

  end(): void {
    this.finish();
  }

  message(bytes: Buffer, isCompressed: boolean): void {
    this.releaseBudget();
    this.#waiting.push(isCompressed ? { compressed: bytes } : bytes);
  }

  onData(piece: Buffer, flowBytes: number): void {
    if (this.isEnded) {
      this.stream.consumed(flowBytes);
      return;
    }
    this.#waitingFlowBytes += flowBytes;
    const isBehind = this.isPaused || this.#waiting.length > 0 || this.#unread !== undefined;
    if (!isBehind && piece.length <= DEFAULT_FRAME_BYTES) this.read(piece);
    else (this.#unread ??= new GrowingBuffer()).append(piece, 0, piece.length);
    this.#deliver();
  }

  onEnd(): void {
    if (this.isEnded) return;
    this.#isHalfClosed = true;
    this.#deliver();
  }

  onRoom(): void {
    this.#listeners.emit('drain');
  }

  override onOver(code: number | undefined): void {
    if (code === undefined || this.isEnded || !this.#hasRequests) {
      super.onOver(code);
      return;
    }
    this.#leftWith = code;
    this.onRoom();
    this.#deliver();
  }

  get #hasRequests(): boolean {
    return this.#waiting.length > 0 || this.#unread !== undefined || this.#isInflating;
  }

  #reportLeft(): void {
    const code = this.#leftWith;
    this.#leftWith = undefined;
    if (code !== undefined) super.onOver(code);
  }

  protected override ending(): void {
    super.ending();
    if (this.#leftWith !== undefined) queueMicrotask(() => this.#reportLeft());
  }

  protected cancelled(): void {
    this.#listeners.emit('cancelled');
  }

  protected closed(): void {
    this.#listeners.emit('close');
  }

  protected dropRequests(): void {
    this.#waiting = [];
    this.#unread = undefined;
  }

  /** Delivers the received messages until the handler pauses the stream. */
  #deliver(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    try {
      do this.#deliverWaiting();
      while (!this.isPaused && this.#parseMore());
      if (this.#leftWith !== undefined && !this.#hasRequests) this.#reportLeft();
      const leftBytes = this.#leftWith === undefined ? 0 : this.#leftBytes();
      this.chargeBudget(this.#inflatedBytes + (this.#unread?.length ?? 0) + leftBytes);
      if (!this.isPaused || this.isEnded) this.#caughtUp();
    } catch (caught) {
      this.failWith(caught);
    } finally {
      this.#isDelivering = false;
    }
  }

  /** The connection's limits no longer cover the waiting messages. */
  #leftBytes(): number {
    return this.#waiting.reduce(
      (bytes, one) => bytes + ('compressed' in one ? one.compressed : one).length,
      LEFT_CALL_BYTES,
    );
  }

  #deliverWaiting(): void {
    const waiting = this.#waiting;
    let taken = 0;
    for (; taken < waiting.length && !this.isPaused && !this.isEnded && this.#hasTime(); taken++) {
      const next = waiting[taken] as Buffer | Compressed;
      const bytes = 'compressed' in next ? this.#inflated(next.compressed) : next;
      if (bytes === undefined) continue;
      this.#inflatedBytes = 0;
      const request = this.decode(bytes);
      for (const listener of this.#dataListeners) listener(request);
    }
    if (taken > 0 && !this.isEnded) this.#waiting = waiting.slice(taken);
  }

  /** If the connection's slice is spent, the stream is paused until the next. */
  #hasTime(): boolean {
    const { slice } = this.stream;
    if (!slice.isSpent()) return true;
    this.#isAwaitingSlice = true;
    void slice.next().then(() => {
      this.#isAwaitingSlice = false;
      this.#deliver();
    });
    return false;
  }

  /** Returns undefined if inflating is asynchronous. The stream is then paused, so that its messages stay in order. */
  #inflated(compressed: Buffer): Buffer | undefined {
    const bytes = this.inflate(compressed, (inflated) => {
      this.#isInflating = false;
      this.#inflatedBytes = inflated.length;
      this.#waiting.unshift(inflated);
      this.#deliver();
    });
    this.#isInflating = bytes === undefined;
    return bytes;
  }

  /** Parses up to one more frame of unread bytes into messages. Returns false if nothing is unread. */
  #parseMore(): boolean {
    const unread = this.#unread?.view();
    if (unread === undefined) return false;
    const piece = unread.subarray(this.#unreadFrom, this.#unreadFrom + DEFAULT_FRAME_BYTES);
    this.#unreadFrom += piece.length;
    if (this.#unreadFrom === unread.length) {
      this.#unread = undefined;
      this.#unreadFrom = 0;
    }
    this.read(piece);
    return true;
  }

  #caughtUp(): void {
    this.stream.consumed(this.#waitingFlowBytes);
    this.#waitingFlowBytes = 0;
    if (!this.#isHalfClosed || this.isEnded) return;
    this.#isHalfClosed = false;
    if (!this.reader.isMidMessage) this.#listeners.emit('end');
    else this.fail({ code: status.INTERNAL, details: 'The stream ended in the middle of a message' });
  }
}
