import type { CoreContext } from '../../core-context.js';
import type { PlainCause } from '../../lease-ends.js';
import type { LeaseHolder } from '../../reclaim-types.js';
import { NumberMap } from '../../../base/number-map.js';
import { reportLeasesExpired } from '../reports/deliveries.js';
import { isReporting } from '../reports/reporting.js';
import type { GroupedQueue } from '../state/grouped-queue.js';
import type { Returns } from './returns.js';

/** While its holder's node is asked, a lease lasts this much longer. The answer ends it, so this matters only if there is none. */
const ASK_AGAIN_MS = 5_000;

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

/** A client that extends a lease or renews a lock has the message, and can reach this leader. */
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

/** Ends the leases that have reached their deadline. One that went to another node ends when its cause is known. */
export function expireLeases(
  { core, returns }: { readonly core: CoreContext; readonly returns: Returns },
  groupedQueue: GroupedQueue,
  slots: readonly number[],
): void {
  const known = new Map<number, PlainCause>();
  const waiting = new Map<Promise<PlainCause>, number[]>();
  for (const [slot, cause] of causesOfExpiry(groupedQueue, slots)) {
    if (typeof cause === 'string') known.set(slot, cause);
    else if (waiting.get(cause)?.push(slot) === undefined) waiting.set(cause, [slot]);
  }
  for (const [cause, postponed] of waiting) expireWhenKnown(core, groupedQueue, postponed, cause);
  if (known.size === 0) return;
  const ended = [...known.keys()];
  if (isReporting(core)) reportLeasesExpired(core, groupedQueue, ended);
  returns.expire(groupedQueue, ended, (slot) => ({ cause: known.get(slot) ?? 'expired' }));
}

function expireWhenKnown(
  { clock, queues, scheduler }: CoreContext,
  groupedQueue: GroupedQueue,
  slots: readonly number[],
  answer: Promise<PlainCause>,
): void {
  const askAgainAt = clock.now() + ASK_AGAIN_MS;
  const holders = slots.map((slot) => groupedQueue.nodeHolders?.get(slot));
  for (const slot of slots) queues.deadlines.set(slot, askAgainAt);
  void answer.then((cause) => {
    const known = new KnownCause(cause);
    for (const [i, slot] of slots.entries()) {
      // The lease may have been settled or extended meanwhile.
      if (groupedQueue.nodeHolders?.get(slot) !== holders[i] || queues.deadlines.of(slot) !== askAgainAt)
        continue;
      setHolder(groupedQueue, slot, known);
      queues.deadlines.set(slot, clock.now());
    }
    scheduler.runDue();
  });
}
