import type { CoreContext } from '../../core-context.ts';
import type { ProtocolView } from '../../ports/observer.ts';
import { INSPECTED_MAX, type Inspection, type InspectRequest, type Wait } from '../../waiting-types.ts';
import { messageIn } from '../reports/reporting.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { readyInOrder } from '../state/priority-levels.ts';
import { State } from '../state/message-table.ts';
import { groupIdOf } from './groups.ts';
import { EXAMINED_MAX, QueueLeases } from './queue-leases.ts';
import { queueWaitOf } from './queue-wait.ts';

/** Most messages that one inspection decodes for their ids, which is needed only for those that tracing has not seen. */
const DECODED_MAX = 10_000;

/** Says why messages are still in a queue. It reads the live state in one tick and changes nothing. See `Broker.inspect`. */
export function inspect(core: CoreContext, queue: GroupedQueue, request: InspectRequest): Inspection {
  return new Inspector(core, queue).answer(request);
}

class Inspector {
  readonly #core: CoreContext;
  readonly #queue: GroupedQueue;
  readonly #view: ProtocolView;
  readonly #leases: QueueLeases;
  readonly #queueWaits = new Map<Queue, Wait>();
  /** For each ordered group, its first message that is in flight or waits for its redelivery. */
  #blockers: Map<Queue, number> | undefined;
  #decoded = 0;

  constructor(core: CoreContext, queue: GroupedQueue) {
    this.#core = core;
    this.#queue = queue;
    this.#view = core.events.viewOf(queue.base.name);
    this.#leases = new QueueLeases(core, queue);
  }

  answer({ ids = [], sharedIds = [], ready = [], withReceivers = false }: InspectRequest): Inspection {
    const now = this.#core.clock.now();
    const { leaseTerm, groupTerm, prefetchTerm, parkedTerm } = this.#view;
    const keyed = ready.length > 0 && this.#queue.keyed !== undefined ? this.#groupsBySequence() : undefined;
    const blocked = ready.slice(0, INSPECTED_MAX).flatMap(({ channel, sequence }) => {
      const group = keyed?.get(sequence) ?? this.#core.queues.byName.get(channel);
      const wait = group?.groupedQueue === this.#queue ? this.#blockOf(group, sequence) : undefined;
      return wait === undefined ? [] : [{ ...wait, group: group?.key ?? undefined, sequence }];
    });
    return {
      now,
      resource: this.#view.resourceOf(this.#queue.base.name),
      terms: { leaseTerm, groupTerm, prefetchTerm, parkedTerm },
      ...this.#search(new Set(ids.slice(0, INSPECTED_MAX)), new Set(sharedIds)),
      blocked,
      receivers: withReceivers ? this.#leases.receivers(now) : [],
    };
  }

