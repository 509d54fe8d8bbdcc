import type { Clock, Timer } from '../../../base/clock.ts';

export interface AckTimeoutsOptions {
  readonly isOutstanding: (tag: number) => boolean;
  /** Whether acknowledgements may have arrived that wait behind other commands, for a pause of the cluster. */
  readonly isHeldUp: () => boolean;
  /** Called once for a delivery that is still unacknowledged when its timeout expires. */
  readonly onLate: (tag: number, timeoutMs: number) => void;
}

interface Waiting {
  readonly tag: number;
  /** Unix ms. */
  readonly dueAt: number;
}

/** Entries of acknowledged deliveries are removed only from lists that are longer than this. */
const STALE_MAX = 1024;
/** How often a timeout that is held up is checked again. */
const HELD_UP_POLL_MS = 100;
/** How long a timeout can be held up. A client could keep its commands waiting for ever. */
const HELD_UP_MS_MAX = 60_000;

/**
 * The acknowledgement timeouts of one channel. Each duration has its own list, which is therefore
 * sorted by due time, and one timer waits for the earliest entry of all lists. An acknowledgement
 * needs no work here.
 */
export class AckTimeouts {
  readonly #clock: Clock;
  readonly #options: AckTimeoutsOptions;
  /** By duration. */
  readonly #waiting = new Map<number, Waiting[]>();
  #timer: Timer | undefined;
  #timerAt = Infinity;

  constructor(clock: Clock, options: AckTimeoutsOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  add(tag: number, timeoutMs: number): void {
    const dueAt = this.#clock.now() + timeoutMs;
    let waiting = this.#waiting.get(timeoutMs);
    if (waiting === undefined) this.#waiting.set(timeoutMs, (waiting = []));
    waiting.push({ tag, dueAt });
    // Filtering only when the length is a power of two amortizes its cost.
    if (waiting.length > STALE_MAX && (waiting.length & (waiting.length - 1)) === 0) {
      this.#waiting.set(
        timeoutMs,
        waiting.filter((one) => this.#options.isOutstanding(one.tag)),
      );
    }
    this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#waiting.clear();
  }

  #arm(notBefore = 0): void {
    let next = Infinity;
    for (const [first] of this.#waiting.values()) next = Math.min(next, first?.dueAt ?? Infinity);
    if (next >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = next;
    this.#timer = this.#clock.after(
      Math.max(next - this.#clock.now(), notBefore - this.#clock.now(), 0),
      () => this.#check(),
    );
  }

  #check(): void {
    this.#timer = undefined;
    this.#timerAt = Infinity;
    const now = this.#clock.now();
    const isHeldUp = this.#options.isHeldUp();
    const dueBy = isHeldUp ? now - HELD_UP_MS_MAX : now;
    for (const [timeoutMs, waiting] of [...this.#waiting]) {
      let passed = 0;
      for (const { tag, dueAt } of waiting) {
        if (dueAt > dueBy) break;
        passed++;
        if (this.#options.isOutstanding(tag)) this.#options.onLate(tag, timeoutMs);
      }
      waiting.splice(0, passed);
      if (waiting.length === 0) this.#waiting.delete(timeoutMs);
    }
    this.#arm(isHeldUp ? now + HELD_UP_POLL_MS : now);
  }
}
