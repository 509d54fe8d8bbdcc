import { realTime, type Clock } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import { RECOVERY_MS } from './delivery-loop.ts';
import type { PauseState } from './run-as-user.ts';
import { pause } from './pause.ts';

export interface StepLoopOptions {
  readonly clock: Clock;
  readonly pause: PauseState;
  /**
   * Does a bounded part of the work and stores its progress. Returns whether more is left, or how long to wait before the next step, in
   * real time. `update` ends that wait. `stopping` fires when the worker must end.
   */
  step(stopping: AbortSignal): Promise<boolean | { readonly waitMs: number }>;
  /** Makes a jump of the test clock wait for the worker unless it is paused. Default: false. */
  readonly holdsClockJumps?: boolean;
  /** Reports a step that has rejected. It is tried again after a pause. */
  onFailure(error: unknown): void;
}

/** A worker that repeats one step until the work is done, such as a replay. */
export class StepLoop {
  readonly finished: Promise<void>;
  readonly #options: StepLoopOptions;
  readonly #stopping = new AbortController();
  /** Fires at the first `update` since the current step began. */
  #updated = new AbortController();
  #resume: (() => void) | undefined;

  constructor(options: StepLoopOptions) {
    this.#options = options;
    this.finished = this.#run();
  }

  update(): void {
    this.#updated.abort();
    this.#resume?.();
  }

  /** Resolves when the current step has ended. */
  stop(): Promise<void> {
    this.#stopping.abort();
    this.#resume?.();
    return this.finished;
  }

  async #run(): Promise<void> {
    for (;;) {
      const steps = this.#runUntilPaused();
      if (this.#options.holdsClockJumps === true) this.#options.clock.track?.(steps);
      if (!(await steps)) return;
      if (this.#mustWait()) await new Promise<void>((resume) => (this.#resume = resume));
    }
  }

  #mustWait(): boolean {
    return this.#options.pause.reason !== undefined && !this.#stopping.signal.aborted;
  }

  /** Returns false when the work is done or stopped. */
  async #runUntilPaused(): Promise<boolean> {
    const options = this.#options;
    const { signal } = this.#stopping;
    for (;;) {
      await nextTurn();
      if (signal.aborted) return false;
      if (this.#mustWait()) return true;
      if (this.#updated.signal.aborted) this.#updated = new AbortController();
      try {
        const next = await options.step(signal);
        if (next === false) return false;
        if (next !== true) await pause(realTime(options.clock), next.waitMs, signal, this.#updated.signal);
      } catch (error) {
        options.onFailure(error);
        await pause(realTime(options.clock), RECOVERY_MS, signal);
      }
    }
  }
}
