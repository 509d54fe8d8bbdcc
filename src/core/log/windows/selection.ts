// Chooses the records of one lease.
import { firstIndexWhere } from '../../../base/binary-search.ts';
import type { BatchPage, StoredBatch } from '../../batch-types.ts';
import type { WindowLease, WindowLeaseRequest, WindowRules, WindowRun } from '../../window-types.ts';
import { isCommitted } from '../batches/committed-records.ts';
import { countOffsets, cutRuns, doneRun, overlay, type Window } from './window.ts';

/** How many offsets beyond its limits a lease may take to finish a batch. This bounds a window whatever its producers do. */
const OVERRUN_MAX = 5_000;

export interface Demand extends Pick<WindowLeaseRequest, 'maxRecords' | 'isExact' | 'cohortSize'> {
  readonly rules: WindowRules;
}

/** The offset up to which the log must be read. */
export function reachOf(window: Window, demand: Demand): number {
  const { again, fresh } = chooseReady(window, window.runs, demand);
  return fresh > 0 ? window.end + fresh : (again.at(-1)?.end ?? window.end);
}

/** The changes that lease records of a page which was read at `from`. Removed and aborted records are finished on the way. */
export function select(
  window: Window,
  { from, page }: { readonly from: number; readonly page: BatchPage },
  demand: Demand,
  lease: WindowLease,
): WindowRun[] {
  const { batches, aborted, next } = page;
  const first = Math.max(batches[0]?.offset ?? next, from);
  const removed = window.within(from, first).filter(({ state }) => state === 'ready');
  const { again, fresh } = chooseReady(window, window.within(first, next), demand);
  const entering = newCohorts(batches, Math.max(first, window.end), { ...demand, maxRecords: fresh });
  const taken = cutRuns(entering, 0, demand.isExact ? (entering[0]?.first ?? 0) + fresh : Infinity);
  const leased = [...again, ...taken].map((run): WindowRun => ({
    ...run,
    state: 'leased',
    deliveries: run.deliveries + 1,
    lease,
  }));
  const hidden = batches
    .filter((batch) => batch.kind === 'transactional' && !isCommitted(batch, aborted))
    .flatMap(({ offset, count }) => cutRuns(leased, offset, offset + count));
  const gap = first > window.end ? [{ first: window.end, end: first }] : [];
  return overlay(overlay(entering, leased), [...removed, ...gap, ...hidden].map(doneRun));
}

/** The ready runs to deliver, and how many new offsets may follow them. */
function chooseReady(
  window: Window,
  runs: readonly WindowRun[],
  { maxRecords, isExact, rules }: Demand,
): { readonly again: WindowRun[]; readonly fresh: number } {
  const room = rules.sizeMax - (window.end - window.start);
  const again: WindowRun[] = [];
  let left = room > 0 ? Math.min(maxRecords, room) : maxRecords;
  for (const cohort of readyCohorts(runs)) {
    const isSuspect = cohort.some(({ deliveries }) => deliveries >= suspectFrom(rules));
    if (left <= 0 || (isSuspect && again.length > 0)) return { again, fresh: 0 };
    const taken = takeFromCohort(cohort, isExact ? left : Infinity, rules);
    for (const run of taken) again.push(run);
    left = isSuspect ? 0 : left - countOffsets(taken);
  }
  return { again, fresh: room > 0 ? Math.max(left, 0) : 0 };
}

function readyCohorts(runs: readonly WindowRun[]): WindowRun[][] {
  const cohorts: WindowRun[][] = [];
  for (const run of runs) {
    if (run.state !== 'ready') continue;
    const last = cohorts.at(-1);
    if (last !== undefined && last[0]?.cohort?.first === run.cohort?.first) last.push(run);
    else cohorts.push([run]);
  }
  return cohorts;
}

/** The number of deliveries from which a record is suspected of making its consumers fail. */
function suspectFrom({ deliveryLimit }: WindowRules): number {
  return Math.max(2, Math.ceil(deliveryLimit / 2));
}

/**
 * Takes records of one cohort for a lease. Each redelivery of suspect records takes half as many, and the last takes a
 * single record, so that one bad record does not use up its neighbours' deliveries.
 */
function takeFromCohort(runs: readonly WindowRun[], wanted: number, rules: WindowRules): WindowRun[] {
  const taken: WindowRun[] = [];
  let max = wanted;
  let count = 0;
  let isHalved = false;
  for (const run of runs) {
    const { first, end, deliveries, cohort = run } = run;
    const halvings = deliveries - suspectFrom(rules) + 1;
    if (halvings > 0 && !isHalved) {
      const part = Math.max(1, Math.floor((cohort.end - cohort.first) / 2 ** halvings));
      if (part > count) max = Math.min(max, part);
      isHalved = true;
    }
    if (halvings > 0 && deliveries === rules.deliveryLimit - 1) max = 1;
    if (count >= max) break;
    const length = Math.min(end - first, max - count);
    taken.push({ ...run, end: first + length });
    count += length;
  }
  return taken;
}

/** Ready runs for the offsets that enter the window at `first`. */
function newCohorts(
  batches: readonly StoredBatch[],
  first: number,
  { maxRecords, isExact, cohortSize }: Demand,
): WindowRun[] {
  const wanted = first + maxRecords;
  const last =
    batches[firstIndexWhere(batches, ({ offset, count }) => offset + count >= wanted)] ?? batches.at(-1);
  if (last === undefined || maxRecords === 0) return [];
  const end = last.offset >= wanted ? wanted : Math.min(last.offset + last.count, wanted + OVERRUN_MAX);
  if (end <= first) return [];
  const starts = [first];
  for (const { offset } of isExact ? [] : batches)
    if (offset < end && offset - (starts.at(-1) as number) >= Math.max(cohortSize, 1)) starts.push(offset);
  return starts.map((start, i) => {
    const cohort = { first: start, end: starts[i + 1] ?? end };
    return { first: start, end: cohort.end, state: 'ready', deliveries: 0, cohort };
  });
}
