import type { Clock, Timer } from './clock.ts';
import { DeadlineHeap } from './deadline-heap.ts';

/** A set of deadlines that the scheduler serves. */
export interface DeadlineSource {
  /** Unix ms. */
  readonly deadlines: DeadlineHeap;
  /** While this returns true, the deadlines are ignored. Call `Scheduler.poke` when the suspension ends. */
  isSuspended?(): boolean;
  /** Handles everything due at `now`. */
  run(now: number): void;
}

/** The shortest timer delay, so that deadlines close together are handled in one batch. */
export const SCHEDULER_GRAIN_MS = 10;

/** Serves any number of deadlines with one timer, which is set for the earliest. Without deadlines, no timer is set. */
export class Scheduler {
  readonly #clock: Clock;
  readonly #sources: DeadlineSource[] = [];
  readonly #rewinds: Timer | undefined;
  #timer: Timer | undefined;
  #armedFor = Infinity;
  #stopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#rewinds = clock.onRewind?.((ms) => {
      this.#armedFor -= ms;
      for (const { deadlines } of this.#sources) deadlines.shift(-ms);
    });
  }

  add(source: DeadlineSource): void {
    this.#sources.push(source);
  }

  /** Call it after setting deadlines. It resets the timer if one of them is earlier. */
  poke(): void {
    let next = this.#armedFor;
    for (const source of this.#sources) {
      const earliest = source.deadlines.next;
      if (earliest < next && source.isSuspended?.() !== true) next = earliest;
    }
    if (next >= this.#armedFor || this.#stopped) return;
    this.#timer?.cancel();
    this.#armedFor = next;
    // A clock that can jump must know each deadline exactly, or a jump could end between a deadline and its timer.
    const grainMs = this.#clock.real === undefined ? SCHEDULER_GRAIN_MS : 0;
    this.#timer = this.#clock.after(Math.max(next - this.#clock.now(), grainMs), this.#fire);
  }

  /** Handles the deadlines that are due now, without waiting for the timer. Do not call it from a source's `run`. */
  runDue(): void {
    if (this.#stopped) return;
    this.#timer?.cancel();
    this.#fire();
  }

  readonly #fire = (): void => {
    this.#armedFor = Infinity;
    this.#timer = undefined;
    const now = this.#clock.now();
    for (const source of this.#sources)
      if (source.deadlines.next <= now && source.isSuspended?.() !== true) source.run(now);
    this.poke();
  };

  stop(): void {
    this.#stopped = true;
    this.#rewinds?.cancel();
    this.#timer?.cancel();
  }
}

/** A clock, and the timeouts that its scheduler runs. */
export interface Timing {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly timeouts: Timeouts;
}

/** Returns `timing` itself or, if its clock can jump, a new one that runs on real time. */
export function realTiming(timing: Timing): Timing {
  const clock = timing.clock.real;
  if (clock === undefined) return timing;
  const [scheduler, timeouts] = [new Scheduler(clock), new Timeouts()];
  scheduler.add(timeouts);
  return { clock, scheduler, timeouts };
}

/** Cancellable callbacks at deadlines. Each costs a closure, so use it for few or short-lived timeouts. */
export class Timeouts implements DeadlineSource {
  readonly deadlines = new DeadlineHeap();
  readonly #callbacks: ((() => void) | undefined)[] = [];
  readonly #free: number[] = [];

  /** Calls `run` at `deadline` (Unix ms). Returns the handle for `cancel`. */
  set(deadline: number, run: () => void): number {
    const handle = this.#free.pop() ?? this.#callbacks.length;
    this.#callbacks[handle] = run;
    this.deadlines.set(handle, deadline);
    return handle;
  }

  /** Call it at most once for a handle, and not after the callback has run. */
  cancel(handle: number): void {
    this.deadlines.remove(handle);
    this.#callbacks[handle] = undefined;
    this.#free.push(handle);
  }

  run(now: number): void {
    while (this.deadlines.size > 0 && this.deadlines.next <= now) {
      const handle = this.deadlines.pop(Infinity);
      const callback = this.#callbacks[handle];
      this.#callbacks[handle] = undefined;
      this.#free.push(handle);
      callback?.();
    }
  }
}
