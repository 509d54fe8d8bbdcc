// Shares the time of the event loop among clients and jobs (ADR-0065). The state is the thread's, as the event loop is.
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers';
import { Timeouts } from './scheduler.js';

/** What one slice may use of a turn, and what all heavy users that have waited may use together. */
const SLICE_MS = 5;
/** No step begins once a turn has lasted this long. */
const TURN_MS = 15;
/** After a step that took a whole turn, heavy users sit out this many. An answer to another client takes several. */
const REST_TURNS = 8;
const WAKES_PER_TURN_MAX = 256;
/** A heavy user ranks as if it had come later by this many times its debt. */
const HANDICAP = 5;
const LIGHT_DEBT_MS_MAX = 2 * SLICE_MS;
const DEBT_MS_MAX = 200;
/** What is left of a debt after a turn in which the slice was enough. */
const DEBT_DECAY = 0.9;
/** Reading the time costs as much as a cheap item. */
const ITEMS_PER_STEP = 16;

interface Use {
  turn: number;
  turnMs: number;
  /** The time of its recent turns in which it used up its slice. */
  debtMs: number;
}

const waitingLight = new Timeouts();
const waitingHeavy = new Timeouts();
let scheduledWakes = 0;
let turn = 0;
let restsUntilTurn = 0;
let turnStartedAt: number | undefined;
/** Whoever began the last step pays for the time until the next check, which covers the promise callbacks of that step. */
let running: Use | undefined;
let checkedAt = 0;

function chargeRunning(): void {
  const now = performance.now();
  if (running !== undefined) {
    running.turnMs += now - checkedAt;
    if (running.turnMs >= TURN_MS && turn > restsUntilTurn) restsUntilTurn = turn + REST_TURNS;
  }
  running = undefined;
  checkedAt = now;
}

/** Returns how long this turn has lasted. The pending immediate keeps the event loop from sleeping, so none of that was idle. */
function checkTime(): number {
  chargeRunning();
  if (turnStartedAt === undefined) {
    turnStartedAt = checkedAt;
    setImmediate(endTurn);
  }
  return checkedAt - turnStartedAt;
}

function endTurn(): void {
  chargeRunning();
  turn++;
  turnStartedAt = undefined;
  wakeFirst();
}

/** Heavy users share the beginning of a turn, and light ones have the rest, so neither can starve the other. */
function wakeFirst(): void {
  const heavy = waitingHeavy.deadlines;
  if (heavy.size + waitingLight.deadlines.size === 0) return;
  const elapsedMs = checkTime();
  if (heavy.size > 0 && elapsedMs < SLICE_MS && turn > restsUntilTurn) waitingHeavy.runFirst();
  else if (waitingLight.deadlines.size > 0 && elapsedMs < TURN_MS) waitingLight.runFirst();
}

/** Each has an immediate of its own, because the work that it resumes runs in the promise callbacks after it. */
function scheduleWakes(): void {
  const waiting = waitingLight.deadlines.size + waitingHeavy.deadlines.size;
  for (; scheduledWakes < Math.min(waiting, WAKES_PER_TURN_MAX); scheduledWakes++)
    setImmediate(() => {
      scheduledWakes--;
      wakeFirst();
      scheduleWakes();
    });
}

function debtOf({ debtMs, turnMs }: Use): number {
  if (turnMs >= SLICE_MS) return Math.min(debtMs + turnMs, DEBT_MS_MAX);
  return turnMs > 0 ? debtMs * DEBT_DECAY : debtMs;
}

function renew(use: Use): void {
  use.debtMs = debtOf(use);
  use.turn = turn;
  use.turnMs = 0;
}

/** Work that may be paused at each `yield`. */
export type Steps<T = void> = Generator<void, T>;

/** One connection's or one job's share of each turn. Before each step: `if (slice.isSpent()) await slice.next()`. */
export class Slice {
  readonly #use: Use = { turn: -1, turnMs: 0, debtMs: 0 };
  #waiters: (() => void)[] | undefined;

  /** Whether the next step has to wait. If not, the time from now on is charged to this slice. */
  isSpent(): boolean {
    const elapsedMs = checkTime();
    const use = this.#use;
    if (use.turn !== turn) renew(use);
    if (elapsedMs >= TURN_MS || use.turnMs >= SLICE_MS) return true;
    running = use;
    return false;
  }

  /** Like `isSpent`, for a step that must not overtake those that wait for this slice. */
  mustQueue(): boolean {
    return this.#waiters !== undefined || this.isSpent();
  }

  /** Resolves in a later turn that has time for another step. The calls on one slice resolve in order. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      if ((this.#waiters ??= []).push(resolve) === 1) this.#queue();
    });
  }

  /** Runs the steps to their end. It returns a promise only if it had to pause them. */
  run<T>(steps: Steps<T>): T | Promise<T> {
    const step = this.#advance(steps);
    return step.done === true ? step.value : this.#runLater(steps);
  }

  async #runLater<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      await this.next();
      const step = this.#advance(steps);
      if (step.done === true) return step.value;
    }
  }

  #advance<T>(steps: Steps<T>): IteratorResult<void, T> {
    for (;;) {
      const step = steps.next();
      if (step.done === true || this.isSpent()) return step;
    }
  }

  #queue(): void {
    checkTime();
    const use = this.#use;
    const debtMs = debtOf(use);
    const wake = (): void => {
      const waiters = this.#waiters ?? [];
      waiters.shift()?.();
      if (waiters.length > 0) this.#queue();
      else this.#waiters = undefined;
      renew(use);
      running = use;
    };
    if (debtMs > LIGHT_DEBT_MS_MAX) waitingHeavy.set(checkedAt + debtMs * HANDICAP, wake);
    else waitingLight.set(checkedAt, wake);
    scheduleWakes();
  }
}

/** Runs a job in a slice of its own. */
export async function runInSlices<T>(steps: Steps<T>): Promise<T> {
  const slice = new Slice();
  if (slice.isSpent()) await slice.next();
  return slice.run(steps);
}

/** For a caller that must not be interrupted, and whose input is bounded in another way. */
export function runAtOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Calls `each` for every item, and lets other work run in between. The iterable must tolerate changes while it is paused. */
export async function inSlices<T>(items: Iterable<T>, each: (item: T) => void): Promise<void> {
  const slice = new Slice();
  let count = 0;
  for (const item of items) {
    each(item);
    if (++count % ITEMS_PER_STEP === 0 && slice.isSpent()) await slice.next();
  }
}
