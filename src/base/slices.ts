// Shares the time of the event loop among clients and jobs (ADR-0065). The state is the thread's, as the event loop is.
import { performance } from 'node:perf_hooks';
import { nextTick } from 'node:process';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { Timeouts } from './scheduler.js';

/** What one slice may use of a turn. */
const SLICE_MS = 5;
/** While slices wait: what each may use, and the part of a turn in which those that are not light may begin. */
const SHORT_SLICE_MS = 2;
/** Only light slices begin later in a turn. They may use as much again. */
const TURN_MS = 15;
/** Only light slices are woken in this many short turns after a round of the others. An answer to a client takes several. */
const REST_TURNS = 3;
/** After a longer step, only light slices run for as long as it took. An answer to a client may have to wait for the disk. */
const LONG_STEP_MS = 12;
const PAUSE_MS_MAX = 100;
/** There is no such pause unless a light slice has run this recently. */
const LIGHT_RECENT_MS = 1000;
const WAKES_PER_TURN_MAX = 256;
/** A slice is light if it usually needs less of a turn. A new one has yet to show that. */
const LIGHT_MS = 1.5;
/** The weight of the latest turn in a slice's usual time. */
const LATEST_WEIGHT = 0.2;
/** A slice is heavy once it has used a whole short slice in this many of its turns in a row. */
const HEAVY_TURNS = 3;
/** The others rank as if they had come later by this many times their usual or latest time, for each slice that waits. */
const HANDICAP = 3;
/** Reading the time costs as much as a cheap item. */
const ITEMS_PER_STEP = 16;
const RESOLVED = Promise.resolve();

interface Use {
  turn: number;
  turnMs: number;
  usualMs: number;
  fullTurns: number;
}

const waiting = { light: new Timeouts(), medium: new Timeouts(), heavy: new Timeouts() };
let waitingCount = 0;
let scheduledWakes = 0;
let turn = 0;
let turnStartedAt: number | undefined;
/** What light slices have used of this turn. */
let lightMs = 0;
/** The latest time in which medium and heavy slices were woken. */
const round = { turn: -Infinity, endsAt: -Infinity, isHeavyFirst: false };
const woken = { turn: -Infinity, at: -Infinity };
let acceptTurn = -Infinity;
/** Whoever began the last step pays for the time until the next check, or until the promise callbacks of that step have run. */
let running: Use | undefined;
let checkedAt = 0;
let isEndAwaited = false;
let lightRanAt = -Infinity;
let pause: NodeJS.Timeout | undefined;

function chargeRunning(): void {
  const now = performance.now();
  if (running !== undefined) {
    running.turnMs += now - checkedAt;
    if (running.usualMs < LIGHT_MS) lightMs += now - checkedAt;
  }
  if (
    turnStartedAt !== undefined &&
    now - checkedAt > LONG_STEP_MS &&
    checkedAt - lightRanAt < LIGHT_RECENT_MS
  )
    pauseOthers(now - checkedAt);
  running = undefined;
  checkedAt = now;
}

function beginStep(use: Use): void {
  running = use;
  if (isEndAwaited) return;
  isEndAwaited = true;
  void RESOLVED.then(afterPromiseCallbacks);
}

/** A tick that is queued by a promise callback runs when no such callback is left. */
function afterPromiseCallbacks(): void {
  nextTick(endStep);
}

/** Without this, a light slice would pay for whatever the event loop does next, such as another client's commit. */
function endStep(): void {
  isEndAwaited = false;
  chargeRunning();
}

function pauseOthers(stepMs: number): void {
  clearTimeout(pause);
  pause = setTimeout(
    () => {
      pause = undefined;
      scheduleWakes();
    },
    Math.min(stepMs, PAUSE_MS_MAX),
  );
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
  if (turn === round.turn) round.endsAt = checkedAt;
  turn++;
  turnStartedAt = undefined;
  lightMs = 0;
  wakeFirst();
}

function countWakeable(): number {
  return pause === undefined ? waitingCount : waiting.light.deadlines.size;
}

/** Light slices and the others have separate budgets, and medium and heavy ones go first in turn, so no kind can starve another. */
function wakeFirst(): void {
  if (countWakeable() === 0) return;
  const { light, medium, heavy } = waiting;
  checkTime();
  if (turn - acceptTurn <= 1 && turn !== woken.turn && checkedAt - woken.at < TURN_MS) return;
  if (light.deadlines.size > 0 && lightMs < SLICE_MS) wake(light);
  else if (light.deadlines.size < waitingCount && hasTimeForOthers()) {
    const [first, second] = round.isHeavyFirst ? [heavy, medium] : [medium, heavy];
    wake(first.deadlines.size > 0 ? first : second);
  }
}

