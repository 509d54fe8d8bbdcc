import type { BodyBudget } from '../body-budget.ts';
import type { Clock, Timer } from '../clock.ts';

export const FAN_OUT_LIMITS = {
  /** The part of the memory for requests that the running fan-outs can take. Those that wait can take as much again. */
  part: 1 / 4,
  waitMs: 20_000,
} as const;

export interface FanOutNeed {
  /** What the fan-out holds before it has built any copy. */
  readonly planBytes: number;
  /** What it takes while it builds and writes its largest part. */
  readonly partBytes: number;
  /** Fan-outs with the same key run one at a time, in order. */
  readonly key: string | undefined;
}

/** Ends a fan-out's turn. Call it once. */
export type Release = () => void;

interface Waiter extends FanOutNeed {
  readonly answer: (release: Release | undefined) => void;
  readonly timer: Timer;
}

/** The memory in which fan-outs build their copies. They get it in turn, and a single one always fits. */
export class FanOutMemory {
  readonly #budget: BodyBudget;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #waiting = new Set<Waiter>();
  readonly #runningKeys = new Set<string>();
  #runningBytes = 0;
  #waitingBytes = 0;

  constructor(budget: BodyBudget, clock: Clock) {
    this.#budget = budget;
    this.#clock = clock;
  }

  /** Returns a promise only if the fan-out has to wait. Undefined if too many wait already, or if it has waited too long. */
  reserve(need: FanOutNeed): Release | Promise<Release | undefined> | undefined {
    if (this.#waiting.size === 0 && !this.#isKeyTaken(need) && this.#fits(need)) return this.#run(need);
    if (this.#waiting.size > 0 && this.#waitingBytes + need.planBytes > this.#bytesMax) return undefined;
    return new Promise((answer) => {
      const timer = this.#clock.after(FAN_OUT_LIMITS.waitMs, () => this.#refuse(waiter));
      const waiter = { ...need, answer, timer };
      this.#waiting.add(waiter);
      this.#chargeWaiting(need.planBytes);
      this.#runWaiting();
    });
  }

  stop(): void {
    for (const waiter of this.#waiting) {
      this.#endWait(waiter);
      waiter.answer(undefined);
    }
  }

  get #bytesMax(): number {
    return this.#budget.limitBytes * FAN_OUT_LIMITS.part;
  }

  #isKeyTaken({ key }: FanOutNeed): boolean {
    return key !== undefined && this.#runningKeys.has(key);
  }

  #fits({ planBytes, partBytes }: FanOutNeed): boolean {
    return this.#runningBytes === 0 || this.#runningBytes + planBytes + partBytes <= this.#bytesMax;
  }

  #run({ planBytes, partBytes, key }: FanOutNeed): Release {
    const bytes = planBytes + partBytes;
    this.#runningBytes += bytes;
    this.#budget.charge(bytes);
    if (key !== undefined) this.#runningKeys.add(key);
    return () => {
      this.#runningBytes -= bytes;
      this.#budget.charge(-bytes);
      if (key !== undefined) this.#runningKeys.delete(key);
      this.#runWaiting();
    };
  }

  #runWaiting(): void {
    for (const waiter of this.#waiting) {
      if (this.#isKeyTaken(waiter)) continue;
      if (!this.#fits(waiter)) return;
      this.#endWait(waiter);
      waiter.answer(this.#run(waiter));
    }
  }

  #refuse(waiter: Waiter): void {
    this.#endWait(waiter);
    waiter.answer(undefined);
    this.#runWaiting();
  }

  #endWait(waiter: Waiter): void {
    this.#waiting.delete(waiter);
    waiter.timer.cancel();
    this.#chargeWaiting(-waiter.planBytes);
  }

  #chargeWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#budget.charge(bytes);
  }
}
