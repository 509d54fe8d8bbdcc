import type { Clock } from '../../../base/clock.ts';
import { DeadlineHeap } from '../../../base/deadline-heap.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { Steps } from '../../../base/slices.ts';
import type { ChannelName } from '../../channel-name.ts';
import { PARKED } from '../../commit-types.ts';
import { BrokerError } from '../../errors.ts';
import type { LiveExtents } from '../../records/live-extents.ts';
import type { Stored } from '../../records/records.ts';
import { dropsHead } from './bounds.ts';
import { DedupWindows } from './dedup-windows.ts';
import { ReplayedAcks } from './replayed-acks.ts';
import { Directory } from './directory.ts';
import { EarlyDeliveries } from './early-deliveries.ts';
import { expiringFront } from './front-expiry.ts';
import { GroupStates } from './group-states.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import { deathOf, HeldDeadLetters, isHeld } from './held-dead-letters.ts';
import { MessageTable, State } from './message-table.ts';
import type { LimitState } from './limit-state.ts';
import { boundDelay, raisedDelayEnd } from './ordered-delays.ts';
import { Orphans } from './orphans.ts';
import { REQUEUED_LEVEL } from './priority-levels.ts';
import { TrackedMessages } from './tracked-messages.ts';
import type { QueueSettings } from '../../queue-types.ts';
import type { OnViolation } from '../../ports/invariants.ts';

/** A queue that becomes empty keeps a sequence index of up to this many entries. */
const KEPT_INDEX_MAX = 1024;

/** The fields that a slot copies from an enqueue record. */
export interface SlotFields {
  readonly sequence: number;
  readonly enqueuedAt: number;
  readonly priority: number;
}

/**
 * The state of all queues and its transitions, without policy or journal. Live traffic and replay use
 * the same code, so a restart reaches the state that the running broker had. No transition depends on the clock.
 */
export class QueueStore {
  readonly table: MessageTable;
  /** By slot: the end of the delay, lease or TTL, depending on the message's state. */
  readonly deadlines = new DeadlineHeap();
  /** By queue id: when to check the queue's retention next. */
  readonly retention = new DeadlineHeap();
  readonly dedupIds: DedupWindows;
  readonly heldDeadLetters = new HeldDeadLetters();
  readonly directory: Directory;
  readonly byId: Directory['byId'];
  readonly byName: Directory['byName'];
  readonly live: LiveExtents;
  readonly groupStates: GroupStates;
  /** By slot: content that a commit has put in place and that is not durable yet. The journal cannot return it after a failed write. */
  readonly unwritten = new NumberMap<Uint8Array>();
  /** By slot, in a cluster: resolves when the write of its new sequence has ended. The next leader must know the sequence of a delivery. */
  readonly renumbering = new NumberMap<Promise<unknown>>();
  /** Queues that may have something new to dispatch. */
  #dirty: GroupedQueue[] = [];
  #limits: LimitState | undefined;
  readonly early = new EarlyDeliveries();
  readonly replayedAcks = new ReplayedAcks();
  readonly tracked = new TrackedMessages();
  /**
   * Set during replay, to keep empty message groups. A group's last message may have been removed in a
   * pending entry while its next message was being enqueued.
   */
  keepsEmpty = false;
  /** Messages and events that were set aside because their stored bytes are damaged. */
  damaged = 0;
  readonly #orphans: Orphans;
  readonly #clock: Clock | undefined;

  constructor(live: LiveExtents, violated?: OnViolation, clock?: Clock) {
    this.#clock = clock;
    this.dedupIds = new DedupWindows(clock);
    this.table = new MessageTable(violated);
    this.#orphans = new Orphans(this.table, (slot) => this.#release(slot));
    this.directory = new Directory(this.table);
    this.byId = this.directory.byId;
    this.byName = this.directory.byName;
    this.live = live;
    this.groupStates = new GroupStates(this);
  }

