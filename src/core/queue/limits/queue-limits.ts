import { expiryCheckAt } from '../../../base/expiry.ts';
import type { CoreContext } from '../../core-context.ts';
import type { Evictions } from '../dead-letter/dead-letters.ts';
import { isPastRetention, isPastTtl } from '../state/ages.ts';
import { countedDelayed, dropsHead, exceeds } from '../state/bounds.ts';
import { dropsNewAtOnce, waitsForFront } from '../state/front-expiry.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { LimitState, PauseStatus } from '../state/limit-state.ts';
import { State } from '../state/message-table.ts';
import { DISPATCH_LAG_MS_MAX, PAUSES, type Pause, type Stop } from '../state/pauses.ts';
import { expireGroupWith } from './group-expiry.ts';
import type { PostponedQueues } from './postponed-queues.ts';

/** A new message with less than this time to live could expire in an ordinary pause of dispatch, so it is treated like one with a TTL of 0. */
export const SHORT_TTL_MS = 100;
/**
 * Trimming, and the expiry of new messages, check their time slice only beyond this many messages. That is more than one send can add, so
 * a sender finds the queue within its limits. A lowered limit or a backlog from a pause can take several ticks.
 */
const UNSLICED_MESSAGES = 20_000;
/** How many messages one dispatch removes that have expired behind the front of their queue. The sweeper removes the rest in later turns. */
const EXPIRED_AT_FRONT_MAX = 10_000;
/** Shortest time between two retention checks of a queue. */
const RETENTION_CHECK_MS = 1000;

/** The state of a queue from the first pause of its dispatch until that finishes. */
interface PausedDispatch {
  reason: Pause;
  /** Dispatch has caught up with the time `at` when the queue's count of deliveries reaches `delivered`. */
  backlog: { readonly at: number; readonly delivered: number } | undefined;
  isOverdue: boolean;
}

/**
 * The only code that removes a message because of its age or its queue's length (ADR-0098).
 *
 * A TTL and a retention period end on time, whatever dispatch is doing. Two things wait until the queue's dispatch has finished, so that
 * they take nothing from a waiting receiver: trimming to a length limit, and the expiry of a new message with a TTL of (almost) 0.
 */
export class QueueLimits implements LimitState {
  readonly #core: CoreContext;
  readonly #evictions: Evictions;
  readonly #postponed: PostponedQueues;
  readonly #pauses = new Map<GroupedQueue, PausedDispatch>();
  /** The members that may be over their length limit. */
  readonly #grown = new Map<GroupedQueue, Set<Queue>>();
  /** The slots of new messages with a short TTL. Waiting receivers get them even if they have expired. */
  readonly #unoffered = new Map<GroupedQueue, Set<number>>();
  /** The members whose trimming goes on in a later turn. */
  readonly #trimming = new WeakSet<Queue>();
  #expiredAtFront = 0;

  constructor(core: CoreContext, evictions: Evictions, postponed: PostponedQueues) {
    this.#core = core;
    this.#evictions = evictions;
    this.#postponed = postponed;
  }

  noteGrowth(member: Queue): void {
    const queue = member.groupedQueue;
    this.#grown.getOrInsertComputed(queue, newSet<Queue>).add(member.key === undefined ? member : queue.base);
    queue.attend();
  }

  noteNew(queue: GroupedQueue, slot: number): void {
    const { queues, clock } = this.#core;
    const expiresAt = queues.table.extras.get(slot)?.expiresAt ?? 0;
    if (expiresAt === 0 || expiresAt - clock.now() >= SHORT_TTL_MS) return;
    this.#unoffered.getOrInsertComputed(queue, newSet<number>).add(slot);
    queue.attend();
    queues.touch(queue);
  }

