import { realTime, type Clock } from '../../../base/clock.ts';
import { nextTurn } from '../../../base/turn.ts';
import { pause } from './pause.ts';

/** The most that one batch takes from its source. A single message may be larger. */
export const MOVE_BATCH = { messagesMax: 1_000, bytesMax: 2 * 1024 * 1024 } as const;
/** The pause after a refusal doubles from the first to the second. It is real time, as a full target is. */
const PAUSE_MS = { min: 10, max: 250 } as const;

/** What a `MoveLoop` repeats. Its methods are called one at a time. */
export interface Mover<Batch> {
  /** Waits for up to `max` messages. Undefined: there are none now. */
  take(closing: AbortSignal, max: number): Promise<Batch | undefined>;
  /** Like `take`, without waiting. With it, a jump of the test clock waits for a whole backlog, and not only for one batch. */
  takeReady?(closing: AbortSignal, max: number): Promise<Batch | undefined>;
  /**
   * Moves the batch's messages in their order, and rejects at the first that must be tried again. Those that have not moved must be back in
   * their places before the next batch is taken.
   */
  move(batch: Batch, closing: AbortSignal): Promise<void>;
  /** One of the other methods has rejected. The loop pauses, and tries again. It must not throw. */
  onRefused(error: unknown): void;
}

/**
 * Moves messages inside the broker and keeps their order (ADR-0048). Only one batch is under way, so no message can overtake one that was
 * refused. After a refusal the loop probes with one message, and doubles the batch with each success.
 */
export class MoveLoop<Batch> {
  readonly #clock: Clock;
  readonly #mover: Mover<Batch>;
  readonly #closing = new AbortController();
  #running: Promise<void> | undefined;
  #batchMax: number = MOVE_BATCH.messagesMax;
  #pauseMs: number = PAUSE_MS.min;

  constructor(clock: Clock, mover: Mover<Batch>) {
    this.#clock = clock;
    this.#mover = mover;
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Takes no more messages, and resolves when the running batch has ended. Idempotent. */
  async stop(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      if (await this.#moveNext(signal)) continue;
      await pause(realTime(this.#clock), this.#pauseMs, signal);
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.max);
    }
  }

  /** Returns whether the loop may go on at once. This is apart from `#run`, so that nothing refers to a batch during a pause. */
  async #moveNext(closing: AbortSignal): Promise<boolean> {
    try {
      const batch = await this.#mover.take(closing, this.#batchMax);
      if (batch === undefined) return false;
      const moving = this.#moveBacklog(batch, closing);
      this.#clock.track?.(moving.catch(() => undefined));
      await moving;
      return true;
    } catch (error) {
      this.#batchMax = 1;
      this.#mover.onRefused(error);
      return false;
    }
  }

  async #moveBacklog(first: Batch, closing: AbortSignal): Promise<void> {
    for (let batch: Batch | undefined = first; batch !== undefined;) {
      await this.#mover.move(batch, closing);
      this.#batchMax = Math.min(2 * this.#batchMax, MOVE_BATCH.messagesMax);
      this.#pauseMs = PAUSE_MS.min;
      // With a store in memory, a long backlog would otherwise keep everything else waiting.
      await nextTurn();
      batch = closing.aborted ? undefined : await this.#mover.takeReady?.(closing, this.#batchMax);
    }
  }
}
