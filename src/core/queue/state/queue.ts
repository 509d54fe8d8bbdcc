import type { ChannelName } from '../../channel-name.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { HeldLock } from './held-lock.ts';
import type { MessageTable } from './message-table.ts';
import { REQUEUED_LEVEL } from './priority-levels.ts';
import { SlotList } from './slot-list.ts';

/**
 * The messages of an ordered group that were dispatched together and are settled in order (see `SettleRequest.inOrder`). It lives in
 * memory only: after a restart it is rebuilt from the leases, and messages whose acknowledgement was waiting are delivered again.
 */
export interface OrderedBatch {
  /** Ascending. Those that are no longer in flight are skipped. */
  readonly sequences: number[];
  /** Index of the first message that has not been removed. */
  next: number;
  /** Sequences that were acknowledged before an earlier message. They stay in flight. */
  readonly waitingAcks: Set<number>;
}

/** A group is noisy when it has at least 30 messages in flight and more than 10 % of the queue's. */
const NOISY_IN_FLIGHT_MIN = 30;
const NOISY_SHARE_DIVISOR = 10;

/** The messages of a queue or of one message group. Kept small: there may be hundreds of thousands. */
export class Queue {
  readonly id: number;
  /** Changes only for a message group whose name turns out to belong to another queue. */
  name: ChannelName;
  readonly groupedQueue: GroupedQueue;
  /**
   * Set only for a group that `KeyedGroups` has formed. The group of the messages without a key has `null`, and is neither
   * ordered nor noisy.
   */
  key: string | null | undefined;
  /** Ready messages of level 0, the only one in most queues. See `priority-levels.ts`. */
  readonly #lowest = new SlotList();
  /** Ready messages of the other levels, at index level - 1. */
  #above: SlotList[] | undefined;
  ready = 0;
  inFlight = 0;
  /** Messages that are appended but not yet committed. */
  arriving = 0;
  /** Messages taken from a list and not yet in their next state. */
  picked = 0;
  delayedCount = 0;
  /** Delayed messages that were dispatched before, and are not parked. An ordered group waits for them. */
  held = 0;
  /** How many of `delayedCount` are parked. */
  parked = 0;
  /** While it is set, only requests with this lock get the group's messages. */
  lock: HeldLock | undefined;
  /** Durable acknowledgements that are not on disk yet. An ordered group waits: see `GroupHold`. */
  unsyncedAcks = 0;
  /** The last batch of an ordered group, if its consumer asked for `groupBatches`. */
  batch: OrderedBatch | undefined;
  /** For a FIFO group, the sequences of its messages in flight, in ascending order. */
  leased: number[] | undefined;
  /** Its first ready message precedes all of `leased`, so it may be delivered again although they are in flight. */
  frontPrecedesLeases = false;
  readyBytes = 0;
  arrivingBytes = 0;
  inRing = false;
  deleted = false;
  ringNext: Queue | undefined;

  constructor(id: number, name: ChannelName, groupedQueue: GroupedQueue) {
    this.id = id;
    this.name = name;
    this.groupedQueue = groupedQueue;
  }

  /** Ready messages. A list's index is its level, which checkpoints rely on. */
  get lists(): readonly SlotList[] {
    return this.#above === undefined ? [this.#lowest] : [this.#lowest, ...this.#above];
  }

  /** Ready messages by priority, the highest first. */
  get listsByPriority(): readonly SlotList[] {
    const normal = this.groupedQueue.settings.ordering?.normal ?? 0;
    return this.#above?.toSpliced(normal, 0, this.#lowest).reverse() ?? [this.#lowest];
  }

