import { firstIndexWhere } from '../../../base/binary-search.ts';
import type { OffsetRange, WindowRun } from '../../window-types.ts';

/** A change of a window as the journal stores it. With `origin` it is a whole window, as in a checkpoint. */
export interface WindowChange {
  readonly origin?: number;
  readonly start: number;
  readonly at: number;
  /** In order, and without overlaps. */
  readonly runs: readonly WindowRun[];
}

/** The states of the offsets `[start, end)`. Earlier ones are finished, and later ones have never been delivered. */
export class Window {
  readonly origin: number;
  start: number;
  changedAt = 0;
  /** In order and without holes. The first is never done. */
  runs: readonly WindowRun[] = [];

  constructor(origin: number) {
    this.origin = origin;
    this.start = origin;
  }

  get end(): number {
    return this.runs.at(-1)?.end ?? this.start;
  }

  /** The first offset that could be delivered. */
  get next(): number {
    return this.runs.find(({ state }) => state === 'ready')?.first ?? this.end;
  }

  /** The runs, cut to a range. */
  within(first: number, end: number): WindowRun[] {
    return cutRuns(this.runs, first, end);
  }

  /** Overwrites offsets, and moves the start over those that are finished. */
  apply({ start, at, runs }: WindowChange): void {
    this.changedAt = at;
    this.start = Math.max(this.start, start);
    const merged = overlay(this.runs, runs, this.start);
    if (merged[0]?.state === 'done') this.start = (merged.shift() as WindowRun).end;
    this.runs = merged;
  }

  save(): WindowChange {
    return { origin: this.origin, start: this.start, at: this.changedAt, runs: this.runs };
  }

  /** Whether `save` would return the same again. */
  isAsSaved({ origin, start, at, runs }: WindowChange): boolean {
    return origin === this.origin && start === this.start && at === this.changedAt && runs === this.runs;
  }
}

export function doneRun({ first, end }: OffsetRange): WindowRun {
  return { first, end, state: 'done', deliveries: 0 };
}

/** The same state for other offsets. */
export function resized(
  { state, deliveries, cohort, lease }: WindowRun,
  first: number,
  end: number,
): WindowRun {
  return { first, end, state, deliveries, cohort, lease };
}

export function countOffsets(ranges: readonly OffsetRange[]): number {
  return ranges.reduce((sum, { first, end }) => sum + end - first, 0);
}

export function awaitsDeadLetter({ state }: WindowRun): boolean {
  return state === 'rejected' || state === 'delivery-limit';
}

export function cutRuns(runs: readonly WindowRun[], first: number, end: number): WindowRun[] {
  const found: WindowRun[] = [];
  for (let i = firstIndexWhere(runs, (run) => run.end > first); first < end; i++) {
    const run = runs[i];
    if (run === undefined || run.first >= end) break;
    const isWhole = run.first >= first && run.end <= end;
    found.push(isWhole ? run : resized(run, Math.max(run.first, first), Math.min(run.end, end)));
  }
  return found;
}

/** The runs of `top`, and those of `base` where it has none, from an offset on. Equal neighbours are joined. */
export function overlay(base: readonly WindowRun[], top: readonly WindowRun[], from = 0): WindowRun[] {
  const merged: WindowRun[] = [];
  const add = (run: WindowRun): void => {
    const last = merged.at(-1);
    if (last !== undefined && continues(last, run))
      merged[merged.length - 1] = resized(last, last.first, run.end);
    else merged.push(run);
  };
  let offset = from;
  for (const run of cutRuns(top, from, Infinity)) {
    if (offset < run.first) cutRuns(base, offset, run.first).forEach(add);
    add(run);
    offset = run.end;
  }
  cutRuns(base, offset, Infinity).forEach(add);
  return merged;
}

function continues(a: WindowRun, b: WindowRun): boolean {
  return (
    a.end === b.first &&
    a.state === b.state &&
    a.deliveries === b.deliveries &&
    a.cohort?.first === b.cohort?.first &&
    a.lease === b.lease
  );
}
