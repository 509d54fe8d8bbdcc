import { afterJump } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { AcquiredLock, AcquireRequest, GroupListRequest, GroupLock } from '../../lock-types.ts';
import { Receivers } from '../state/receivers.ts';
import { reportLeasesEnded } from '../reports/deliveries.ts';
import { isReporting, placeOf } from '../reports/reporting.ts';
import type { Returns } from '../settle/returns.ts';
import type { Channels } from '../channels.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { findLock, HeldLock, lockLost, QueueLocks, requireLock } from '../state/held-lock.ts';
import type { LockWaits } from './lock-waits.ts';
import type { ReclaimedLock } from '../../reclaim-types.ts';
import type { LeaseEnd } from '../../lease-ends.ts';
import { causesOfExpiry, noteRenewed } from '../settle/lease-expiry.ts';

interface Parts {
  readonly channels: Channels;
  readonly returns: Returns;
  readonly waits: LockWaits;
  readonly ids: IdSource;
  readonly serveDirty: () => void;
}

/**
 * How the leases under a released lock end. The receiver returns its messages and has not failed, so the deliveries do not
 * count.
 */
const RELEASED: LeaseEnd = { cause: 'returned', counting: 'only-failures' };

/** Grants and ends the locks on message groups. See `GroupLocks`. */
export class LockService {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  /** Locks across all queues. */
  #count = 0;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  async acquire(request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const groupedQueue = this.#queueOf(request.channel);
    if (!(request.lockMs > 0)) throw new BrokerError('invalid-argument', 'A lock must last at least 1 ms');
    if (request.signal?.aborted === true) return undefined;
    if (this.#isFull) throw this.#tooMany();
    const locks = (groupedQueue.locks ??= new QueueLocks());
    groupedQueue.attend();
    groupedQueue.lastReceiveAt = this.#core.clock.now();
    (groupedQueue.receivers ??= new Receivers()).polled(request, groupedQueue.lastReceiveAt);
    for (const lock of locks.unused)
      if (request.group === undefined ? lock.group.ready > 0 : lock.group.name === request.group)
        this.#end(lock, RELEASED);
    if (request.group !== undefined) {
      const group = this.#groupOf(groupedQueue, request.group);
      return isTaken(group) ? undefined : this.#lock(group, request);
    }
    const free = locks.acquirers.size === 0 ? nextFree(groupedQueue) : undefined;
    if (free !== undefined) return this.#lock(free, request);
    return request.waitMs > 0 ? this.#parts.waits.wait(locks.acquirers, request, undefined) : undefined;
  }