  get limits(): LimitState {
    if (this.#limits === undefined)
      throw new BrokerError('internal', 'The queue store is used before its service exists');
    return this.#limits;
  }

  connectLimits(limits: LimitState): void {
    this.#limits = limits;
  }

  createQueue(id: number, name: ChannelName, settings: QueueSettings): Queue {
    return this.directory.createQueue(id, name, settings);
  }

  /** Removes a message group if it is empty. Returns whether it did. */
  dropIfEmpty(queue: Queue): boolean {
    if (!queue.isGroup || queue.deleted || !queue.empty) return false;
    this.directory.forget(queue);
    return true;
  }

  /** The slots in use, without those that a deleted queue has yet to release. */
  get ownedSlots(): number {
    return this.table.used - this.#orphans.count;
  }

  /** Removes a queue with all its groups and messages. If it has many, the caller must run the returned steps, which release their slots. */
  dropGroupedQueue(groupedQueue: GroupedQueue): Steps | undefined {
    for (const member of groupedQueue.members) member.ready = 0;
    const releases = this.#orphans.take(groupedQueue);
    const isReleased = releases.next().done === true;
    this.heldDeadLetters.clear(groupedQueue);
    for (const slot of groupedQueue.inFlight.values()) this.#release(slot);
    groupedQueue.inFlight.clear();
    groupedQueue.ready = 0;
    this.dedupIds.clear(groupedQueue);
    const freeIdsBefore = this.directory.freeIds.length;
    this.directory.forgetGroupedQueue(groupedQueue);
    this.retention.remove(groupedQueue.base.id);
    // Keep the groups' ids out of use until all slots are released. A new group with such an id would appear to own the
    // remaining slots.
    return isReleased
      ? undefined
      : this.#freeIdsAfter(releases, this.directory.freeIds.splice(freeIdsBefore));
  }

  *#freeIdsAfter(releases: Steps, ids: readonly number[]): Steps {
    yield* releases;
    for (const id of ids) this.directory.freeIds.push(id);
  }

  queueOf(slot: number): Queue {
    const queue = this.byId.get(this.table.queue(slot));
    if (queue === undefined) throw new BrokerError('internal', 'A stored message belongs to no queue');
    return queue;
  }

  // Slots ------------------------------------------------------------------------------------------------------

  /** Allocates a pending slot, which `arrive` enqueues later. `position` is final, or -1. */
  allocate(queue: Queue, enqueued: SlotFields, position: number, stored: Stored): number {
    this.live.add(position, stored.length);
    return this.allocateUnplaced(queue, enqueued, position, stored);
  }

  /** Like `allocate`, but `position` is an offset into the open entry until `place` makes it final. */
  allocateUnplaced(queue: Queue, enqueued: SlotFields, position: number, stored: Stored): number {
    queue.arriving++;
    queue.arrivingBytes += stored.bodyBytes;
    queue.groupedQueue.bytes += stored.length;
    if (position === -1) queue.groupedQueue.bytesInMemory += stored.length;
    queue.groupedQueue.bodyBytes += stored.bodyBytes;
    const slot = this.table.allocate(queue.id, position, stored);
    const c = this.table.chunk(slot);
    const i = this.table.index(slot);
    c.sequence[i] = enqueued.sequence;
    c.enqueuedAt[i] = enqueued.enqueuedAt;
    c.priority[i] = enqueued.priority;
    queue.groupedQueue.index?.add(queue, slot);
    return slot;
  }

  /** Makes a slot's offset final, given that its entry starts at `base`. Skips non-durable messages. */
  place(slot: number, base: number): void {
    const c = this.table.chunk(slot);
    const i = this.table.index(slot);
    const offset = c.position[i] as number;
    if (offset < 0) return;
    c.position[i] = base + offset;
    this.live.add(base + offset, c.length[i] as number);
  }

  /** Updates a placed slot whose entry was rewritten `by` bytes further on. */
  shift(slot: number, by: number): void {
    const c = this.table.chunk(slot);
    const i = this.table.index(slot);
    const position = c.position[i] as number;
    if (position < 0) return;
    const length = c.length[i] as number;
    const isShared = this.live.isSharedAt(position);
    this.live.remove(position, length);
    c.position[i] = position + by;
    this.live.add(position + by, length);
    if (isShared) this.live.share(position + by);
  }