  noteLeased(queue: GroupedQueue, slot: number): void {
    if (this.#unoffered.size > 0) this.#unoffered.get(queue)?.delete(slot);
  }

  pauseOf(queue: GroupedQueue): PauseStatus | undefined {
    return this.#pauses.size === 0 ? undefined : this.#pauses.get(queue);
  }

  awaitsDispatch(queue: GroupedQueue): boolean {
    return this.mayBeOverLength(queue) || (this.#unoffered.size > 0 && this.#unoffered.has(queue));
  }

  mayBeOverLength(queue: GroupedQueue): boolean {
    return this.#grown.size > 0 && this.#grown.has(queue);
  }

  unofferedCount(queue: GroupedQueue): number {
    return this.#unoffered.get(queue)?.size ?? 0;
  }

  /** The queues whose dispatch has paused. It forgets those that have been deleted. */
  *pausedQueues(): Generator<GroupedQueue> {
    for (const queue of this.#pauses.keys()) {
      if (queue.base.deleted) this.forget(queue);
      else yield queue;
    }
  }

  forget(queue: GroupedQueue): void {
    this.#pauses.delete(queue);
    this.#grown.delete(queue);
    this.#unoffered.delete(queue);
  }

  // Dispatch ---------------------------------------------------------------------------------------------------

  /** Starts a new count towards `EXPIRED_AT_FRONT_MAX`. */
  beginDispatch(): void {
    this.#expiredAtFront = 0;
  }

  /** Records why the queue's dispatch has stopped. Returns whether its limits apply now. */
  endDispatch(queue: GroupedQueue, stop: Stop): boolean {
    if (stop === 'finished') {
      if (this.#pauses.size > 0) this.#pauses.delete(queue);
      return true;
    }
    const now = this.#core.clock.now();
    const pause = this.#pauses.getOrInsert(queue, { reason: stop, backlog: undefined, isOverdue: false });
    pause.reason = stop;
    if (PAUSES[stop] === 'exclusive') return false;
    const { backlog } = pause;
    // A test can set the clock back.
    if (backlog === undefined || queue.delivered >= backlog.delivered || now < backlog.at)
      pause.backlog = { at: now, delivered: queue.delivered + queue.ready };
    else if (now >= backlog.at + DISPATCH_LAG_MS_MAX) pause.isOverdue = true;
    return pause.isOverdue;
  }

  /** Whether the queue's last dispatch has finished or is overdue, and nothing has happened since that needs another one. */
  #isDispatched(queue: GroupedQueue): boolean {
    return !queue.isDirty && !this.#isHeldBack(queue);
  }

  #isHeldBack(queue: GroupedQueue): boolean {
    const pause = this.pauseOf(queue);
    if (queue.isRewinding) return true;
    return pause !== undefined && (!pause.isOverdue || PAUSES[pause.reason] === 'exclusive');
  }

  /** Applies the limits to what dispatch has left, if it has finished. Expiry comes first, so that expired messages push out no live ones. */
  applyAfterDispatch(queue: GroupedQueue): void {
    if (!this.#isDispatched(queue) || !this.#expireUnoffered(queue)) return;
    const grown = this.#grown.get(queue);
    // An expiry can unblock a group, or dead-letter into the same queue. The next dispatch then trims.
    if (grown === undefined || !this.#isDispatched(queue)) return;
    this.#grown.delete(queue);
    for (const member of grown) if (!member.deleted && !this.#trim(member, true)) this.noteGrowth(member);
  }

  /** Like `applyAfterDispatch`, in the middle of a dispatch that offers new messages one by one. */
  applyAfterOffer(queue: GroupedQueue, slot: number): void {
    if (this.#isHeldBack(queue)) return;
    const { table } = this.#core.queues;
    const { base, expiry, settings } = queue;
    const wasUnoffered = this.#unoffered.get(queue)?.delete(slot) === true;
    if (expiry !== undefined && !dropsNewAtOnce(queue)) {
      // As after a requeue, a queue without `ordering` applies its length limit first.
      if (settings.ordering !== undefined || !dropsHead(settings)) this.expireFront(base);
    } else if (wasUnoffered && table.state(slot) === State.ready && table.queue(slot) === base.id)
      this.expireIfDue(base, slot, this.#core.clock.now());
    if (dropsHead(settings)) this.#trim(base, false);
  }

  /**
   * Runs a requeue, which returns the slots that it has put back. As in RabbitMQ's classic queues, a queue that is now over its length limit
   * is trimmed before they are dispatched, unless a receiver was still waiting for its other messages.
   */
  requeueAndTrim(queue: GroupedQueue, requeue: () => readonly number[]): void {
    const trims =
      dropsHead(queue.settings) && queue.settings.ordering === undefined && this.#isDispatched(queue);
    const slots = requeue();
    if (!trims) return;
    for (const member of new Set(slots.map((slot) => this.#core.queues.queueOf(slot))))
      this.#trim(member, false);
  }

  // Age --------------------------------------------------------------------------------------------------------

  /** Whether the message's TTL has ended, and it does not wait to be offered. */
  #hasExpired(queue: GroupedQueue, slot: number, now: number): boolean {
    if (!isPastTtl(this.#core, slot, now)) return false;
    return !this.#isUnoffered(queue, slot) || this.#core.queues.table.state(slot) !== State.ready;
  }

  #isUnoffered(queue: GroupedQueue, slot: number): boolean {
    return this.#unoffered.get(queue)?.has(slot) === true;
  }

  /** Removes a message in any state if it is past its TTL or retention, and returns whether it did. `later` collects pending disk reads. */
  expireIfDue(member: Queue, slot: number, now: number, later?: Promise<void>[]): boolean {
    if (this.#hasExpired(member.groupedQueue, slot, now)) this.#expire(member, slot, later);
    else if (isPastRetention(this.#core, member.groupedQueue, slot, now))
      this.#evictions.retention(member, slot);
    else return false;
    return true;
  }

  /**
   * Like `expireIfDue`, for the message that dispatch is about to pick. `too-many`: it has expired, but this dispatch has removed its share
   * from the front.
   */
  expireBeforePick(member: Queue, slot: number, isFront: boolean): 'live' | 'removed' | 'too-many' {
    const queue = member.groupedQueue;
    const now = this.#core.clock.now();
    const isCounted = isFront && queue.expiry !== undefined && this.#hasExpired(queue, slot, now);
    if (isCounted && !this.mayExpireAtFront()) return 'too-many';
    return this.expireIfDue(member, slot, now) ? 'removed' : 'live';
  }

  /** Counts one more expiry at a queue's front. False: leave it to the sweeper. */
  mayExpireAtFront(): boolean {
    return this.#expiredAtFront++ < EXPIRED_AT_FRONT_MAX;
  }

  /** Removes the expired messages that have reached the front of a queue with `QueueSettings.expiry`. */
  expireFront(member: Queue, later?: Promise<void>[]): void {
    const { table } = this.#core.queues;
    const queue = member.groupedQueue;
    if (queue.expiry === undefined || table.extras.size === 0 || queue.isRewinding) return;
    const now = this.#core.clock.now();
    for (let slot = member.next(table); slot >= 0; slot = member.next(table)) {
      if (!this.#hasExpired(queue, slot, now) || !this.mayExpireAtFront()) return;
      this.#expire(member, slot, later);
    }
  }

  /** Handles the deadline of a ready message. */
  onDeadline(member: Queue, slot: number, now: number): void {
    const { queues, clock } = this.#core;
    const queue = member.groupedQueue;
    if (this.#isUnoffered(queue, slot)) return;
    if (waitsForFront(queues.table, member, slot) && isPastTtl(this.#core, slot, now)) return;
    // Dispatch again, because an earlier dispatch may have stopped at this message. See `EXPIRED_AT_FRONT_MAX`.
    if (queue.expiry !== undefined) queues.touch(queue);
    // If the message has not expired after all, the settings have changed since its deadline was set, or expiry is suspended.
    if (!this.expireIfDue(member, slot, now)) queues.armLife(queue, slot, expiryCheckAt(clock, 0));
  }

  /** Drops up to `max` messages that are past the retention period, and schedules the next check. */
  checkRetention(queue: GroupedQueue, now: number, max: number): void {
    const { table, retention } = this.#core.queues;
    if (queue.rewoundBelow > 0) {
      retention.set(queue.base.id, now + RETENTION_CHECK_MS);
      return;
    }
    let oldest = Infinity;
    let left = max;
    for (const member of [...queue.members]) {
      for (const list of member.lists) {
        while (list.head >= 0 && isPastRetention(this.#core, queue, list.head, now)) {
          if (left-- === 0) {
            retention.set(queue.base.id, now + 1);
            return;
          }
          this.#evictions.retention(member, list.head);
        }
        if (list.head >= 0) oldest = Math.min(oldest, table.enqueuedAt(list.head));
      }
    }
    // Rate-limited, since there may be many groups. Dispatch checks each message's age anyway.
    if (oldest !== Infinity)
      retention.set(queue.base.id, Math.max(oldest + queue.settings.retentionMs, now + RETENTION_CHECK_MS));
  }

  /** Ends the offer of the queue's new messages, and expires those that are due. Returns false if the rest is postponed to a later tick. */
  #expireUnoffered(queue: GroupedQueue): boolean {
    const slots = this.#unoffered.get(queue);
    if (slots === undefined) return true;
    const store = this.#core.queues;
    const { table } = store;
    const now = this.#core.clock.now();
    // Check only the messages that are in the set now. Dead letters that arrive meanwhile have not been offered to a receiver yet.
    const { size } = slots;
    let count = 0;
    for (const slot of slots) {
      if (count++ === size) break;
      if (count > UNSLICED_MESSAGES && this.#postponed.postpones(queue)) return false;
      slots.delete(slot);
      const member = table.state(slot) === State.ready ? store.byId.get(table.queue(slot)) : undefined;
      if (member?.groupedQueue !== queue) continue;
      const mayExpire = !waitsForFront(table, member, slot) || dropsNewAtOnce(queue);
      if (mayExpire && this.expireIfDue(member, slot, now)) continue;
      // Set the deadline again if `onDeadline` has passed it over.
      if (store.deadlines.of(slot) === undefined) store.armLife(queue, slot);
    }
    if (slots.size === 0) this.#unoffered.delete(queue);
    return true;
  }

  #expire(member: Queue, slot: number, later: Promise<void>[] | undefined): void {
    expireGroupWith(this.#core, member, slot);
    const leaving = this.#evictions.ttl(member, slot);
    if (leaving !== undefined) later?.push(leaving);
  }

  // Length -----------------------------------------------------------------------------------------------------

  /** Drops from the front of the highest priority until the member is within its length limits. Returns false if the rest is postponed. */
  #trim(member: Queue, mayPostpone: boolean): boolean {
    const queue = member.groupedQueue;
    const { settings, keyed } = queue;
    const load = keyed === undefined ? member : queue;
    const delayed = countedDelayed(queue);
    const isOver = (share: number): boolean =>
      exceeds(settings.maxLength, load.ready * share + delayed.messages) ||
      exceeds(settings.maxLengthBytes, load.readyBytes * share + delayed.bytes);
    const isLong =
      this.#trimming.delete(member) ||
      (load.ready > UNSLICED_MESSAGES && isOver(1 - UNSLICED_MESSAGES / load.ready));
    while (isOver(1) && load.ready > 0) {
      if (isLong && mayPostpone && this.#postponed.postpones(queue)) {
        this.#trimming.add(member);
        return false;
      }
      const oldest = keyed?.oldest() ?? member;
      this.#evictions.length(oldest, oldest.next(this.#core.queues.table));
    }
    this.expireFront(member);
    return true;
  }
}

function newSet<T>(): Set<T> {
  return new Set();
}
