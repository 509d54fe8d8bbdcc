/* Where messages have arrived, in the sense of the test kit: a client can receive them there, or a copy that came from there. */

/** One message at one channel. */
export interface Visit {
  readonly channel: string;
  readonly step: number;
  /** The step in which it arrived. */
  arrivedIn?: number;
}

export class Arrivals {
  /** The last step that restarted the broker, which empties its trace. */
  restartedIn = 0;
  /** The last step that sent messages again. */
  #replayedIn = 0;
  /** A crash may have repeated messages. */
  mayRepeat = false;
  readonly #visits: Visit[] = [];

  visit(channel: string, step: number): Visit {
    const visit = { channel, step };
    this.#visits.push(visit);
    return visit;
  }

  /** Whether a message that is sent again counts twice is not defined. */
  replay(step: number): void {
    this.#replayedIn = step;
    this.mayRepeat = true;
  }

  /** The channels that a message has come to, or arrived at, in this step. */
  channelsOf(step: number): Set<string> {
    return new Set(
      this.#visits.filter((one) => one.step === step || one.arrivedIn === step).map(({ channel }) => channel),
    );
  }

  /** The two differ only after a restart, because an older message counts again when it is delivered. */
  countAt(channel: string): { readonly min: number; readonly max: number } {
    const arrived = this.#visits.filter((one) => one.channel === channel && one.arrivedIn !== undefined);
    return {
      min: arrived.filter(({ step }) => step > Math.max(this.restartedIn, this.#replayedIn)).length,
      max: this.mayRepeat ? Infinity : arrived.length,
    };
  }
}