  /** Points a slot at new content. `position` is final, or -1. */
  replace(queue: Queue, slot: number, position: number, { length, bodyBytes }: Stored): void {
    const { table } = this;
    this.live.remove(table.position(slot), table.length(slot));
    this.live.add(position, length);
    table.memory.forget(slot);
    queue.groupedQueue.bytes += length - table.length(slot);
    queue.groupedQueue.bytesInMemory += (position === -1 ? length : 0) - this.#bytesInMemory(slot);
    queue.groupedQueue.bodyBytes += bodyBytes - table.bodyBytes(slot);
    if (table.state(slot) === State.ready) queue.countReadyBytes(bodyBytes - table.bodyBytes(slot));
    const isDelayed = table.state(slot) === State.delayed;
    if (isDelayed) this.countDelayed(queue, slot, -1);
    const c = table.chunk(slot);
    const i = table.index(slot);
    c.position[i] = position;
    c.length[i] = length;
    c.bodyBytes[i] = bodyBytes;
    if (isDelayed) this.countDelayed(queue, slot, 1);
  }

  /** Frees a pending slot whose message will not be enqueued. */
  abandon(queue: Queue, slot: number): void {
    queue.arriving--;
    queue.arrivingBytes -= this.table.bodyBytes(slot);
    this.#release(slot);
  }