  /** The groups of the ready messages, for groups that have no name of their own. */
  #groupsBySequence(): ReadonlyMap<number, Queue> {
    const { queues } = this.#core;
    const groups = new Map<number, Queue>();
    this.#visitReady((slot) => groups.set(queues.table.sequence(slot), queues.queueOf(slot)).size > 0);
    return groups;
  }

  #search(wanted: Set<string>, shared: ReadonlySet<string>): Pick<Inspection, 'waits' | 'isComplete'> {
    const waits: Inspection['waits'][number][] = [];
    let identified = 0;
    /** Returns whether the search goes on. */
    const visit = (slot: number, ahead: number): boolean => {
      const id = this.#idIn(slot);
      if (id === undefined) return true;
      identified++;
      if (shared.has(id) ? wanted.has(id) : wanted.delete(id))
        waits.push({
          ...this.#waitOf(slot, ahead),
          group: this.#core.queues.queueOf(slot).key ?? undefined,
          readyAt: this.#readyAt(slot),
          id,
          queueSlot: slot,
        });
      return wanted.size > 0 && waits.length < INSPECTED_MAX;
    };
    const { ready, inFlight, delayed } = this.#queue;
    if (wanted.size > 0 && this.#leases.slots.every((slot) => visit(slot, 0)))
      if (this.#delayed().every((slot) => visit(slot, 0))) this.#visitReady(visit);
    return { waits, isComplete: wanted.size === 0 || identified === ready + inFlight.size + delayed.count };
  }

  /** Visits the ready messages of each group in the order of their delivery. */
  #visitReady(visit: (slot: number, ahead: number) => boolean): void {
    let left = EXAMINED_MAX;
    for (const member of this.#queue.members) {
      let ahead = 0;
      for (const slot of readyInOrder(member)) if (left-- <= 0 || !visit(slot, ahead++)) return;
    }
  }

  #delayed(): readonly number[] {
    const { table } = this.#core.queues;
    const slots: number[] = [];
    for (
      let slot = this.#queue.delayed.head;
      slot >= 0 && slots.length < EXAMINED_MAX;
      slot = table.next(slot)
    )
      slots.push(slot);
    return slots;
  }

  #idIn(slot: number): string | undefined {
    const id = this.#core.queues.tracked.idAt(slot);
    if (id !== undefined || this.#decoded++ >= DECODED_MAX) return id;
    const message = messageIn(this.#core, slot);
    return message && this.#view.idOf(message);
  }

  #readyAt(slot: number): number {
    const { table } = this.#core.queues;
    if (this.#core.queues.isParked(slot)) return table.enqueuedAt(slot);
    return Math.max(table.enqueuedAt(slot), table.extras.get(slot)?.delayedTo ?? 0);
  }

  #waitOf(slot: number, ahead: number): Wait {
    const { queues } = this.#core;
    const member = queues.queueOf(slot);
    const sequence = queues.table.sequence(slot);
    const state = queues.table.state(slot);
    if (state === State.ready)
      return { ...(this.#blockOf(member, sequence) ?? this.#queueWaitOf(member)), ahead };
    if (member.batch?.waitingAcks.has(sequence) === true)
      return { code: 'ack-waits', blocker: this.#blockerOf(member) };
    return this.#ownWaitOf(slot);
  }

  /** For a message that is in flight or delayed. */
  #ownWaitOf(slot: number): Wait {
    const { queues, faults } = this.#core;
    if (queues.table.state(slot) === State.inFlight) return this.#leases.waitOf(slot);
    if (queues.isParked(slot)) return { code: 'parked' };
    const letter = queues.heldDeadLetters.of(this.#queue)?.bySlot.get(slot);
    if (letter !== undefined)
      return { code: 'dead-letter-held', since: letter.at, detail: letter.reportedWait };
    const until = queues.deadlines.of(slot);
    if (faults?.isHolding(slot) === true) return { code: 'fault', until };
    return { code: queues.wasOut(slot) ? 'back-off' : 'delayed', until };
  }

  /** Undefined unless a ready message must wait for an earlier one of its ordered group, or for the holder of its lock. */
  #blockOf(group: Queue, sequence: number): Wait | undefined {
    if (group.lock !== undefined && group.held === 0)
      return {
        code: 'group-locked',
        ...group.lock.holder,
        until: group.lock.endsAt,
        detail: groupIdOf(this.#view, group),
      };
    if (!group.isGroup || !group.isOrdered || group.inFlight + group.held === 0) return undefined;
    if (group.eligible && sequence < (group.leased?.[0] ?? Infinity)) return undefined;
    return { code: 'group-blocked', blocker: this.#blockerOf(group) };
  }

  #blockerOf(group: Queue): Wait['blocker'] {
    const slot = (this.#blockers ??= this.#findBlockers()).get(group);
    return slot === undefined ? undefined : { ...this.#ownWaitOf(slot), id: this.#idIn(slot) };
  }

  #findBlockers(): Map<Queue, number> {
    const { queues } = this.#core;
    const { table } = queues;
    const blockers = new Map<Queue, number>();
    const backingOff = this.#delayed().filter((one) => queues.wasOut(one) && !queues.isParked(one));
    for (const slot of [...this.#leases.slots, ...backingOff]) {
      const group = queues.queueOf(slot);
      const first = blockers.get(group);
      if (first === undefined || table.sequence(slot) < table.sequence(first)) blockers.set(group, slot);
    }
    return blockers;
  }

  #queueWaitOf(member: Queue): Wait {
    const wait = this.#queueWaits.getOrInsertComputed(member, () =>
      queueWaitOf(this.#core, member, this.#leases),
    );
    const needsLock = this.#view.needsGroupLock === true && member !== this.#queue.base;
    // A group that needs a lock is reported as having no consumer. The queue's pollers hold the locks of other groups, so
    // they say nothing about this group.
    if (!needsLock || !['in-line', 'not-polled', 'no-consumer'].includes(wait.code)) return wait;
    return {
      code: 'no-consumer',
      detail: groupIdOf(this.#view, member),
      count: this.#queue.locks?.held.size,
    };
  }
}
