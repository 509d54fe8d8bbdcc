import type { CoreContext } from '../../core-context.ts';
import type { PlainCause } from '../../lease-ends.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';

/**
 * An overdue lease gets a provisional deadline this far ahead, because without a deadline it would count as endless. The
 * answer that it waits for ends it sooner.
 */
const POSTPONED_MS = 5_000;

interface Overdue {
  /** The queue, sequence and attempt distinguish the lease from a later lease in the same slot. */
  readonly groupedQueue: GroupedQueue;
  readonly sequence: number;
  readonly attempt: number;
  /** Its real deadline, in Unix ms. */
  readonly endedAt: number;
  /** Why the lease has expired. It is set once the lease may end. */
  cause?: PlainCause;
}

/**
 * The leases that are past their deadline and have not ended yet. In a cluster, a call that was made in time may still be on its way,
 * and the holder's node may have to be asked why the lease has expired. See docs/adr/0101.
 */
export class OverdueLeases {
  readonly #core: CoreContext;
  readonly #bySlot = new Map<number, Overdue>();

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** Whether this slot's lease, or the lock that the lease lasts for, has reached its deadline. */
  isDue(groupedQueue: GroupedQueue, slot: number): boolean {
    const { queues, clock } = this.#core;
    const lock = groupedQueue.locks && queues.queueOf(slot).lock;
    const endsAt = lock?.endsAt ?? this.#at(slot)?.endedAt ?? queues.deadlines.of(slot);
    return endsAt !== undefined && endsAt <= clock.now();
  }

  /** For a lease that is due. Returns the cause of its end, `waiting` if that is not known yet, or undefined if it was not overdue. */
  take(slot: number): PlainCause | 'waiting' | undefined {
    const overdue = this.#at(slot);
    if (overdue === undefined) return undefined;
    if (overdue.cause === undefined) this.#postpone(slot);
    else this.#bySlot.delete(slot);
    return overdue.cause ?? 'waiting';
  }

  /** Keeps leases in flight until `decided` resolves, and then makes them due again. `leases` maps each slot to its deadline. */
  keep(groupedQueue: GroupedQueue, leases: ReadonlyMap<number, number>, decided: Promise<PlainCause>): void {
    const { queues, scheduler } = this.#core;
    const { table } = queues;
    const kept = Array.from(leases, ([slot, endedAt]) => {
      const lease = { groupedQueue, sequence: table.sequence(slot), attempt: table.count(slot) };
      const overdue: Overdue = { ...lease, endedAt };
      this.#bySlot.set(slot, overdue);
      this.#postpone(slot);
      return { slot, overdue };
    });
    void decided.then((cause) => {
      for (const { slot, overdue } of kept) {
        // The lease may have been settled or extended meanwhile.
        if (this.#at(slot) !== overdue) continue;
        overdue.cause = cause;
        queues.deadlines.set(slot, Math.min(overdue.endedAt, this.#core.clock.now()));
      }
      scheduler.runDue();
    });
  }

  /** Call when these leases get a new deadline. */
  forget(slots: readonly number[]): void {
    if (this.#bySlot.size > 0) for (const slot of slots) this.#bySlot.delete(slot);
  }

  #postpone(slot: number): void {
    this.#core.queues.deadlines.set(slot, this.#core.clock.now() + POSTPONED_MS);
  }

  #at(slot: number): Overdue | undefined {
    const overdue = this.#bySlot.size === 0 ? undefined : this.#bySlot.get(slot);
    if (overdue === undefined) return undefined;
    const { table, byId } = this.#core.queues;
    const { base, inFlight } = overdue.groupedQueue;
    const isSame =
      byId.get(base.id) === base &&
      inFlight.get(overdue.sequence) === slot &&
      table.count(slot) === overdue.attempt;
    if (isSame) return overdue;
    this.#bySlot.delete(slot);
    return undefined;
  }
}