  /** The list of a level, created on first use. */
  list(priority: number): SlotList {
    if (priority === 0) return this.#lowest;
    const above = (this.#above ??= []);
    while (above.length < priority) above.push(new SlotList());
    return above[priority - 1] as SlotList;
  }

  /** Whether its messages are served by sequence, after the requeued ones. They keep their levels for when the queue has no `groupKey` again. */
  get ignoresPriorities(): boolean {
    return this.groupedQueue.hasGroupKey || this.key !== undefined;
  }

  /** The head of the highest priority, or the oldest head if it `ignoresPriorities`; -1 if no message is ready. */
  get front(): number {
    const above = this.#above;
    if (above === undefined) return this.#lowest.head;
    if (this.ignoresPriorities) return this.#oldestHead(above);
    const belowNormal = this.#lowest.head < 0 ? 0 : (this.groupedQueue.settings.ordering?.normal ?? 0);
    for (let i = above.length - 1; i >= belowNormal; i--) {
      const { head } = above[i] as SlotList;
      if (head >= 0) return head;
    }
    return this.#lowest.head;
  }

  #oldestHead(above: readonly SlotList[]): number {
    const { table, settings } = this.groupedQueue;
    const requeued = settings.ordering === undefined ? -1 : (above[REQUEUED_LEVEL - 1]?.head ?? -1);
    if (requeued >= 0) return requeued;
    let oldest = this.#lowest.head;
    for (const { head } of above)
      if (head >= 0 && (oldest < 0 || table.sequence(head) < table.sequence(oldest))) oldest = head;
    return oldest;
  }

  /** The next slot to dispatch or to drop: `front`, unless it is the oldest message's turn. */
  next(table: MessageTable): number {
    const { front, groupedQueue } = this;
    if (groupedQueue.priorityTurns !== groupedQueue.settings.ordering?.priorityTurns) return front;
    const normal = this.#lowest.head;
    if (normal < 0 || table.priority(front) === REQUEUED_LEVEL) return front;
    return table.sequence(normal) < table.sequence(front) ? normal : front;
  }

  countPicked(change: 1 | -1): void {
    this.picked += change;
    this.groupedQueue.picked += change;
  }

  countReadyBytes(change: number): void {
    this.readyBytes += change;
    this.groupedQueue.readyBytes += change;
  }

  /** Counts a turn for a ready message of this level that leaves its list. */
  countTurn(level: number): void {
    const { groupedQueue } = this;
    const most = groupedQueue.settings.ordering?.priorityTurns;
    if (most !== undefined && level !== REQUEUED_LEVEL)
      groupedQueue.priorityTurns = (groupedQueue.priorityTurns + 1) % (most + 1);
  }

  get isGroup(): boolean {
    return this.groupedQueue.base !== this;
  }

  /** True when it has no messages in any state and no lock, so that a group can be removed. */
  get empty(): boolean {
    if (this.lock !== undefined) return false;
    return (
      this.ready + this.inFlight + this.arriving + this.picked + this.delayedCount + this.unsyncedAcks === 0
    );
  }

  /** Whether this is a message group that keeps its order, or holds messages that have yet to be sorted into such groups. */
  get isOrdered(): boolean {
    const { groupedQueue } = this;
    const isGrouped = groupedQueue.base === this ? groupedQueue.hasGroupKey : this.key !== null;
    return isGrouped && groupedQueue.settings.subChannels !== 'fair';
  }

  /** An ordered group of a queue with deduplication, which is what an SQS FIFO queue has. */
  get isFifoGroup(): boolean {
    return this.groupedQueue.settings.dedupWindowMs > 0 && this.isOrdered;
  }

  /** See `DeadLetterSettings.inOrder`. */
  get deadLettersInOrder(): boolean {
    return this.isOrdered && this.groupedQueue.settings.deadLetter?.inOrder === true;
  }

  /** Whether it may dispatch to receivers without a lock now. An ordered group waits while an earlier message is in flight. */
  get eligible(): boolean {
    if (this.ready === 0 || this.lock !== undefined) return false;
    if (!this.isGroup) return !this.groupedQueue.hasGroupKey;
    if (!this.isOrdered) return true;
    return (
      this.picked + this.held + this.unsyncedAcks === 0 && (this.inFlight === 0 || this.frontPrecedesLeases)
    );
  }

  /** Whether this group has a large share of the messages in flight. The base queue is never noisy. */
  get isNoisy(): boolean {
    const out = this.inFlight + this.picked;
    return (
      out >= NOISY_IN_FLIGHT_MIN &&
      this.isGroup &&
      this.key !== null &&
      out * NOISY_SHARE_DIVISOR > this.groupedQueue.inFlight.size
    );
  }
}
