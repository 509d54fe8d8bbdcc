import type { Clock, Timer } from '../../../src/base/clock.ts';

interface Event {
  readonly at: number;
  readonly order: number;
  run: (() => void) | undefined;
}

/**
 * The virtual time of a simulation. Events run one at a time in order of their due time, and simultaneous ones in the
 * order in which they were scheduled.
 */
export class SimulatedTime {
  now = 0;
  /** The process that the latest event belongs to, if any. */
  running: ProcessClock | undefined;
  #order = 0;
  readonly #heap: Event[] = [];

  at(time: number, run: () => void): Timer {
    const event: Event = { at: Math.max(time, this.now), order: this.#order++, run };
    this.#push(event);
    return { cancel: () => (event.run = undefined) };
  }

  after(delayMs: number, run: () => void): Timer {
    return this.at(this.now + Math.max(delayMs, 0), run);
  }

  /** Runs the next event if it is due by `until`. Returns false if there is none. */
  step(until: number): boolean {
    this.running = undefined;
    for (;;) {
      const next = this.#heap[0];
      if (next === undefined || next.at > until) {
        this.now = Math.max(this.now, until);
        return false;
      }
      this.#pop();
      if (next.run === undefined) continue;
      this.now = next.at;
      next.run();
      return true;
    }
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent] as Event;
      if (!isBefore(event, above)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const moved = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!isBefore(heap[child] as Event, moved)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = moved;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

export const EPOCH_MS = 1_700_000_000_000;

/** The offset and drift of one machine's clocks. */
export interface ClockFaults {
  /** How far the machine's wall clock is ahead of the simulation's time. */
  wallOffsetMs: number;
  /** How many milliseconds the machine counts in one simulated millisecond. */
  readonly rate: number;
}

/** The clocks and event loop of one process, which can be paused, suspended with its machine, or killed. */
export class ProcessClock implements Clock {
  readonly #time: SimulatedTime;
  readonly #faults: ClockFaults;
  #isPaused = false;
  #hasEnded = false;
  #pausedAt = 0;
  #sleptMs = 0;
  #waiting: { readonly run: () => void; readonly isInput: boolean }[] = [];

  constructor(time: SimulatedTime, faults: ClockFaults = { wallOffsetMs: 0, rate: 1 }) {
    this.#time = time;
    this.#faults = faults;
  }

  now(): number {
    return Math.floor(EPOCH_MS + this.#time.now * this.#faults.rate + this.#faults.wallOffsetMs);
  }

  /** Stops while the machine sleeps, as the real monotonic clock does. */
  readonly monotonicMs = (): number => (this.#time.now - this.#sleptMs) * this.#faults.rate;

  after(delayMs: number, run: () => void): Timer {
    return this.#time.after(Math.max(delayMs, 0) / this.#faults.rate, () => this.#do(run, false));
  }

  /** Delivers an external event, such as a network message. */
  input(run: () => void): void {
    this.#do(run, true);
  }

  get ended(): boolean {
    return this.#hasEnded;
  }

  pause(): void {
    this.#isPaused = true;
    this.#pausedAt = this.#time.now;
  }

  /**
   * Resumes the process. `asleep` means that the whole machine was suspended. Pending input runs before the timers, as
   * in an event loop that wakes up in its poll phase.
   */
  resume(asleep: boolean): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (asleep) this.#sleptMs += this.#time.now - this.#pausedAt;
    const waiting = this.#waiting;
    this.#waiting = [];
    const inOrder = [...waiting.filter((one) => one.isInput), ...waiting.filter((one) => !one.isInput)];
    // Run each one in its own tick.
    for (const { run, isInput } of inOrder) this.#time.after(0, () => this.#do(run, isInput));
  }

  /** Kills the process. None of its timers or input run any more. */
  end(): void {
    this.#hasEnded = true;
    this.#waiting = [];
  }

  #do(run: () => void, isInput: boolean): void {
    if (this.#hasEnded) return;
    if (this.#isPaused) {
      this.#waiting.push({ run, isInput });
      return;
    }
    this.#time.running = this;
    run();
  }
}
