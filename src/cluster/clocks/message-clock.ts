import type { Clock, Timer } from '../../base/clock.ts';

/** A larger change of the machine's clock against the monotonic clock is a jump. */
export const JUMP_MS = 1_000;

/**
 * A node's message time: the machine's clock plus a correction, which is normally zero. A jump of the machine's clock is cancelled out in
 * the very call that first sees it. Only `ClockGuard` moves this clock.
 */
export class MessageClock implements Clock {
  expirySuspendedAt: number | undefined;
  doubtMs = 0;
  readonly machine: Clock;
  readonly monotonicMs: () => number;
  /** How often the machine's clock has jumped, or the machine has slept. */
  jumps = 0;
  #correctionMs = 0;
  #machineMs: number;
  #origin: number;

  constructor(machine: Clock, monotonicMs: () => number) {
    this.machine = machine;
    this.monotonicMs = monotonicMs;
    this.#machineMs = machine.now();
    this.#origin = this.#machineMs - monotonicMs();
    this.expirySuspendedAt = this.#machineMs;
  }

  now(): number {
    const machineMs = this.machine.now();
    if (machineMs !== this.#machineMs) this.#advance(machineMs);
    return this.#machineMs + this.#correctionMs;
  }

  after(delayMs: number, run: () => void): Timer {
    return this.machine.after(delayMs, run);
  }

  /** Message time minus the machine's time, at the last `now`. */
  get correctionMs(): number {
    return this.#correctionMs;
  }

  /** The machine's time minus the monotonic clock, at the last `now`. */
  get origin(): number {
    return this.#origin;
  }

  step(ms: number): void {
    this.#correctionMs += ms;
    if (this.expirySuspendedAt !== undefined) this.expirySuspendedAt += ms;
  }

  #advance(machineMs: number): void {
    const before = this.#origin;
    this.#read(machineMs);
    if (Math.abs(this.#origin - before) <= JUMP_MS) return;
    // Read both clocks again before calling it a jump. The process may have been frozen between the first two readings.
    this.#read(this.machine.now());
    if (Math.abs(this.#origin - before) <= JUMP_MS) return;
    this.#correctionMs -= Math.round(this.#origin - before);
    this.jumps++;
  }

  #read(machineMs: number): void {
    this.#machineMs = machineMs;
    this.#origin = machineMs - this.monotonicMs();
  }
}
