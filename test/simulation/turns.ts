/** How many turns in a row may end without the event loop: the test runner has to be heard now and then. */
const SHORT_TURNS_MAX = 1000;

/**
 * Lets all run that one event has caused. A turn of the event loop takes as long as most events do, and is needed only when somebody has asked
 * for one; so `setImmediate` is watched while a world goes on.
 */
export class Turns {
  readonly #real = globalThis.setImmediate;
  /** What was asked for before is not known. */
  #shortTurnsLeft = 0;

  constructor() {
    const watched = (...call: Parameters<typeof setImmediate>): NodeJS.Immediate => {
      this.#shortTurnsLeft = 0;
      return this.#real(...call);
    };
    globalThis.setImmediate = watched as typeof setImmediate;
  }

  async next(): Promise<void> {
    // From a promise's reaction a tick comes behind all others; two, since the product waits for one itself.
    await tick();
    await tick();
    if (this.#shortTurnsLeft-- > 0) return;
    this.#shortTurnsLeft = SHORT_TURNS_MAX;
    await new Promise((resolve) => this.#real(resolve));
  }

  end(): void {
    globalThis.setImmediate = this.#real;
  }
}

function tick(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
