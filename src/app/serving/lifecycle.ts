import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Phase } from '../../ops/health.ts';

/** One component of the broker. It may depend only on the stages before it. */
export interface Stage {
  readonly name: string;
  start(): Promise<void>;
  /** Stops accepting work and waits up to `graceMs` for running work. */
  drain?(graceMs: number): Promise<void>;
  stop(): Promise<void>;
}

/** A drain is abandoned when it overruns its grace period by this much. */
const DRAIN_SLACK_MS = 2_000;

/**
 * Starts stages in order, drains them together, and stops them in reverse. A failed start stops what was
 * started. `stop` is idempotent, continues past failures, and throws the first one at the end.
 */
export class Lifecycle {
  readonly #stages: readonly Stage[];
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #started: Stage[] = [];
  #phase: Phase = 'starting';
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  constructor(stages: readonly Stage[], clock: Clock, log: Log) {
    this.#stages = stages;
    this.#clock = clock;
    this.#log = log;
  }

  get phase(): Phase {
    return this.#phase;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    for (const stage of this.#stages) {
      if (this.#stopAsked()) throw new Error('The broker was stopped while it was starting');
      try {
        this.#started.push(stage);
        const began = this.#clock.now();
        await stage.start();
        this.#log.debug('started', { stage: stage.name, ms: this.#clock.now() - began });
      } catch (error) {
        // A pending `stop` does the cleanup itself. It may have caused this error by cancelling a wait.
        if (!this.#stopAsked()) {
          this.#log.error('Failed to start a component', { stage: stage.name });
          this.#stopping = this.#stop(0);
          await this.#stopping.catch((later: unknown) =>
            this.#log.warn('Failed to stop a component', { error: later }),
          );
        }
        throw error;
      }
    }
    if (!this.#stopAsked()) this.#phase = 'serving';
  }

  /** A method, because the answer can change during each await. */
  #stopAsked(): boolean {
    return this.#stopping !== undefined;
  }

  stop(graceMs: number): Promise<void> {
    this.#stopping ??= this.#stopAfterStart(graceMs);
    return this.#stopping;
  }

  /** Waits for the stage that is starting, because a half-started stage cannot be stopped. */
  async #stopAfterStart(graceMs: number): Promise<void> {
    this.#phase = 'draining';
    await this.#starting?.catch(() => undefined);
    await this.#stop(graceMs);
  }

  async #stop(graceMs: number): Promise<void> {
    this.#phase = 'draining';
    const stages = this.#started.toReversed();
    // Drain in parallel, so that clients of all protocols are told at once and share one grace period.
    await Promise.all(stages.map((stage) => this.#drain(stage, graceMs)));
    let failure: { readonly error: unknown } | undefined;
    for (const stage of stages) {
      try {
        await stage.stop();
      } catch (error) {
        this.#log.error('Failed to stop a component', { stage: stage.name, error });
        failure ??= { error };
      }
    }
    this.#phase = 'stopped';
    if (failure !== undefined) throw failure.error;
  }

  async #drain(stage: Stage, graceMs: number): Promise<void> {
    if (stage.drain === undefined || graceMs === 0) return;
    let late = (): void => undefined;
    const timer = this.#clock.after(graceMs + DRAIN_SLACK_MS, () => late());
    try {
      await Promise.race([
        stage.drain(graceMs),
        new Promise<void>((_, reject) => {
          late = () =>
            reject(
              new Error(
                `Draining did not finish within ${graceMs + DRAIN_SLACK_MS} ms (see SHUTDOWN_GRACE_MS)`,
              ),
            );
        }),
      ]);
    } catch (error) {
      this.#log.warn('Failed to drain a component', { stage: stage.name, error });
    } finally {
      timer.cancel();
    }
  }
}