  #bytesInMemory(slot: number): number {
    return this.table.position(slot) === -1 ? this.table.length(slot) : 0;
  }

  #release(slot: number): void {
    const table = this.table;
    const length = table.length(slot);
    this.live.remove(table.position(slot), length);
    const queue = this.byId.get(table.queue(slot));
    if (queue !== undefined) {
      const { groupedQueue } = queue;
      groupedQueue.bytes -= length;
      groupedQueue.bytesInMemory -= this.#bytesInMemory(slot);
      groupedQueue.bodyBytes -= table.bodyBytes(slot);
      if (groupedQueue.bytes === 0 && (groupedQueue.index?.size ?? 0) > KEPT_INDEX_MAX)
        groupedQueue.index = undefined;
    }
    if (this.unwritten.size > 0) this.unwritten.delete(slot);
    this.deadlines.remove(slot);
    if (this.early.size > 0) this.early.forget(slot);
    if (this.tracked.size > 0) this.tracked.release(slot);
    table.release(slot);
  }

  /** Makes a pending message ready, or delayed if it has a delay. */
  arrive(queue: Queue, slot: number): void {
    queue.arriving--;
    queue.arrivingBytes -= this.table.bodyBytes(slot);
    const followsRaise =
      queue.delayedCount > 0 && queue.groupedQueue.settings.orderedDelayRaisedAt !== undefined;
    if (followsRaise && queue.isOrdered && !this.wasOut(slot))
      this.table.extrasOf(slot).delayedTo = raisedDelayEnd(this, queue, slot);
    const delayedTo = this.table.extras.size > 0 ? (this.table.extras.get(slot)?.delayedTo ?? 0) : 0;
    if (delayedTo > 0) {
      this.#delay(queue, slot, delayedTo);
      boundDelay(this, queue, slot);
      return;
    }
    this.#makeReady(queue, slot);
  }

  /** Like `arrive`, for live traffic: the message is offered to waiting receivers before the queue's limits apply to it. */
  enqueue(queue: Queue, slot: number): void {
    this.arrive(queue, slot);
    const { groupedQueue } = queue;
    const { maxPriority, ordering } = groupedQueue.settings;
    if (this.table.extras.size > 0 && this.table.state(slot) === State.ready)
      this.limits.noteNew(groupedQueue, slot);
    const mayUncoverExpired =
      groupedQueue.expiry !== undefined &&
      this.table.extras.size > 0 &&
      this.limits.mayBeOverLength(groupedQueue);
    const hasPriorities = (maxPriority > 0 || ordering !== undefined) && !groupedQueue.hasGroupKey;
    if ((hasPriorities || mayUncoverExpired) && groupedQueue.isDirty)
      (groupedQueue.newlyEnqueued ??= []).push(slot);
  }

  /** Takes a pending message straight to `picked`, for early dispatch. */
  arrivePicked(queue: Queue, slot: number): void {
    queue.arriving--;
    queue.arrivingBytes -= this.table.bodyBytes(slot);
    this.table.setState(slot, State.picked);
    queue.countPicked(1);
    queue.countTurn(this.table.priority(slot));
  }

  /** Call when a queue may have come to exceed a length limit. */
  noteGrown(queue: Queue): void {
    if (dropsHead(queue.groupedQueue.settings)) this.limits.noteGrowth(queue);
  }

  #delay(queue: Queue, slot: number, until: number): void {
    this.table.setState(slot, State.delayed);
    queue.groupedQueue.delayed.append(this.table, slot);
    queue.delayedCount++;
    if (this.countDelayed(queue, slot, 1)) {
      this.noteGrown(queue);
      this.touch(queue.groupedQueue);
    }
    if (this.isParked(slot)) {
      this.countParked(queue, 1);
      return;
    }
    if (this.wasOut(slot)) queue.held++;
    this.deadlines.set(slot, until);
    if (isHeld(until))
      this.heldDeadLetters.add(queue.groupedQueue, {
        ...deathOf(until),
        slot,
        bodyBytes: this.table.bodyBytes(slot),
      });
  }

  /** Counts a delayed message in or out of `GroupedQueue.delayedLoad`. Returns whether it belongs there. */
  countDelayed({ groupedQueue }: Queue, slot: number, by: 1 | -1): boolean {
    const { table } = this;
    if (table.priority(slot) !== REQUEUED_LEVEL || isHeld(table.extras.get(slot)?.delayedTo ?? 0))
      return false;
    const load = (groupedQueue.delayedLoad ??= { messages: 0, bytes: 0 });
    load.messages += by;
    load.bytes += by * table.bodyBytes(slot);
    return true;
  }

  /** Call when a queue that had no ready message gets one. */
  noteFirstReady(groupedQueue: GroupedQueue): void {
    groupedQueue.readySince = this.#clock?.now() ?? 0;
  }

  /** Within a priority, messages are always ordered by sequence, so a restart keeps their order. */
  #makeReady(queue: Queue, slot: number): void {
    const table = this.table;
    const groupedQueue = queue.groupedQueue;
    table.setState(slot, State.ready);
    const list = queue.list(table.priority(slot));
    list.insertBySequence(table, slot);
    groupedQueue.onReady?.(slot);
    groupedQueue.keyed?.noteReady(queue);
    queue.ready++;
    queue.countReadyBytes(table.bodyBytes(slot));
    if (groupedQueue.ready++ === 0) this.noteFirstReady(groupedQueue);
    this.armLife(groupedQueue, slot);
    const { retentionMs } = groupedQueue.settings;
    if (retentionMs > 0 && this.retention.of(groupedQueue.base.id) === undefined) {
      this.retention.set(groupedQueue.base.id, table.enqueuedAt(slot) + retentionMs);
    }
    this.#compareFront(queue);
    groupedQueue.enroll(queue);
    this.noteGrown(queue);
    this.touch(groupedQueue);
  }

  /**
   * Sets the expiry deadline of a ready message. The retention sweep checks only the heads of the lists, so a
   * requeued or delayed message, which may stand behind younger ones, gets its own retention deadline.
   */
  armLife(groupedQueue: GroupedQueue, slot: number, notBefore = 0): void {
    const { table } = this;
    const extras = table.extras.size > 0 ? table.extras.get(slot) : undefined;
    let endsAt = extras?.expiresAt ?? 0;
    const { retentionMs } = groupedQueue.settings;
    if (retentionMs > 0 && (this.wasOut(slot) || (extras?.delayedTo ?? 0) > 0)) {
      const keptUntil = table.enqueuedAt(slot) + retentionMs;
      if (endsAt === 0 || keptUntil < endsAt) endsAt = keptUntil;
    }
    if (endsAt > 0) this.deadlines.set(slot, Math.max(endsAt, notBefore));
  }

  /** Whether the message was dispatched before, including uncounted deliveries. */
  wasOut(slot: number): boolean {
    return (this.table.chunk(slot).firstReceived[this.table.index(slot)] as number) > 0;
  }

  /**
   * Whether the message is parked, or will be again when its lease ends. A message that was never delivered is not parked,
   * even if its sender's delay happens to end at `PARKED`.
   */
  isParked(slot: number): boolean {
    const { extras } = this.table;
    return extras.size > 0 && extras.get(slot)?.delayedTo === PARKED && this.wasOut(slot);
  }

  countParked(queue: Queue, by: number): void {
    queue.parked += by;
    queue.groupedQueue.parked += by;
  }

  /** Schedules the retention check of a queue that was read from a checkpoint. */
  armRetention(groupedQueue: GroupedQueue): void {
    if (groupedQueue.settings.retentionMs > 0 && groupedQueue.ready > 0)
      this.retention.set(groupedQueue.base.id, 0);
  }

  /** Schedules a dispatch of the queue for the end of this tick. */
  touch(groupedQueue: GroupedQueue): void {
    if (groupedQueue.markDirty()) this.#dirty.push(groupedQueue);
  }

  get hasDirty(): boolean {
    return this.#dirty.length > 0;
  }

  /** The queues that wait for a dispatch. The caller must mark each as clean. */
  takeDirty(): readonly GroupedQueue[] {
    const dirty = this.#dirty;
    this.#dirty = [];
    return dirty;
  }

  /** Takes a slot out of its current state. It is `picked` until one of the methods below places it. */
  pick(queue: Queue, slot: number): void {
    const table = this.table;
    const groupedQueue = queue.groupedQueue;
    const state = table.state(slot);
    if (state === State.ready) {
      const level = table.priority(slot);
      queue.list(level).remove(table, slot);
      queue.countTurn(level);
      queue.ready--;
      queue.countReadyBytes(-table.bodyBytes(slot));
      groupedQueue.ready--;
      if (groupedQueue.expiry !== undefined && table.extras.size > 0) this.#armFront(queue, level);
    } else if (state === State.delayed) {
      groupedQueue.delayed.remove(table, slot);
      this.heldDeadLetters.remove(groupedQueue, slot);
      queue.delayedCount--;
      this.countDelayed(queue, slot, -1);
      if (this.isParked(slot)) this.countParked(queue, -1);
      else if (this.wasOut(slot)) queue.held--;
    } else if (state === State.inFlight) {
      groupedQueue.inFlight.delete(table.sequence(slot));
      groupedQueue.nodeHolders?.delete(slot);
      groupedQueue.acksOnTheirWay?.delete(slot);
      queue.inFlight--;
      queue.lock?.leases.delete(table.sequence(slot));
      const at = queue.leased?.indexOf(table.sequence(slot)) ?? -1;
      if (at >= 0) queue.leased?.splice(at, 1);
      // Receives may be waiting for the number of leases to fall below their `inFlightMax`, or a consumer to take over.
      const { isHandingOver, ready, waiters } = groupedQueue;
      if (
        isHandingOver ||
        (ready > 0 && waiters.size > 0) ||
        this.limits.pauseOf(groupedQueue)?.reason === 'acknowledging'
      )
        this.touch(groupedQueue);
    } else {
      return;
    }
    this.deadlines.remove(slot);
    table.setState(slot, State.picked);
    queue.countPicked(1);
  }

  #armFront(queue: Queue, level: number): void {
    const front = expiringFront(this.table, queue, level);
    if (front >= 0 && this.deadlines.of(front) === undefined) this.armLife(queue.groupedQueue, front);
  }

  /** Call when a slot is no longer picked. This may let an ordered group dispatch again. */
  #unpick(queue: Queue): void {
    queue.countPicked(-1);
    this.#compareFront(queue);
    if (queue.isGroup && (queue.eligible || queue.lock !== undefined)) {
      queue.groupedQueue.enroll(queue);
      this.touch(queue.groupedQueue);
    }
  }

  /** Puts a picked message in flight. `leaseEndsAt` 0 = until settled. */
  lease(queue: Queue, slot: number, at: number, leaseEndsAt: number): void {
    const table = this.table;
    const c = table.chunk(slot);
    const i = table.index(slot);
    c.state[i] = State.inFlight;
    const count = c.count[i] as number;
    if (count < 0xffff) c.count[i] = count + 1;
    if (c.firstReceived[i] === 0) {
      c.firstReceived[i] = Math.min(Math.max(1, at - (c.enqueuedAt[i] as number)), 0xffffffff);
    }
    queue.countPicked(-1);
    if (table.extras.size > 0) this.limits.noteLeased(queue.groupedQueue, slot);
    this.addInFlight(queue, slot);
    if (leaseEndsAt > 0) this.deadlines.set(slot, leaseEndsAt);
  }

  /**
   * Counts a slot whose state is in flight, and resets its holder to unknown, because a checkpoint may have the holder from
   * an earlier process.
   */
  addInFlight(queue: Queue, slot: number): void {
    this.table.setHolder(slot, 0);
    const sequence = this.table.sequence(slot);
    queue.inFlight++;
    queue.groupedQueue.inFlight.set(sequence, slot);
    queue.lock?.leases.set(sequence, slot);
    if (!queue.isFifoGroup) return;
    const leased = (queue.leased ??= []);
    leased.splice(leased.findLastIndex((other) => other < sequence) + 1, 0, sequence);
    this.#compareFront(queue);
  }

  #compareFront(queue: Queue): void {
    if (queue.leased === undefined) return;
    const { front } = queue;
    queue.frontPrecedesLeases = front >= 0 && this.table.sequence(front) < (queue.leased[0] ?? 0);
  }

  /** Moves a lease's end; 0 = until settled. */
  extend(slot: number, leaseEndsAt: number): void {
    if (leaseEndsAt > 0) this.deadlines.set(slot, leaseEndsAt);
    else this.deadlines.remove(slot);
  }

  /** Makes a picked message ready again, at the position of its sequence. A parked one is parked again. */
  putBack(queue: Queue, slot: number): void {
    if (this.isParked(slot)) {
      this.putDelayed(queue, slot, PARKED);
      return;
    }
    queue.countPicked(-1);
    this.#makeReady(queue, slot);
  }

  /** Gives a picked message a new sequence. Retention still counts from its enqueue time. */
  renumber(slot: number, sequence: number): void {
    this.table.chunk(slot).sequence[this.table.index(slot)] = sequence;
    const queue = this.byId.get(this.table.queue(slot));
    queue?.groupedQueue.index?.add(queue, slot);
  }

  /** Delays a picked message until `until`. A parked one stays parked, unless it becomes a held dead letter. */
  putDelayed(queue: Queue, slot: number, until: number): void {
    if (isHeld(until) || !this.isParked(slot)) this.table.extrasOf(slot).delayedTo = until;
    this.#delay(queue, slot, until);
    this.#unpick(queue);
  }

  /**
   * Like `putDelayed`, but the message later returns to its old position. After an ordinary sender's delay, it would go to
   * the tail.
   */
  hideUntilRetry(queue: Queue, slot: number, until: number): void {
    this.putDelayed(queue, slot, until);
    if (!this.wasOut(slot) && !this.isParked(slot)) this.table.extrasOf(slot).delayedTo = 0;
  }

  /** Frees a picked slot whose queue was deleted meanwhile. */
  discardPicked(slot: number): void {
    if (this.table.state(slot) === State.picked) this.#release(slot);
  }

  /** Excludes the last delivery from the receive count. */
  uncount(slot: number): void {
    if (this.table.receives(slot) > 0) this.table.extrasOf(slot).uncounted++;
  }

  /** Makes a delayed message ready, at the position of its sequence. */
  endDelay(queue: Queue, slot: number): void {
    this.pick(queue, slot);
    queue.countPicked(-1);
    this.#makeReady(queue, slot);
  }

  /** Removes a message from any state. */
  remove(queue: Queue, slot: number): void {
    this.pick(queue, slot);
    queue.groupedQueue.departed?.add(this.table.sequence(slot));
    this.#release(slot);
    this.#unpick(queue);
    if (!this.keepsEmpty) this.dropIfEmpty(queue);
  }

  /** Makes a picked slot a new pending message of `to`. Its stored bytes do not move. */
  moveToQueue(from: Queue, slot: number, to: Queue, sequence: number): void {
    const table = this.table;
    const c = table.chunk(slot);
    const i = table.index(slot);
    from.groupedQueue.departed?.add(c.sequence[i] as number);
    to.arriving++;
    to.arrivingBytes += c.bodyBytes[i] as number;
    from.groupedQueue.bytes -= c.length[i] as number;
    to.groupedQueue.bytes += c.length[i] as number;
    from.groupedQueue.bytesInMemory -= this.#bytesInMemory(slot);
    to.groupedQueue.bytesInMemory += this.#bytesInMemory(slot);
    from.groupedQueue.bodyBytes -= c.bodyBytes[i] as number;
    to.groupedQueue.bodyBytes += c.bodyBytes[i] as number;
    c.queue[i] = to.id;
    c.sequence[i] = sequence;
    c.count[i] = 0;
    c.firstReceived[i] = 0;
    c.state[i] = State.pending;
    to.groupedQueue.index?.add(to, slot);
    this.#unpick(from);
    if (!this.keepsEmpty) this.dropIfEmpty(from);
  }
}
