import { PARKED } from '../../commit-types.ts';
import type { CoreContext } from '../../core-context.ts';
import type { BrokerError } from '../../errors.ts';
import type { Requeue } from '../../records/records.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { Admission } from '../enqueue/admission.ts';
import type { Effects } from '../state/effects.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { MessageTable } from '../state/message-table.ts';
import { isPastRetention, isPastTtl } from '../state/ages.ts';
import { REQUEUED_LEVEL } from '../state/priority-levels.ts';
import type { LapsedLeases } from './lapsed-leases.ts';
import { recallBatches } from '../dispatch/ordered-batches.ts';
import { counts, marksRedelivery, requeue, type LeaseEnd, type Nack } from '../../lease-ends.ts';
import type { BackoffSettings } from '../../queue-types.ts';
import { reportLeasesEnded } from '../reports/deliveries.ts';
import { isReporting } from '../reports/reporting.ts';
import { UNCONTESTED } from '../../ports/leadership.ts';

/** Pause before the write of new sequences is awaited again after a failure. */
const WRITE_RETRY_MS = 50;

/** Where and when requeued messages become ready; see `Requeue`. */
type Place = Omit<Requeue, 'queue' | 'sequences'>;

/** Where leased messages go back, and why the lease of each has ended. */
interface Return extends Pick<Nack, 'to' | 'delayMs'> {
  readonly endOf: (slot: number) => LeaseEnd;
}

/** The members whose first messages may have to leave after a requeue, because they have expired or reached their delivery limit. */
interface FrontsToCheck {
  expired?: Set<Queue>;
  overLimit?: Set<Queue>;
}

/** Requeues messages that were released or whose lease expired. */
export class Returns {
  readonly #core: CoreContext;
  readonly #effects: Effects;
  readonly #deadLetters: DeadLetters;
  readonly #limits: QueueLimits;
  readonly #lapsed: LapsedLeases;
  readonly #admission: Admission;

  constructor(
    core: CoreContext,
    parts: {
      effects: Effects;
      deadLetters: DeadLetters;
      limits: QueueLimits;
      lapsed: LapsedLeases;
      admission: Admission;
    },
  ) {
    this.#core = core;
    this.#effects = parts.effects;
    this.#deadLetters = parts.deadLetters;
    this.#limits = parts.limits;
    this.#lapsed = parts.lapsed;
    this.#admission = parts.admission;
  }

