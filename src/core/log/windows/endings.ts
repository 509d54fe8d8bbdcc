// How leases in a window end.
import type {
  GiveUpCause,
  WindowEvent,
  WindowOutcome,
  WindowRefusal,
  WindowRelease,
  WindowRules,
  WindowRun,
  WindowSettlement,
  WindowSettleRequest,
} from '../../window-types.ts';
import { doneRun, resized, type Window } from './window.ts';
import { counts, type LeaseEnd } from '../../lease-ends.ts';

/** A leased run, and what happens to it. */
export interface Ending {
  readonly run: WindowRun;
  readonly kind: 'accept' | 'skip' | 'reject' | 'renew' | 'arrived' | LeaseEnd;
}

const KIND_OF_OUTCOME: Readonly<Record<WindowOutcome, Ending['kind']>> = {
  accept: 'accept',
  skip: 'skip',
  reject: 'reject',
  renew: 'renew',
  release: { cause: 'returned', counting: 'every-return' },
  interrupt: { cause: 'interrupted' },
};

/**
 * Checks a holder's settlements, and returns their endings or a refusal. Offsets before the window are already finished, and
 * are skipped. Every other offset must be leased to the holder.
 */
export function checkSettlements(
  window: Window,
  { holder, node, settlements }: WindowSettleRequest,
  { mayRenew }: WindowRules,
): Ending[] | WindowRefusal {
  if ('fetches' in settlements) {
    const held = window.runs.filter(({ lease }) => lease?.holder === holder && lease.node === node);
    return held.flatMap((run) => releaseOf(run, settlements));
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

function releaseOf(run: WindowRun, { fetches, rest }: WindowRelease): Ending | [] {
  const { fetch = 0, isUnconfirmed } = run.lease ?? {};
  const kind =
    fetches.find((one) => one.fetch === fetch)?.end ?? (fetch <= (rest?.upTo ?? -1) ? rest?.end : undefined);
  return kind === undefined || (kind === 'arrived' && isUnconfirmed !== true) ? [] : { run, kind };
}

function* splitByOutcome(run: WindowRun, { first: base, outcomes }: WindowSettlement): Generator<Ending> {
  const isUniform = outcomes.length === 1;
  for (let { first } = run; first < run.end;) {
    const outcome = outcomes[isUniform ? 0 : first - base] as WindowOutcome;
    let end = isUniform ? run.end : first + 1;
    while (end < run.end && outcomes[end - base] === outcome) end++;
    yield { run: resized(run, first, end), kind: KIND_OF_OUTCOME[outcome] };
    first = end;
  }
}

function isCounted(run: WindowRun, end: LeaseEnd, { deliveryLimit }: WindowRules): boolean {
  return counts(end, run.deliveries >= deliveryLimit);
}

export function giveUpCauseOf({ run, kind }: Ending, rules: WindowRules): GiveUpCause | undefined {
  if (typeof kind === 'string') return kind === 'reject' ? 'rejected' : undefined;
  return run.deliveries >= rules.deliveryLimit && isCounted(run, kind, rules) ? 'delivery-limit' : undefined;
}

/** Undefined for an ending that traces do not show. */
export function eventKindOf({ run, kind }: Ending, rules: WindowRules): WindowEvent['kind'] | undefined {
  if (typeof kind === 'string') return kind === 'arrived' ? undefined : kind;
  if (!isCounted(run, kind, rules)) return 'interrupt';
  if (kind.cause === 'unconfirmed') return 'unconfirmed';
  return kind.cause === 'expired' ? 'expire' : kind.cause === 'disconnected' ? 'abandon' : 'release';
}

/** The run after a lease that did not count. */
export function uncounted(run: WindowRun): WindowRun {
  return { ...run, state: 'ready', deliveries: run.deliveries - 1, lease: undefined };
}

export function runAfter(ending: Ending, rules: WindowRules, now: number): WindowRun {
  const { run, kind } = ending;
  if (typeof kind !== 'string' && !isCounted(run, kind, rules)) return uncounted(run);
  if (kind === 'arrived' && run.lease !== undefined)
    return { ...run, lease: { ...run.lease, isUnconfirmed: undefined } };
  if (kind === 'renew' && run.lease !== undefined) {
    const { holder, node, fetch } = run.lease;
    return { ...run, lease: { holder, node, fetch, durationMs: rules.leaseMs, endsAt: now + rules.leaseMs } };
  }
  const cause = giveUpCauseOf(ending, rules);
  if (kind === 'accept' || kind === 'skip' || (cause !== undefined && !rules.hasDeadLetters))
    return doneRun(run);
  const { first, end, deliveries, cohort } = run;
  return { first, end, state: cause ?? 'ready', deliveries, cohort, lease: undefined };
}