function wake(queue: Timeouts): void {
  woken.turn = turn;
  woken.at = checkedAt;
  waitingCount--;
  queue.runFirst();
}

/** A round lasts as long as the gap before it, within bounds. So it is short beside a few light slices, and gets its half beside many. */
function hasTimeForOthers(): boolean {
  if (pause !== undefined) return false;
  if (turn === round.turn) return checkedAt < round.endsAt;
  const gapMs = checkedAt - round.endsAt;
  if (turn <= round.turn + REST_TURNS && gapMs < SLICE_MS) return false;
  round.turn = turn;
  round.endsAt = checkedAt + Math.min(Math.max(gapMs, SHORT_SLICE_MS), TURN_MS);
  round.isHeavyFirst = !round.isHeavyFirst;
  return true;
}

/** Each has an immediate of its own, because the work that it resumes runs in the promise callbacks after it. */
function scheduleWakes(): void {
  for (; scheduledWakes < Math.min(countWakeable(), WAKES_PER_TURN_MAX); scheduledWakes++)
    setImmediate(() => {
      scheduledWakes--;
      wakeFirst();
      scheduleWakes();
    });
}

function usualMsOf({ usualMs, turnMs }: Use): number {
  return turnMs === 0 ? usualMs : usualMs + (Math.min(turnMs, TURN_MS) - usualMs) * LATEST_WEIGHT;
}

function renew(use: Use): void {
  if (use.turnMs > 0) use.fullTurns = use.turnMs >= SHORT_SLICE_MS ? use.fullTurns + 1 : 0;
  use.usualMs = usualMsOf(use);
  use.turn = turn;
  use.turnMs = 0;
}

function hasTime({ usualMs, turnMs }: Use, elapsedMs: number): boolean {
  if (turnMs >= (waitingCount > 0 ? SHORT_SLICE_MS : SLICE_MS)) return false;
  if (usualMs < LIGHT_MS)
    return lightMs < (turnMs === 0 && waiting.light.deadlines.size > 0 ? SLICE_MS : TURN_MS);
  if (pause !== undefined) return false;
  if (waitingCount === 0) return elapsedMs < TURN_MS;
  return turnMs > 0 || elapsedMs - lightMs < SHORT_SLICE_MS;
}

/** Node.js accepts one connection for each port and turn, so the turns are kept short while more may be waiting. */
export function noteNewConnection(): void {
  acceptTurn = turn;
}

/** Whether at least `count` slices are paused until a later turn. */
export function hasWaitingSlices(count = 1): boolean {
  return waitingCount >= count;
}

/** Whether only light slices may run now, because a long step has just kept them waiting. */
export function isAfterLongStep(): boolean {
  return pause !== undefined;
}

/** Work that may be paused at each `yield`. */
export type Steps<T = void> = Generator<void, T>;

/** One connection's or one job's share of each turn. Before each step: `if (slice.isSpent()) await slice.next()`. */
export class Slice {
  readonly #use: Use = { turn: -1, turnMs: 0, usualMs: LIGHT_MS, fullTurns: 0 };
  #waiters: (() => void)[] | undefined;

  /** Whether the next step has to wait. If not, the time from now on is charged to this slice. */
  isSpent(): boolean {
    const elapsedMs = checkTime();
    const use = this.#use;
    if (use.turn !== turn) renew(use);
    if (!hasTime(use, elapsedMs)) return true;
    beginStep(use);
    if (use.usualMs < LIGHT_MS) lightRanAt = checkedAt;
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
    const usualMs = usualMsOf(use);
    const resume = (): void => {
      const waiters = this.#waiters ?? [];
      waiters.shift()?.();
      if (waiters.length > 0) this.#queue();
      else this.#waiters = undefined;
      renew(use);
      beginStep(use);
    };
    const rank = checkedAt + Math.min(Math.max(usualMs, use.turnMs), 2 * TURN_MS) * HANDICAP * waitingCount;
    waitingCount++;
    if (usualMs < LIGHT_MS && use.turnMs < SHORT_SLICE_MS) waiting.light.set(rank, resume);
    else if (use.fullTurns >= HEAVY_TURNS) waiting.heavy.set(checkedAt, resume);
    else waiting.medium.set(rank, resume);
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

/** Like `map`, with one step for each item. */
export function* mapInSteps<Item, Result>(
  items: Iterable<Item>,
  resultOf: (item: Item) => Result,
): Steps<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    results.push(resultOf(item));
    yield;
  }
  return results;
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
