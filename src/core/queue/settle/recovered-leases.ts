import type { CoreContext } from '../../core-context.js';
import { UNCONTESTED } from '../../ports/leadership.js';
import type { LeaseToken } from '../../queue-types.js';
import type { InheritedLeases, ReclaimedLock } from '../../reclaim-types.js';
import type { Effects } from '../state/effects.js';
import type { GroupedQueue } from '../state/grouped-queue.js';
import { State } from '../state/message-table.js';
import { slotsOf } from '../state/slot-list.js';
import type { Returns } from './returns.js';

interface Parts {
  readonly effects: Effects;
  readonly returns: Returns;
  readonly locks: { restore(lock: ReclaimedLock): void };
}

/** The leases without a deadline that were in flight when the store was opened. */
export class RecoveredLeases implements InheritedLeases {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  /** The sequences that nobody has reclaimed yet. Undefined once they are requeued. */
  #unclaimed: Map<GroupedQueue, Set<number>> | undefined;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Call once, after recovery. */
  collect(): void {
    const { byId, table } = this.#core.queues;
    this.#unclaimed = new Map();
    for (const { isGroup, groupedQueue } of byId.values())
      if (!isGroup && groupedQueue.inFlight.size > 0)
        this.#unclaimed.set(groupedQueue, new Set(groupedQueue.inFlight.keys()));
    if (this.#core.leadership === UNCONTESTED) return;
    // The journal does not say why a delivery was uncounted, so an earlier change of leader may have been the reason.
    for (const extras of table.extras.values())
      if (extras.uncounted > 0 && extras.reRoutedFrom === '') extras.wasInterrupted = true;
  }

  reclaim(tokens: readonly LeaseToken[], locks: readonly ReclaimedLock[]): void {
    if (this.#unclaimed === undefined) return;
    const { byName, table } = this.#core.queues;
    const unrecorded = new Map<GroupedQueue, Map<number, number>>();
    for (const { channel, sequence, attempt } of tokens) {
      const groupedQueue = byName.get(channel)?.groupedQueue;
      if (groupedQueue === undefined) continue;
      const slot = groupedQueue.inFlight.get(sequence);
      if (slot !== undefined && table.count(slot) > attempt) continue;
      this.#unclaimed.get(groupedQueue)?.delete(sequence);
      const attempts = unrecorded.get(groupedQueue) ?? new Map<number, number>();
      unrecorded.set(groupedQueue, attempts.set(sequence, Math.max(attempt, attempts.get(sequence) ?? 0)));
    }
    for (const [groupedQueue, attempts] of unrecorded)
      for (const slot of this.#find(groupedQueue, attempts))
        this.#deliverUpTo(groupedQueue, slot, attempts.get(table.sequence(slot)) ?? 0);
    for (const lock of locks) this.#parts.locks.restore(lock);
  }

  leaseAgain(acknowledged: readonly LeaseToken[]): readonly LeaseToken[] {
    if (this.#unclaimed === undefined) return [];
    const { byName, table } = this.#core.queues;
    const returned = new Map<GroupedQueue, Map<number, LeaseToken>>();
    for (const token of acknowledged) {
      const groupedQueue = byName.get(token.channel)?.groupedQueue;
      if (groupedQueue === undefined || groupedQueue.inFlight.has(token.sequence)) continue;
      const tokens = returned.get(groupedQueue) ?? new Map<number, LeaseToken>();
      returned.set(groupedQueue, tokens.set(token.sequence, token));
    }
    return [...returned].flatMap(([groupedQueue, tokens]) =>
      this.#find(groupedQueue, tokens).flatMap((slot) => {
        const token = tokens.get(table.sequence(slot));
        if (token?.attempt !== table.count(slot)) return [];
        this.#deliverUpTo(groupedQueue, slot, token.attempt + 1);
        return { ...token, attempt: token.attempt + 1 };
      }),
    );
  }

  requeueRest(): void {
    const store = this.#core.queues;
    const unclaimed = this.#unclaimed ?? [];
    this.#unclaimed = undefined;
    for (const [groupedQueue, sequences] of unclaimed) {
      const slots: number[] = [];
      for (const sequence of sequences) {
        const slot = groupedQueue.inFlight.get(sequence);
        if (slot === undefined || store.deadlines.of(slot) !== undefined) continue;
        const { lock } = store.queueOf(slot);
        if (lock === undefined) slots.push(slot);
        else lock.leases.set(sequence, slot);
      }
      if (slots.length > 0)
        this.#parts.returns.returnEndless(groupedQueue, slots, this.#core.leadership !== UNCONTESTED);
    }
  }

  /** The slots of the messages with these sequences. Each list is sorted, and what was dispatched last is at its front. */
  #find(groupedQueue: GroupedQueue, wanted: ReadonlyMap<number, unknown>): readonly number[] {
    const { table } = this.#core.queues;
    const found: number[] = [];
    let last = 0;
    for (const sequence of wanted.keys()) {
      const slot = groupedQueue.inFlight.get(sequence);
      if (slot === undefined) last = Math.max(last, sequence);
      else found.push(slot);
    }
    if (last === 0) return found;
    for (const member of groupedQueue.members)
      for (const list of member.lists)
        for (let slot = list.head; slot >= 0 && table.sequence(slot) <= last; slot = table.next(slot))
          if (wanted.has(table.sequence(slot))) found.push(slot);
    for (const slot of slotsOf(table, groupedQueue.delayed))
      if (wanted.has(table.sequence(slot))) found.push(slot);
    return found;
  }

  /** Records the deliveries that the former leader made and did not store. How the earlier ones ended is unknown, so they do not count. */
  #deliverUpTo(groupedQueue: GroupedQueue, slot: number, attempt: number): void {
    const { queues: store, clock } = this.#core;
    const { effects, returns } = this.#parts;
    const queue = store.queueOf(slot);
    while (store.table.count(slot) < attempt) {
      if (store.table.state(slot) === State.inFlight)
        returns.place(groupedQueue, [slot], { newSequence: 0, delayedTo: 0, uncounted: true });
      store.pick(queue, slot);
      store.lease(queue, slot, clock.now(), 0);
      effects.deliver(groupedQueue, clock.now(), 0, [store.table.sequence(slot)]);
    }
  }
}
