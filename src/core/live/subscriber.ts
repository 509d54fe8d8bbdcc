import { realTime, type Clock } from '../../base/clock.ts';
import type { BufferedMessages } from './buffered-messages.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveMessage, LiveSink } from './types.ts';

/** What the subscribers of a router share. */
export interface SubscriberHost<T> {
  readonly clock: Clock;
  readonly buffered: BufferedMessages;
  /** False for a request whose caller no longer waits. */
  isWanted(message: T): boolean;
  /** Whether there is time to deliver this message now. If not, the host calls `resume` in a later turn of the event loop. */
  hasTimeFor(message: T, subscriber: { resume(): void }): boolean;
  delivered(message: T, consumer: string | undefined): void;
  /** `isFirst` is true for the first of a run of dropped messages. */
  dropped(message: T, isFirst: boolean, consumer: string | undefined): void;
}

/**
 * One subscriber and its buffer. A message goes straight to an open sink and is buffered otherwise. The buffer may grow
 * beyond `bufferMessages` only while the subscriber keeps reading. Once it has read nothing for `graceMs`, new messages
 * are dropped. So a stuck subscriber uses bounded memory and never blocks the others.
 */
export class Subscriber<T extends LiveMessage> {
  readonly #sink: LiveSink<T>;
  readonly #host: SubscriberHost<T>;
  #waiting: T[] = [];
  #head = 0;
  #bytes = 0;
  /** Unix ms when the buffer last began to fill or the subscriber last read from it. */
  #lastReadAt = 0;
  #isDropping = false;

  constructor(sink: LiveSink<T>, host: SubscriberHost<T>) {
    this.#sink = sink;
    this.#host = host;
  }

  /** The number of buffered messages. */
  get backlog(): number {
    return this.#waiting.length - this.#head;
  }

  /** Whether it can take a message immediately. */
  get isFree(): boolean {
    return this.backlog === 0 && this.#sink.open;
  }

  offer(message: T): void {
    if (this.backlog === 0) {
      if (this.#sink.open && this.#host.hasTimeFor(message, this)) {
        this.#deliver(message);
        return;
      }
      this.#lastReadAt = realTime(this.#host.clock).now();
    }
    // If the buffer is full, deliver from it even though the turn's time is spent. A lack of time must not cause a drop.
    while (this.#sink.open && this.backlog > 0 && this.#isFull(message)) this.#deliverNext();
    if (this.#isFull(message)) {
      if (this.#sink.open) {
        this.#deliver(message);
        return;
      }
      this.#host.dropped(message, !this.#isDropping, this.#sink.consumer);
      this.#isDropping = true;
      return;
    }
    this.#waiting.push(message);
    this.#host.buffered.add(message);
    this.#bytes += message.body.byteLength;
  }

  /** Delivers buffered messages while the sink has room. */
  resume(): void {
    while (this.#sink.open) {
      const message = this.#waiting[this.#head];
      if (message === undefined || !this.#host.hasTimeFor(message, this)) return;
      this.#deliverNext();
    }
  }

  #deliverNext(): void {
    const message = this.#next();
    this.#lastReadAt = realTime(this.#host.clock).now();
    this.#isDropping = false;
    if (message !== undefined && this.#host.isWanted(message)) this.#deliver(message);
  }

  /** Empties the buffer and returns its messages. */
  takeWaiting(): readonly T[] {
    const waiting = this.#waiting.slice(this.#head);
    for (const message of waiting) this.#host.buffered.remove(message);
    this.#waiting = [];
    this.#head = 0;
    this.#bytes = 0;
    return waiting;
  }

  #deliver(message: T): void {
    this.#sink.take(message);
    this.#host.delivered(message, this.#sink.consumer);
  }

  #isFull(message: T): boolean {
    const { graceMs, waitingMessagesMax, waitingBytesMax } = LIVE_LIMITS;
    const { bufferMessages = LIVE_LIMITS.bufferMessages } = this.#sink;
    const { backlog } = this;
    if (backlog > 0 && this.#bytes + message.body.byteLength > waitingBytesMax) return true;
    if (!this.#host.buffered.hasRoom(this.#sink.consumer, backlog, this.#bytes)) return true;
    if (backlog < bufferMessages) return false;
    return backlog >= waitingMessagesMax || realTime(this.#host.clock).now() - this.#lastReadAt >= graceMs;
  }

  #next(): T | undefined {
    const message = this.#waiting[this.#head];
    if (message === undefined) return undefined;
    this.#head++;
    this.#host.buffered.remove(message);
    this.#bytes -= message.body.byteLength;
    if (this.#head === this.#waiting.length) {
      this.#waiting = [];
      this.#head = 0;
    } else if (this.#head >= 1024 && this.#head * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    }
    return message;
  }
}
