// How leases in a window end.
import type {
  GiveUpCause,
  WindowEvent,
  WindowRefusal,
  WindowRules,
  WindowRun,
  WindowSettlement,
  WindowSettleRequest,
} from '../../window-types.js';
import { doneRun, resized, type Window } from './window.js';

/** A leased run, and what happens to it. */
export interface Ending {
  readonly run: WindowRun;
  readonly kind: Exclude<WindowEvent['kind'], 'deliver' | 'dead-letter'>;
}

/** Offsets before the window are finished, so they are passed over. Any other must be leased to the holder. */
export function checkSettlements(
  window: Window,
  { holder, node, settlements }: WindowSettleRequest,
  { mayRenew }: WindowRules,
): Ending[] | WindowRefusal {
  if (typeof settlements === 'string') {
    const kind = settlements === 'release' ? 'abandon' : settlements;
    return window.runs
      .filter(({ lease }) => lease?.holder === holder && lease.node === node)
      .map((run) => ({ run, kind }));
  }
  const endings: Ending[] = [];
  for (const settlement of settlements) {
    if (settlement.end <= window.start) continue;
    if (settlement.end > window.end) return window.runs.length === 0 ? 'not-held' : 'never-delivered';
    for (const run of window.within(settlement.first, settlement.end)) {
      if (run.lease?.holder !== holder || run.first < (endings.at(-1)?.run.end ?? 0)) return 'not-held';
      for (const ending of splitByOutcome(run, settlement)) {
        if (ending.kind === 'renew' && !mayRenew) return 'no-renewals';
        endings.push(ending);
      }
    }
  }
  return endings;
}

function* splitByOutcome(run: WindowRun, { first: base, outcomes }: WindowSettlement): Generator<Ending> {
  const isUniform = outcomes.length === 1;
  for (let { first } = run; first < run.end;) {
    const kind = outcomes[isUniform ? 0 : first - base] as Ending['kind'];
    let end = isUniform ? run.end : first + 1;
    while (end < run.end && outcomes[end - base] === kind) end++;
    yield { run: resized(run, first, end), kind };
    first = end;
  }
}

export function giveUpCauseOf(
  { run, kind }: Ending,
  { deliveryLimit }: WindowRules,
): GiveUpCause | undefined {
  if (kind === 'reject') return 'rejected';
  const isCounted = kind === 'release' || kind === 'abandon' || kind === 'expire';
  return isCounted && run.deliveries >= deliveryLimit ? 'delivery-limit' : undefined;
}

export function interrupted(run: WindowRun): WindowRun {
  return { ...run, state: 'ready', deliveries: run.deliveries - 1, lease: undefined };
}

export function runAfter(ending: Ending, rules: WindowRules, now: number): WindowRun {
  const { run, kind } = ending;
  if (kind === 'interrupt') return interrupted(run);
  if (kind === 'renew' && run.lease !== undefined) {
    const { holder, node } = run.lease;
    return { ...run, lease: { holder, node, durationMs: rules.leaseMs, endsAt: now + rules.leaseMs } };
  }
  const cause = giveUpCauseOf(ending, rules);
  if (kind === 'accept' || kind === 'skip' || (cause !== undefined && !rules.hasDeadLetters))
    return doneRun(run);
  const { first, end, deliveries, cohort } = run;
  return { first, end, state: cause ?? 'ready', deliveries, cohort, lease: undefined };
}