  /** Requeues leased messages. Those that expired or reached their delivery limit are dead-lettered. */
  requeue(
    groupedQueue: GroupedQueue,
    leases: readonly number[],
    nack: Nack,
    later: Promise<void>[] = [],
  ): void {
    const how = { to: nack.to, delayMs: nack.delayMs, endOf: () => nack };
    if (nack.cause === 'unsent')
      groupedQueue.keepingTurns(() => this.#requeue(groupedQueue, leases, how, later));
    else this.#requeue(groupedQueue, leases, how, later);
  }

  /** Like `requeue`, for leases that have reached their deadline. */
  expire(groupedQueue: GroupedQueue, leases: readonly number[], endOf: Return['endOf']): void {
    this.#requeue(groupedQueue, leases, { to: groupedQueue.settings.expiredLeaseTo, endOf }, []);
  }

  #requeue(groupedQueue: GroupedQueue, leases: readonly number[], how: Return, later: Promise<void>[]): void {
    const fronts: FrontsToCheck = {};
    this.#limits.requeueAndTrim(groupedQueue, () =>
      this.#returnAll(groupedQueue, leases, { how, later, fronts }),
    );
    for (const queue of fronts.expired ?? []) this.#limits.expireFront(queue, later);
    for (const queue of fronts.overLimit ?? [])
      if (queue.eligible && !groupedQueue.isRewinding) this.#deadLetterFront(queue, later);
  }

  /** Returns the slots that are back in the queue. */
  #returnAll(
    groupedQueue: GroupedQueue,
    leases: readonly number[],
    { how, later, fronts }: { how: Return; later: Promise<void>[]; fronts: FrontsToCheck },
  ): readonly number[] {
    const store = this.#core.queues;
    const now = this.#core.clock.now();
    const slots = groupedQueue.members.size > 1 ? this.#recallFollowing(groupedQueue, leases, now) : leases;
    const counted: number[] = [];
    const uncounted: number[] = [];
    const { settings } = groupedQueue;
    // Sorted by sequence, so that dead letters reach their target in queue order.
    for (const slot of settings.ordering === undefined ? this.#bySequence(slots) : slots) {
      const queue = this.#core.queues.queueOf(slot);
      const end = how.endOf(slot);
      if (end.cause !== 'unsent') groupedQueue.countReturned(slot);
      if (groupedQueue.expiry !== undefined && isPastTtl(this.#core, slot, now))
        (fronts.expired ??= new Set()).add(queue);
      else if (this.#limits.expireIfDue(queue, slot, now, later)) continue;
      const isLast = this.#deadLetters.overLimit(queue, slot);
      if (isLast && counts(end, false) && this.#isLeftToNextStart(slot)) continue;
      const isCounted = counts(end, isLast);
      if (!isCounted && marksRedelivery(end)) store.table.extrasOf(slot).wasInterrupted = true;
      const back = isCounted ? counted : uncounted;
      const isParked = store.isParked(slot);
      if (this.#deadLetters.waitsForDispatch(queue) && !isParked) back.push(slot);
      else if (queue.deadLettersInOrder && !isParked) {
        (fronts.overLimit ??= new Set()).add(queue);
        back.push(slot);
      } else if (isCounted && isLast)
        note(later, this.#deadLetters.moveToDeadLetter(queue, slot, 'max-receives'));
      else if (isParked)
        this.place(groupedQueue, [slot], { newSequence: 0, delayedTo: PARKED, uncounted: !isCounted });
      else back.push(slot);
    }
    if (uncounted.length > 0) this.#returnTo(groupedQueue, uncounted, { how, now, uncounted: true });
    if (counted.length > 0) this.#returnTo(groupedQueue, counted, { how, now, uncounted: false });
    return uncounted.length === 0 ? counted : [...uncounted, ...counted];
  }

  /**
   * Whether a message on its last delivery stays in flight during a stop, so that the stop does not use up that delivery.
   * This applies to a lease without a deadline, which the next start requeues as after a crash. Requeuing it now would lose
   * the redelivered flag, which is not stored.
   */
  #isLeftToNextStart(slot: number): boolean {
    return this.#admission.stopping && this.#core.queues.deadlines.of(slot) === undefined;
  }

  #bySequence(slots: readonly number[]): readonly number[] {
    const { table } = this.#core.queues;
    return slots.length > 1 ? slots.toSorted((a, b) => table.sequence(a) - table.sequence(b)) : slots;
  }

  /**
   * Requeues the messages that follow these leases in their ordered batches. Returns the leases that the caller must still
   * requeue.
   */
  #recallFollowing(groupedQueue: GroupedQueue, slots: readonly number[], now: number): readonly number[] {
    const { returned, following } = recallBatches(this.#core.queues, groupedQueue, { slots, now });
    if (following.length > 0 && isReporting(this.#core)) {
      const report = { reason: 'an earlier message with the same ordering key is delivered again first' };
      reportLeasesEnded(this.#core, groupedQueue, following, { event: 'nacked', report });
    }
    this.putBack(groupedQueue, following, { cause: 'recalled' });
    return returned;
  }

  #deadLetterFront(queue: Queue, later: Promise<void>[]): void {
    while (
      queue.front >= 0 &&
      (queue.inFlight === 0 || queue.frontPrecedesLeases) &&
      this.#deadLetters.overLimit(queue, queue.front)
    )
      note(later, this.#deadLetters.moveToDeadLetter(queue, queue.front, 'max-receives'));
  }

  #returnTo(
    groupedQueue: GroupedQueue,
    back: readonly number[],
    { how, now, uncounted }: { how: Return; now: number; uncounted: boolean },
  ): void {
    if (groupedQueue.settings.backoff !== undefined && how.delayMs === undefined && !uncounted) {
      this.#backOff(groupedQueue, back, groupedQueue.settings.backoff, now);
      return;
    }
    const delayedTo = (how.delayMs ?? 0) > 0 ? now + (how.delayMs ?? 0) : 0;
    const place = { newSequence: 0, delayedTo, uncounted };
    const isInReturnOrder = groupedQueue.settings.ordering !== undefined && !groupedQueue.base.isOrdered;
    if (how.to === 'origin' && isInReturnOrder && !groupedQueue.isRewinding) {
      // New sequences put them in the order of their return. The second record then moves them ahead of the other messages.
      const newSequence = groupedQueue.nextSequence;
      groupedQueue.nextSequence += back.length;
      const { priorityTurns } = groupedQueue;
      this.place(groupedQueue, back, { newSequence, delayedTo: 0, uncounted: false });
      this.place(groupedQueue, back, place);
      groupedQueue.priorityTurns = priorityTurns;
      return;
    }
    // During a rewind, messages keep their sequence, because it identifies them.
    if (how.to === 'origin' || delayedTo > 0 || groupedQueue.isRewinding) {
      this.place(groupedQueue, back, place);
      return;
    }
    // Messages of ordered groups keep their position. The others go to the tail.
    const ordered = back.filter((slot) => this.#core.queues.queueOf(slot).isOrdered);
    const others =
      ordered.length === 0 ? back : back.filter((slot) => !this.#core.queues.queueOf(slot).isOrdered);
    this.place(groupedQueue, ordered, place);
    const newSequence = groupedQueue.nextSequence;
    groupedQueue.nextSequence += others.length;
    this.#lapsed.note(groupedQueue, others, newSequence);
    this.place(groupedQueue, others, { ...place, newSequence });
  }

  /** Requeues messages at their old positions, each with a delay that grows with its receive count. */
  #backOff(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    backoff: BackoffSettings,
    now: number,
  ): void {
    const byDelay = new Map<number, number[]>();
    for (const slot of slots) {
      const delayMs = backoffMs(backoff, this.#core.queues.table.receives(slot));
      byDelay.getOrInsert(delayMs, []).push(slot);
    }
    for (const [delayMs, together] of byDelay) {
      const delayedTo = delayMs > 0 ? now + delayMs : 0;
      this.place(groupedQueue, together, { newSequence: 0, delayedTo, uncounted: false });
    }
  }

  /**
   * Requeues leases without a deadline at startup. Expired messages wait for the first sweep, because dead-letter routers register
   * after the broker has opened.
   */
  returnEndless(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    cause: 'restarted' | 'interrupted',
  ): void {
    const now = this.#core.clock.now();
    const living: number[] = [];
    for (const slot of this.#bySequence(slots)) {
      if (isPastTtl(this.#core, slot, now) || isPastRetention(this.#core, groupedQueue, slot, now))
        this.#core.queues.extend(slot, now);
      else living.push(slot);
    }
    this.requeue(groupedQueue, living, requeue(cause));
    this.#core.scheduler.poke();
  }

  /** Makes leased messages ready in their places. It neither delays, expires nor dead-letters them, so the cause must not use up a limit. */
  putBack(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    end: { readonly cause: 'recalled' | 'interrupted' | 'unconfirmed' },
  ): void {
    const isCounted = (slot: number): boolean =>
      counts(end, this.#deadLetters.overLimit(this.#core.queues.queueOf(slot), slot));
    for (const slot of slots) groupedQueue.countReturned(slot);
    const counted = slots.filter(isCounted);
    const uncounted = slots.filter((slot) => !isCounted(slot));
    this.place(groupedQueue, uncounted, { newSequence: 0, delayedTo: 0, uncounted: true });
    this.place(groupedQueue, counted, { newSequence: 0, delayedTo: 0, uncounted: false });
  }

  place(groupedQueue: GroupedQueue, slots: readonly number[], place: Place): void {
    if (slots.length === 0) return;
    const sequences = slots.map((slot) => this.#core.queues.table.sequence(slot));
    this.#effects.requeue(groupedQueue, { sequences, ...place });
    placeBack(this.#core, slots, place);
    if (place.newSequence > 0 && groupedQueue.settings.durable && this.#core.leadership !== UNCONTESTED)
      this.#holdUntilWritten(slots);
  }

  #holdUntilWritten(slots: readonly number[]): void {
    const { pipeline, queues, clock } = this.#core;
    const written = new Promise<void>((commit) => {
      // Keep waiting after a failed write. The write is repeated, and until it succeeds the next leader would not know the
      // new sequences.
      const lose = ({ kind }: BrokerError): void => {
        if (kind === 'draining') commit();
        else clock.after(WRITE_RETRY_MS, wait);
      };
      const wait = (): void => pipeline.whenDurable({ position: -1, commit, lose });
      wait();
    });
    for (const slot of slots) queues.renumbering.set(slot, written);
    void written.then(() => {
      for (const slot of slots) if (queues.renumbering.get(slot) === written) queues.renumbering.delete(slot);
    });
  }
}

export function backoffMs({ minMs, maxMs }: BackoffSettings, deliveries: number): number {
  return Math.min(minMs * 2 ** Math.max(deliveries - 1, 0), maxMs);
}

/** Adds `done` to the promises to wait for, if there is one. */
export function note(later: Promise<void>[], done: Promise<void> | undefined): void {
  if (done !== undefined) later.push(done);
}

/**
 * Orders the requeue of messages that keep their sequences. The group with the oldest message comes first, so that it is
 * served first. Within a group the highest sequence comes first, so that each insertion is at the head.
 */
function insertionOrder(table: MessageTable, slots: readonly number[]): readonly number[] {
  const falling = slots.toSorted((a, b) => table.sequence(b) - table.sequence(a));
  const oldest = new Map<number, number>();
  for (const slot of falling) oldest.set(table.queue(slot), table.sequence(slot));
  if (oldest.size === 1) return falling;
  return falling.sort((a, b) => (oldest.get(table.queue(a)) ?? 0) - (oldest.get(table.queue(b)) ?? 0));
}

/** Applies a requeue record in memory, to slots in any state. Replay uses this too. */
export function placeBack(core: Pick<CoreContext, 'queues'>, slots: readonly number[], back: Place): void {
  const store = core.queues;
  const { table } = store;
  const order = back.newSequence === 0 && slots.length > 1 ? insertionOrder(table, slots) : slots;
  let next = back.newSequence;
  for (const slot of order) {
    const queue = store.byId.get(table.queue(slot));
    if (queue === undefined) continue;
    store.pick(queue, slot);
    if (back.uncounted) store.uncount(slot);
    const { settings, hasGroupKey } = queue.groupedQueue;
    // With groups, a message whose first delay ends does not go first, even under `countsDelayed`.
    const joinsGroup = hasGroupKey && next > 0 && table.priority(slot) === REQUEUED_LEVEL;
    if (settings.ordering !== undefined && (store.wasOut(slot) || joinsGroup))
      table.chunk(slot).priority[table.index(slot)] = next > 0 ? 0 : REQUEUED_LEVEL;
    if (next > 0) store.renumber(slot, next++);
    if (back.delayedTo > 0) store.putDelayed(queue, slot, back.delayedTo);
    else store.putBack(queue, slot);
  }
}
