// Up to 0.7.0, the end of a lease had flags instead of a cause. Programs that use `startPolymq` still pass those, and so do that release's nodes.
import type { Commit, CommittedSettlement } from './commit-types.ts';
import { LEASE_END_CAUSES, marksRedelivery, mayUseUpLimit, type LeaseEnd, type Nack } from './lease-ends.ts';
import type { Settlement, SettleRequest } from './queue-types.ts';
import type { WindowRelease, WindowSettleRequest } from './window-types.ts';

export interface Flags {
  readonly uncounted?: boolean | undefined;
  /** With `uncounted`: a client may have seen the message. */
  readonly wasInterrupted?: boolean | undefined;
}

type FlaggedSettlement = Settlement | (Pick<Nack, 'kind' | 'to' | 'delayMs'> & Flags);
export type FlaggedSettleRequest = Omit<SettleRequest, 'settlement'> & {
  readonly settlement: FlaggedSettlement;
};

type FlaggedCommitted =
  | CommittedSettlement
  | (Omit<CommittedSettlement, 'outcome'> &
      Flags & { readonly outcome: 'nack'; readonly delayMs?: number | undefined });
export type FlaggedCommit = Omit<Commit, 'settlements'> & {
  readonly settlements?: readonly FlaggedCommitted[] | undefined;
};

export type FlaggedWindowRequest = Omit<WindowSettleRequest, 'settlements'> & {
  readonly settlements: WindowSettleRequest['settlements'] | 'release' | 'interrupt';
  /** Between nodes, it stands beside the `settlements` that 0.7.0 reads. */
  readonly release?: WindowRelease;
};

export function flagsOf(end: LeaseEnd): Flags {
  return mayUseUpLimit(end) ? {} : { uncounted: true, wasInterrupted: marksRedelivery(end) };
}

/**
 * The end of a lease, from its cause or else from its flags. The flags also decide if a later release names a cause that
 * this release lacks.
 */
function endOf(given: Flags | LeaseEnd): LeaseEnd {
  if ('cause' in given && LEASE_END_CAUSES.includes(given.cause))
    return 'counting' in given ? { cause: given.cause, counting: given.counting } : { cause: given.cause };
  const { uncounted, wasInterrupted } = given as Flags;
  return { cause: uncounted !== true ? 'failed' : wasInterrupted === true ? 'interrupted' : 'recalled' };
}

export function withFlags(settlement: Settlement): FlaggedSettlement {
  return settlement.kind === 'nack' ? { ...settlement, ...flagsOf(settlement) } : settlement;
}

export function withCause(request: FlaggedSettleRequest): SettleRequest {
  const { settlement } = request;
  if (settlement.kind !== 'nack') return request as SettleRequest;
  const { kind, to, delayMs } = settlement;
  return {
    ...request,
    settlement: { ...endOf(settlement), kind, to, ...(delayMs !== undefined && { delayMs }) },
  };
}

export function commitWithCauses(commit: FlaggedCommit): Commit {
  const settlements = commit.settlements?.map((one): CommittedSettlement =>
    one.outcome === 'nack' ? { ...one, ...endOf(one) } : one,
  );
  return { ...commit, settlements };
}

/** 0.7.0 cannot end single leases by their fetch. It counts none of the holder's leases if some must not count, or else lets them expire. */
export function windowRequestWithFlags(request: WindowSettleRequest): FlaggedWindowRequest {
  const release = request.settlements;
  if (!('fetches' in release)) return request;
  if (release.rest === undefined) return { ...request, settlements: [], release };
  const isCounted = release.fetches.length === 0 && mayUseUpLimit(release.rest.end);
  return { ...request, settlements: isCounted ? 'release' : 'interrupt', release };
}

export function windowRequestWithCauses({ release, ...request }: FlaggedWindowRequest): WindowSettleRequest {
  const settlements = release ?? request.settlements;
  if (typeof settlements !== 'string') return { ...request, settlements };
  const end = { cause: settlements === 'release' ? 'disconnected' : 'interrupted' } as const;
  return { ...request, settlements: { fetches: [], rest: { upTo: Infinity, end } } };
}
