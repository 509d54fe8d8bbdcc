import type { CoreContext } from '../../core-context.ts';
import type { PlainCause } from '../../lease-ends.ts';
import type { LeaseHolder } from '../../reclaim-types.ts';
import { NumberMap } from '../../../base/number-map.ts';
import { reportLeasesExpired } from '../reports/deliveries.ts';
import { isReporting } from '../reports/reporting.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Returns } from './returns.ts';
import type { OverdueLeases } from './overdue-leases.ts';

type Cause = ReturnType<LeaseHolder['causeOfExpiry']>;

/** Stands in for the holder of a lease whose expiry has a cause that is known already. */
class KnownCause implements LeaseHolder {
  readonly node = '';
  readonly #cause: PlainCause;

  constructor(cause: PlainCause) {
    this.#cause = cause;
  }

  causeOfExpiry(): PlainCause {
    return this.#cause;
  }
}

/** The holders of leases that began before this process or leader took over. Nobody knows whether their clients got the messages. */
export const EARLIER_HOLDERS = {
  ofSingleNode: new KnownCause('restarted'),
  ofCluster: new KnownCause('interrupted'),
} as const;

export function setHolder(groupedQueue: GroupedQueue, slot: number, holder: LeaseHolder): void {
  (groupedQueue.nodeHolders ??= new NumberMap()).set(slot, holder);
}

/**
 * Records that these leases were extended, or their lock renewed. That proves that the client has the messages and can reach
 * this leader, so a later expiry is no longer blamed on the take-over.
 */
export function noteRenewed({ nodeHolders }: GroupedQueue, slots: Iterable<number>): void {
  if (nodeHolders === undefined) return;
  for (const slot of slots) if (nodeHolders.get(slot) instanceof KnownCause) nodeHolders.delete(slot);
}

/** Why each lease ends at its deadline. A lease without a holder went to a client of this node. Each holder is asked once. */
export function causesOfExpiry({ nodeHolders }: GroupedQueue, slots: readonly number[]): Map<number, Cause> {
  const asked = new Map<LeaseHolder, Cause>();
  const causeOf = (holder: LeaseHolder | undefined): Cause => {
    if (holder === undefined) return 'expired';
    if (!asked.has(holder)) asked.set(holder, holder.causeOfExpiry());
    return asked.get(holder) as Cause;
  };
  return new Map(slots.map((slot) => [slot, causeOf(nodeHolders?.get(slot))]));
}

interface ExpiryParts {
  readonly core: CoreContext;
  readonly returns: Returns;
  readonly overdue: OverdueLeases;
}

/**
 * Ends the leases that are due, which `due` maps to their deadlines. In a cluster, a lease ends when its cause is known and the calls that
 * were made in time have been answered.
 */
export function expireLeases(
  { core, returns, overdue }: ExpiryParts,
  groupedQueue: GroupedQueue,
  due: ReadonlyMap<number, number>,
): void {
  const known = new Map<number, PlainCause>();
  const fresh: number[] = [];
  for (const slot of due.keys()) {
    const cause = overdue.take(slot);
    if (cause === undefined) fresh.push(slot);
    else if (cause !== 'waiting') known.set(slot, cause);
  }
  const answered = fresh.length === 0 ? undefined : core.arrivedCallsAnswered?.();
  const waiting = new Map<Cause, Map<number, number>>();
  for (const [slot, cause] of causesOfExpiry(groupedQueue, fresh)) {
    if (typeof cause === 'string' && answered === undefined) known.set(slot, cause);
    else waiting.set(cause, (waiting.get(cause) ?? new Map<number, number>()).set(slot, due.get(slot) ?? 0));
  }
  for (const [cause, leases] of waiting)
    overdue.keep(
      groupedQueue,
      leases,
      Promise.resolve(answered).then(() => cause),
    );
  if (known.size === 0) return;
  const ended = [...known.keys()];
  if (isReporting(core)) reportLeasesExpired(core, groupedQueue, ended);
  returns.expire(groupedQueue, ended, (slot) => ({ cause: known.get(slot) ?? 'expired' }));
}
