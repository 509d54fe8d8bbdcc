import type { Clock } from '../../base/clock.js';
import { CongestionWindow } from '../../base/congestion-window.js';
import { BUS_LIMITS } from './bus-limits.js';

/**
 * Bounds what all streams together have on the way to one member. Their own credit does not: a hundred have a hundred MiB, behind which
 * that member's lease and journal would wait, and for which NATS cuts it off as a slow consumer.
 */
export class PeerWindow {
  readonly #ping: () => Promise<unknown>;
  readonly #clock: Clock;
  readonly #window = new CongestionWindow(1, BUS_LIMITS.slicesMax);
  /** Slices whose ping is not answered, and the bytes behind them. */
  #slices = 0;
  #bytes = 0;
  readonly #waiting: (() => void)[] = [];

  /** `ping` ends, one way or the other, when what was sent before it has arrived or is lost. */
  constructor(ping: () => Promise<unknown>, clock: Clock) {
    this.#ping = ping;
    this.#clock = clock;
  }

  get hasRoom(): boolean {
    return this.#slices < this.#window.size;
  }

  /** Calls `send`, which sends so many bytes, when there is room; callers keep their order. */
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
