/** The most consecutive steps that skip the event loop. The test runner needs it now and then. */
const SHORT_TICKS_MAX = 1000;

/**
 * Lets all the work run that one simulated event has caused. A real event-loop tick takes as long as most events do,
 * and is needed only if some code has asked for one. So `setImmediate` is watched while a simulation runs.
 */
export class Ticks {
  readonly #real = globalThis.setImmediate;
  /** Starts at 0, because earlier `setImmediate` calls are unknown. */
  #shortTicksLeft = 0;

  constructor() {
    const watched = (...call: Parameters<typeof setImmediate>): NodeJS.Immediate => {
      this.#shortTicksLeft = 0;
      return this.#real(...call);
    };
    globalThis.setImmediate = watched as typeof setImmediate;
  }

  async next(): Promise<void> {
    // A `nextTick` from a promise reaction runs after all other reactions. Two are needed because the product waits for
    // one itself.
    await tick();
    await tick();
    if (this.#shortTicksLeft-- > 0) return;
    this.#shortTicksLeft = SHORT_TICKS_MAX;
    await new Promise((resolve) => this.#real(resolve));
  }

  end(): void {
    globalThis.setImmediate = this.#real;
  }
}

function tick(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
