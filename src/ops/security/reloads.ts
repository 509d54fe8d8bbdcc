import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';

/** A reloadable part: the certificates, the token key, the policy or the configuration. */
export interface Part {
  readonly name: string;
  readonly everySeconds: number;
  /** Reads the files again and returns true if they changed. Throws if they are invalid. */
  readonly refresh: () => boolean | Promise<boolean>;
}

/** Reads the security files again, on a schedule and on request. */
export class Reloads {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #parts: Part[] = [];
  readonly #timers = new Map<Part, Timer>();
  readonly #problems = new Map<Part, string>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Call it before `start`. */
  add(part: Part): void {
    this.#parts.push(part);
  }

  start(): void {
    for (const part of this.#parts) this.#scheduleRefresh(part);
  }

  stop(): void {
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  /** Reads all files again now. An invalid file is logged, and its previous content stays in force. */
  reload(): void {
    for (const part of this.#parts) void this.#refresh(part);
  }

  #scheduleRefresh(part: Part): void {
    if (part.everySeconds === 0) return;
    this.#timers.set(
      part,
      this.#clock.after(part.everySeconds * 1000, () => {
        void this.#refresh(part);
        this.#scheduleRefresh(part);
      }),
    );
  }

  /** Never rejects. A part that reads its files at once is done when this returns. */
  async #refresh(part: Part): Promise<void> {
    try {
      const result = part.refresh();
      if (result instanceof Promise ? await result : result) this.#log.info('reloaded', { what: part.name });
      this.#problems.delete(part);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      // The same error is logged once, not at every check.
      if (this.#problems.get(part) === why) return;
      this.#problems.set(part, why);
      this.#log.error('Failed to reload a security file; the previous version stays in effect', {
        what: part.name,
        error: why,
      });
    }
  }
}