  /**
   * Grants a former leader's lock again, unless its group is gone or locked. A node also claims an overdue lock if a call on
   * it may be waiting. Such an overdue lock is replaced by a claimed lock that ends later.
   */
  restore({ queue, group: name, id, endsAt, consumer, connection }: ReclaimedLock): void {
    const { queues, clock } = this.#core;
    const groupedQueue = queues.directory.groupedQueueOf(name);
    if (groupedQueue?.base.name !== queue || this.#isFull) return;
    const group = this.#groupOf(groupedQueue, name);
    if (group.lock !== undefined) {
      if (group.lock.id === id || group.lock.endsAt > Math.min(endsAt, clock.now())) return;
      this.#unlock(group.lock);
    }
    groupedQueue.locks ??= new QueueLocks();
    groupedQueue.attend();
    this.#hold(new HeldLock(id, group, { consumer, connection }), endsAt);
  }

  /** Gives free groups to those who wait for one. */
  serve(groupedQueue: GroupedQueue, { acquirers }: QueueLocks): void {
    for (let link = acquirers.first; link !== undefined; link = acquirers.first) {
      const group = nextFree(groupedQueue);
      if (group === undefined) return;
      if (this.#isFull) {
        groupedQueue.enroll(group);
        link.value.end(Promise.reject(this.#tooMany()));
      } else link.value.end(this.#lock(group, link.value.request));
    }
  }

  renew(lock: GroupLock, lockMs: number): number {
    const held = requireLock(this.#core.queues, lock);
    const { clock } = this.#core;
    if (!(lockMs > 0)) {
      this.#end(held, { cause: 'expired' });
      return clock.now();
    }
    const wasOverdue = held.endsAt <= clock.now();
    noteRenewed(held.group.groupedQueue, held.leases.values());
    // During a jump of the test clock, count the renewal from the jump's end if the lock already outlasts the jump.
    // Otherwise the timing of the call would decide whether the lock survives it.
    this.#endAt(held, (held.endsAt > afterJump(clock) ? afterJump(clock) : clock.now()) + lockMs);
    if (wasOverdue) {
      held.wake();
      this.#core.queues.touch(held.group.groupedQueue);
      this.#parts.serveDirty();
    }
    return held.endsAt;
  }

  release(lock: GroupLock): void {
    const held = findLock(this.#core.queues, lock);
    if (held !== undefined) this.#end(held, RELEASED);
  }

  list({ channel, stateSetAfter, skip, max }: GroupListRequest): readonly ChannelName[] {
    const groupedQueue = this.#queueOf(channel);
    const { groupStates, table } = this.#core.queues;
    const names = new Set<ChannelName>();
    for (const [group, slot] of groupStates.of(groupedQueue))
      if (table.enqueuedAt(slot) > (stateSetAfter ?? -Infinity)) names.add(group);
    if (stateSetAfter === undefined)
      for (const { name, isGroup, ready, inFlight, picked, delayedCount } of groupedQueue.members)
        if (isGroup && ready + inFlight + picked + delayedCount > 0) names.add(name);
    return [...names].sort().slice(skip, skip + max);
  }

  /**
   * Lets the next acquirer take over each lock whose holder is not receiving. Locks outlast a reset of the broker, so such a
   * lock may be left over from the last test.
   */
  markUnused({ locks }: GroupedQueue): void {
    for (const lock of locks?.held ?? []) if (lock.receives.size === 0) locks?.unused.add(lock);
  }

  /** Ends the waiting calls of a queue, with `error` or else with an empty answer. */
  endWaits({ locks }: GroupedQueue, error?: BrokerError): void {
    if (locks === undefined) return;
    for (const one of locks.acquirers.values()) one.end(error && Promise.reject(error));
    for (const { receives } of locks.held)
      for (const one of receives.values()) one.end(error === undefined ? [] : Promise.reject(error));
  }

  /** Call before a queue is deleted. */
  forget(groupedQueue: GroupedQueue): void {
    const { locks, base } = groupedQueue;
    if (locks === undefined) return;
    this.endWaits(groupedQueue, new BrokerError('not-found', `Queue '${base.name}' was deleted`));
    for (const lock of locks.held) this.#unlock(lock);
  }

  get #isFull(): boolean {
    return this.#count >= this.#core.limits.groupLocksMax;
  }

  #tooMany(): BrokerError {
    const { groupLocksMax } = this.#core.limits;
    return new BrokerError('limit', `Too many message groups are locked (limit ${groupLocksMax})`);
  }

  #queueOf(channel: ChannelName): GroupedQueue {
    const { groupedQueue, only } = this.#parts.channels.forConsumer(channel, false);
    const { subChannels, subChannelMarks } = groupedQueue.settings;
    if (only !== undefined || subChannels !== 'ordered' || subChannelMarks.length === 0)
      throw new BrokerError('invalid-argument', `'${channel}' is not a queue with ordered message groups`);
    return groupedQueue;
  }

  /** Creates the group if it has no messages. */
  #groupOf(groupedQueue: GroupedQueue, name: ChannelName): Queue {
    const { channels } = this.#parts;
    if (this.#core.queues.directory.groupedQueueOf(channels.resolve(name)) !== groupedQueue)
      throw new BrokerError(
        'invalid-argument',
        `'${name}' is not a message group of queue '${groupedQueue.base.name}'`,
      );
    return channels.forEnqueue(name, false);
  }

  #lock(group: Queue, { consumer, connection, lockMs }: AcquireRequest): AcquiredLock {
    const lock = new HeldLock(this.#parts.ids.uuid(), group, { consumer, connection });
    this.#hold(lock, afterJump(this.#core.clock) + lockMs);
    return { queue: group.groupedQueue.base.name, group: group.name, id: lock.id, endsAt: lock.endsAt };
  }

  #hold(lock: HeldLock, endsAt: number): void {
    const { group } = lock;
    group.lock = lock;
    group.batch = undefined;
    group.groupedQueue.locks?.held.add(lock);
    this.#count++;
    this.#endAt(lock, endsAt);
  }

  #endAt(lock: HeldLock, endsAt: number): void {
    const { timeouts, scheduler } = this.#core;
    if (lock.timeout >= 0) timeouts.cancel(lock.timeout);
    lock.endsAt = endsAt;
    lock.timeout = timeouts.set(endsAt, () => {
      lock.timeout = -1;
      const answered = this.#core.arrivedCallsAnswered?.();
      if (answered === undefined) this.#expire(lock);
      else void answered.then(() => this.#ifStillDue(lock, endsAt, () => this.#expire(lock)));
    });
    scheduler.poke();
  }

  /**
   * Ends a lock that has reached its deadline. If its messages went to another node, it first waits to learn whether that
   * node has failed.
   */
  #expire(lock: HeldLock): void {
    const { endsAt } = lock;
    const [cause = 'expired'] = causesOfExpiry(
      lock.group.groupedQueue,
      lock.leases.values().slice(-1),
    ).values();
    if (typeof cause === 'string') {
      this.#end(lock, { cause });
      return;
    }
    void cause.then((known) => this.#ifStillDue(lock, endsAt, () => this.#end(lock, { cause: known })));
  }

  /** Takes the next step of an expiry, unless the lock has been released or renewed meanwhile. A stopped scheduler takes none. */
  #ifStillDue(lock: HeldLock, endsAt: number, step: () => void): void {
    const { clock, timeouts, scheduler } = this.#core;
    if (lock.hasEnded || lock.timeout >= 0 || lock.endsAt !== endsAt) return;
    lock.timeout = timeouts.set(clock.now(), () => {
      lock.timeout = -1;
      step();
    });
    scheduler.runDue();
  }

  #unlock(lock: HeldLock): void {
    if (lock.timeout >= 0) this.#core.timeouts.cancel(lock.timeout);
    lock.timeout = -1;
    lock.group.lock = undefined;
    lock.group.groupedQueue.lastWaitEndedAt = this.#core.clock.now();
    lock.group.groupedQueue.locks?.held.delete(lock);
    lock.group.groupedQueue.locks?.unused.delete(lock);
    this.#count--;
  }

