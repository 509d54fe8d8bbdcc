import type { Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import { HeldCalls, waitLeftMs, type Patience } from '../held-calls.ts';
import { NotHere } from '../partitions/partition.ts';

export const NO_CONTROLLER = 'This node cannot reach the leader of the controller partition. Try again';
const POLL_MS = 20;

interface ChangeRouteParts extends Patience {
  readonly hasLeader: () => boolean;
  readonly monotonicMs: () => number;
}

/** Holds changes, in order, while there is no catalog leader, and repeats those that a former leader refused without effect. */
export class ChangeRoute {
  readonly #parts: ChangeRouteParts;
  readonly #held: HeldCalls;
  #calls = 0;
  #timer: Timer | undefined;
  #refusal: BrokerError | undefined;

  constructor(parts: ChangeRouteParts) {
    this.#parts = parts;
    this.#held = new HeldCalls(parts, NO_CONTROLLER);
  }

  run<T>(call: () => Promise<T>): Promise<T> {
    const { hasLeader, monotonicMs } = this.#parts;
    const rank = ++this.#calls;
    const since = monotonicMs();
    const attempt = (): Promise<T> =>
      call().catch((error: unknown) => {
        if (!(error instanceof NotHere)) throw error;
        if (waitLeftMs(this.#parts, monotonicMs() - since) <= 0)
          throw new BrokerError('unavailable', NO_CONTROLLER, { cause: error });
        return this.#hold(attempt, rank);
      });
    return this.#held.size === 0 && hasLeader() ? attempt() : this.#hold(attempt, rank);
  }

  /** Rejects the changes that have to wait, now and from now on. */
  stopHolding(refusal: BrokerError): void {
    this.#refusal = refusal;
    this.#timer?.cancel();
    this.#held.refuse(refusal);
  }

  #hold<T>(attempt: () => Promise<T>, rank: number): Promise<T> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    this.#pollLater();
    return this.#held.hold(attempt, { rank });
  }

  #pollLater(): void {
    this.#timer ??= this.#parts.clock.after(POLL_MS, () => {
      this.#timer = undefined;
      if (this.#parts.hasLeader()) this.#held.release();
      else if (this.#held.size > 0) this.#pollLater();
    });
  }
}
