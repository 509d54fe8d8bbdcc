import type { Clock, Timer } from '../../../base/clock.ts';
import type { Output } from '../frames/output.ts';

/** The shortest idle timeout that a client may ask for. */
export const CLIENT_IDLE_MS_MIN = 100;
/** Each period is checked in this many steps, so that frames need no timestamps. */
const STEPS = 4;

/** How long input may go without any frame in return. TCP would delay its acknowledgement by 40 ms or more. */
const ANSWER_MS = 2;

function every(clock: Clock, periodMs: number, run: () => void): Timer {
  const tick = (): void => {
    timer = clock.after(periodMs, tick);
    run();
  };
  let timer = clock.after(periodMs, tick);
  return { cancel: () => timer.cancel() };
}

/** Writes an empty frame whenever needed, so that the client never waits for more than half of its idle timeout. */
export function sendHeartbeats(clock: Clock, clientIdleMs: number, output: Output): Timer {
  return every(clock, clientIdleMs / STEPS, () => {
    if (!output.hasWritten) output.frame(0);
    output.hasWritten = false;
  });
}

/**
 * Answers input that needs no answer with an empty frame, which carries TCP's acknowledgement. Azure's SDK for JavaScript leaves Nagle's
 * algorithm on, so its next request would otherwise wait for the delayed acknowledgement.
 */
export class PromptAnswers implements Timer {
  readonly #clock: Clock;
  readonly #output: Output;
  #timer: Timer | undefined;

  constructor(clock: Clock, output: Output) {
    this.#clock = clock;
    this.#output = output;
  }

  onInput(): void {
    this.#output.hasAnswered = false;
    this.#timer ??= this.#clock.after(ANSWER_MS, () => {
      this.#timer = undefined;
      if (!this.#output.hasAnswered) this.#output.frame(0);
    });
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}

/** Calls `expire` after a silence of `silenceMs`. `takeActivity` says whether the client was heard since its last call. */
export function watchSilence(
  clock: Clock,
  silenceMs: number,
  takeActivity: () => boolean,
  expire: () => void,
): Timer {
  let silentSteps = 0;
  return every(clock, silenceMs / STEPS, () => {
    silentSteps = takeActivity() ? 0 : silentSteps + 1;
    if (silentSteps >= STEPS) expire();
  });
}