  #end(lock: HeldLock, end: LeaseEnd): void {
    const core = this.#core;
    const { group } = lock;
    const { groupedQueue } = group;
    const slots = lock.leases.values();
    this.#unlock(lock);
    for (const one of lock.receives.values()) one.end(Promise.reject(lockLost(group.name)));
    if (slots.length > 0) {
      if (isReporting(core)) this.#report(group, slots, end === RELEASED);
      this.#parts.returns.requeue(groupedQueue, slots, { kind: 'nack', to: 'origin', ...end });
    }
    core.queues.dropIfEmpty(group);
    groupedQueue.enroll(group);
    core.queues.touch(groupedQueue);
    this.#parts.serveDirty();
  }

  #report(group: Queue, slots: readonly number[], isReleased: boolean): void {
    const lock = `the lock on its ${placeOf(this.#core, group)?.view.groupTerm ?? ''}`;
    const reason = isReleased
      ? `${lock} was released, and the delivery does not count`
      : `${lock} ended without an acknowledgement`;
    reportLeasesEnded(this.#core, group.groupedQueue, slots, {
      event: isReleased ? 'nacked' : 'lease-expired',
      report: { reason },
      onlyDelivered: isReleased,
    });
  }
}

/**
 * Whether the group is locked or has a message out. A picked message counts only if it may be on its way to a receiver
 * without a lock.
 */
function isTaken({ lock, inFlight, picked, groupedQueue }: Queue): boolean {
  if (lock !== undefined || inFlight > 0) return true;
  return picked > 0 && groupedQueue.reading + groupedQueue.consumers.length > 0;
}

/** Takes the next group that has a ready message and none in flight out of the rotation. */
function nextFree(groupedQueue: GroupedQueue): Queue | undefined {
  const passed: Queue[] = [];
  let member = groupedQueue.nextMember();
  for (; member !== undefined && (!member.isGroup || member.inFlight > 0); member = groupedQueue.nextMember())
    passed.push(member);
  for (const one of passed) groupedQueue.enroll(one);
  return member;
}
