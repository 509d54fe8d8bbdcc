import type { CoreContext } from '../../core-context.ts';
import { requeue } from '../../lease-ends.ts';
import { UNCONTESTED } from '../../ports/leadership.ts';
import type { LeaseToken } from '../../queue-types.ts';
import type {
  EarlyEntry,
  LeaseHolder,
  NodeLeases,
  ReclaimedLease,
  ReclaimedLock,
} from '../../reclaim-types.ts';
import { restoreEntry } from '../enqueue/early-entries.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import { slotsOf } from '../state/slot-list.ts';
import type { Returns } from './returns.ts';
import { EARLIER_HOLDERS, setHolder } from './lease-expiry.ts';
import type { OverdueLeases } from './overdue-leases.ts';

interface Parts {
  readonly effects: Effects;
  readonly returns: Returns;
  readonly overdue: OverdueLeases;
  readonly locks: { restore(lock: ReclaimedLock): void };
}

/** See `NodeLeases`. A single node only requeues what was in flight when its store was opened. */
export class HeldLeases implements NodeLeases {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  #isTakingOver = true;
  /** During the take-over: the ids of the locks whose leases the nodes name, and the named leases. */
  readonly #listed = { locks: new Set<string>(), leases: new Set<string>() };

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Call once, after recovery. */
  inherit(): void {
    for (const groupedQueue of this.#queuesWithLeases())
      for (const [, slot] of groupedQueue.inFlight) this.#noteEarlierHolder(groupedQueue, slot);
    if (this.#core.leadership === UNCONTESTED) return;
    // Mark every message with uncounted deliveries as interrupted, except dead letters. The journal does not say why a
    // delivery was uncounted, and a change of leader may have been the reason.
    for (const extras of this.#core.queues.table.extras.values())
      if (extras.uncounted > 0 && extras.reRoutedFrom === '') extras.wasInterrupted = true;
  }

  /** Marks a lease as granted before this process or leader took over, unless it has no deadline or a node has claimed it. */
  #noteEarlierHolder(groupedQueue: GroupedQueue, slot: number): void {
    if (this.#isEndless(slot) || groupedQueue.nodeHolders?.has(slot) === true) return;
    const isAlone = this.#core.leadership === UNCONTESTED;
    setHolder(groupedQueue, slot, isAlone ? EARLIER_HOLDERS.ofSingleNode : EARLIER_HOLDERS.ofCluster);
  }

  assign(holder: LeaseHolder, deliveries: readonly LeaseToken[]): void {
    for (const token of deliveries) this.#assign(holder, token, true);
  }

  restoreEntries(entries: readonly EarlyEntry[]): void {
    if (!this.#isTakingOver) return;
    const { queues: store, clock } = this.#core;
    const hasMessage = (groupedQueue: GroupedQueue, sequence: number): boolean =>
      this.#slotsOf(groupedQueue, new Map([[sequence, true]])).length > 0;
    for (const entry of entries) {
      const slot = restoreEntry(this.#core, entry, hasMessage);
      if (slot === undefined) continue;
      const queue = store.queueOf(slot);
      store.lease(queue, slot, clock.now(), 0);
      this.#parts.effects.deliver(queue.groupedQueue, clock.now(), 0, [store.table.sequence(slot)]);
    }
  }

  reclaim(
    holder: LeaseHolder,
    leases: readonly ReclaimedLease[],
    locks: readonly ReclaimedLock[],
  ): readonly LeaseToken[] {
    if (this.#isTakingOver) {
      for (const lock of locks) this.#parts.locks.restore(lock);
      this.#restore(leases);
    }
    const { byName } = this.#core.queues;
    return leases.filter(
      (lease) =>
        !this.#assign(holder, lease, this.#isTakingOver) &&
        byName.get(lease.channel)?.groupedQueue.settings.durable === true,
    );
  }

  keepUnderLocks(leases: readonly LeaseToken[], onlyThese: readonly ReclaimedLock[]): void {
    if (!this.#isTakingOver) return;
    for (const { id } of onlyThese) this.#listed.locks.add(id);
    for (const { channel, sequence, attempt } of leases) {
      const groupedQueue = this.#core.queues.byName.get(channel)?.groupedQueue;
      if (groupedQueue !== undefined) this.#listed.leases.add(keyOf(groupedQueue, sequence, attempt));
    }
  }

  find(test: (holder: LeaseHolder, isEndless: boolean) => boolean): readonly LeaseToken[] {
    const { table } = this.#core.queues;
    return this.#queuesWithLeases().flatMap(({ base, nodeHolders }) =>
      [...(nodeHolders ?? [])]
        .filter(([slot, holder]) => test(holder, this.#isEndless(slot)))
        .map(([slot]) => ({
          channel: base.name,
          sequence: table.sequence(slot),
          attempt: table.count(slot),
        })),
    );
  }

  isForeign(node: string, { channel, sequence }: LeaseToken): boolean {
    const groupedQueue = this.#core.queues.byName.get(channel)?.groupedQueue;
    const slot = groupedQueue?.inFlight.get(sequence);
    return slot !== undefined && this.#isEndless(slot) && groupedQueue?.nodeHolders?.get(slot)?.node !== node;
  }

  awaitsClaim({ channel, sequence, attempt }: LeaseToken): boolean {
    const store = this.#core.queues;
    const groupedQueue = store.byName.get(channel)?.groupedQueue;
    const slot = groupedQueue?.inFlight.get(sequence);
    // Wait if the token is unknown. The journal may lack its delivery, or an extension of its lease.
    if (groupedQueue === undefined || slot === undefined || store.table.count(slot) !== attempt) return true;
    if (this.#parts.overdue.isDue(groupedQueue, slot)) return true;
    // Wait for an unclaimed lease in an ordered group, because it may have ended with its group's lock.
    const { isGroup, isOrdered } = store.queueOf(slot);
    return isGroup && isOrdered && this.#isEndless(slot) && groupedQueue.nodeHolders?.has(slot) !== true;
  }

  requeueRest(): void {
    const store = this.#core.queues;
    this.#isTakingOver = false;
    this.#core.calls.holdsFloors = false;
    for (const groupedQueue of this.#queuesWithLeases()) {
      const slots: number[] = [];
      const unreceived: number[] = [];
      for (const [sequence, slot] of groupedQueue.inFlight) {
        store.queueOf(slot).lock?.leases.set(sequence, slot);
        // Requeue the leases that have no deadline and that no node has claimed. That includes a lease whose restored lock
        // has ended during the take-over.
        const holder = groupedQueue.nodeHolders?.get(slot) ?? EARLIER_HOLDERS.ofCluster;
        if (this.#isEndless(slot) && holder === EARLIER_HOLDERS.ofCluster) slots.push(slot);
        else if (this.#isUnreceived(groupedQueue, slot)) unreceived.push(slot);
        else this.#noteEarlierHolder(groupedQueue, slot);
      }
      const cause = this.#core.leadership === UNCONTESTED ? 'restarted' : 'interrupted';
      if (slots.length > 0) this.#parts.returns.returnEndless(groupedQueue, slots, cause);
      if (unreceived.length > 0) this.#parts.returns.requeue(groupedQueue, unreceived, requeue(cause));
    }
    this.#listed.locks.clear();
    this.#listed.leases.clear();
  }

  /** Whether the former leader has stored a delivery under a lock, but its answer has reached no node. */
  #isUnreceived(groupedQueue: GroupedQueue, slot: number): boolean {
    const store = this.#core.queues;
    const { lock } = store.queueOf(slot);
    if (lock === undefined || !this.#listed.locks.has(lock.id)) return false;
    return !this.#listed.leases.has(keyOf(groupedQueue, store.table.sequence(slot), store.table.count(slot)));
  }

  /**
   * Makes `holder` the holder of a valid lease, and returns whether the lease is its own. Unless `isFree`, the lease must
   * already belong to the same node, because after a crash two nodes can have the same token.
   */
  #assign(holder: LeaseHolder, token: ReclaimedLease, isFree: boolean): boolean {
    const { byName, table } = this.#core.queues;
    const groupedQueue = byName.get(token.channel)?.groupedQueue;
    const slot = groupedQueue?.inFlight.get(token.sequence);
    if (groupedQueue === undefined || slot === undefined || table.count(slot) !== token.attempt) return false;
    if (!isFree && groupedQueue.nodeHolders?.get(slot)?.node !== holder.node) return false;
    // Record a holder only for a lease without a deadline. A lease under a lock then has no holder, so it is requeued with
    // the unclaimed leases if its lock has ended.
    if (token.endsAt === undefined) setHolder(groupedQueue, slot, holder);
    return true;
  }

  #isEndless(slot: number): boolean {
    const store = this.#core.queues;
    return store.deadlines.of(slot) === undefined && store.queueOf(slot).lock === undefined;
  }

  #queuesWithLeases(): readonly GroupedQueue[] {
    const queues = this.#core.queues.byId.values();
    return queues.flatMap(({ isGroup, groupedQueue: one }) => (!isGroup && one.inFlight.size > 0 ? one : []));
  }

  #restore(leases: readonly ReclaimedLease[]): void {
    const { byName, table } = this.#core.queues;
    const byQueue = new Map<GroupedQueue, Map<number, ReclaimedLease>>();
    for (const lease of leases) {
      const groupedQueue = byName.get(lease.channel)?.groupedQueue;
      if (groupedQueue === undefined) continue;
      const latest = byQueue.get(groupedQueue) ?? new Map<number, ReclaimedLease>();
      if (lease.attempt > (latest.get(lease.sequence)?.attempt ?? 0))
        byQueue.set(groupedQueue, latest.set(lease.sequence, lease));
    }
    for (const [groupedQueue, latest] of byQueue)
      for (const slot of this.#slotsOf(groupedQueue, latest))
        this.#deliverUpTo(groupedQueue, slot, latest.get(table.sequence(slot)) as ReclaimedLease);
  }

  /**
   * Finds the slots of the messages with these sequences. The search of each ready list stops early, because the list is
   * sorted and the most recently dispatched messages are at its front.
   */
  #slotsOf(groupedQueue: GroupedQueue, wanted: ReadonlyMap<number, unknown>): readonly number[] {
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

  /**
   * Records the deliveries that the former leader made but did not store, up to the claimed attempt. The attempts before the
   * last do not count towards the limit, because it is unknown how they ended.
   */
  #deliverUpTo(groupedQueue: GroupedQueue, slot: number, { attempt, endsAt = 0 }: ReclaimedLease): void {
    const { queues: store, clock } = this.#core;
    const { effects, returns } = this.#parts;
    const queue = store.queueOf(slot);
    const deadline = queue.lock === undefined ? endsAt : 0;
    while (store.table.count(slot) < attempt) {
      if (store.table.state(slot) === State.inFlight)
        returns.putBack(groupedQueue, [slot], { cause: 'interrupted' });
      store.pick(queue, slot);
      store.lease(queue, slot, clock.now(), deadline);
      effects.deliver(groupedQueue, clock.now(), deadline, [store.table.sequence(slot)]);
    }
    if (store.table.state(slot) === State.inFlight) this.#noteEarlierHolder(groupedQueue, slot);
  }
}

function keyOf({ base }: GroupedQueue, sequence: number, attempt: number): string {
  return `${base.id} ${sequence} ${attempt}`;
}
