import type { Clock } from '../../base/clock.ts';
import { CongestionWindow } from '../../base/congestion-window.ts';
import { BUS_LIMITS } from './bus-limits.ts';

/**
 * Limits the data that all streams together have in transit to one node. Each stream's own credit is not enough: 100
 * streams could send 100 MiB. That would delay the node's lease renewals and commits, and NATS would disconnect it as a
 * slow consumer.
 */
export class PeerWindow {
  readonly #ping: () => Promise<unknown>;
  readonly #clock: Clock;
  readonly #window = new CongestionWindow(1, BUS_LIMITS.slicesMax);
  /** The slices whose ping is unanswered, and the bytes sent since the last slice ended. */
  #slices = 0;
  #bytes = 0;
  readonly #waiting: (() => void)[] = [];

  /** `ping` resolves or rejects once everything sent before it has arrived or is lost. */
  constructor(ping: () => Promise<unknown>, clock: Clock) {
    this.#ping = ping;
    this.#clock = clock;
  }

  get hasRoom(): boolean {
    return this.#slices < this.#window.size;
  }

  /** Calls `send`, which sends `bytes` bytes, as soon as the window has room. Calls keep their order. */
  pass<T>(bytes: number, send: () => Promise<T>): Promise<T> {
    if (this.hasRoom) return this.#send(bytes, send);
    return new Promise((resolve) => this.#waiting.push(() => resolve(this.#send(bytes, send))));
  }

  #send<T>(bytes: number, send: () => Promise<T>): Promise<T> {
    const sent = send();
    this.#bytes += bytes;
    if (this.#bytes >= BUS_LIMITS.sliceBytes) this.#endSlice();
    return sent;
  }

  #endSlice(): void {
    this.#bytes = 0;
    this.#slices++;
    const sentAt = this.#clock.now();
    const arrived = (): void => {
      this.#window.answered(this.#clock.now() - sentAt, this.#slices--);
      while (this.hasRoom && this.#waiting.length > 0) this.#waiting.shift()?.();
    };
    this.#ping().then(arrived, arrived);
  }
}
