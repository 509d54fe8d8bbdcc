import { LinkedList } from '../../../base/linked-list.ts';
import { LinkedMap } from '../../../base/linked-map.ts';
import { NumberMap } from '../../../base/number-map.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { DropReason } from '../../drop-reasons.ts';
import type { ConsumerState, Rotation } from './consumer-rotation.ts';
import type { Receivers } from './receivers.ts';
import type { Waiter } from './waiter.ts';
import type { QueueLocks } from './held-lock.ts';
import { State, type MessageTable } from './message-table.ts';
import { Queue } from './queue.ts';
import type { SequenceIndex } from './sequence-index.ts';
import { SlotList } from './slot-list.ts';
import type { QueueSettings } from '../../queue-types.ts';
import { MeteredChannel } from '../../storage-quotas/tally.ts';
import type { LeaseHolder } from '../../reclaim-types.ts';

/** What the dedup window remembers of an accepted message. */
export interface DedupEntry {
  readonly at: number;
  readonly id: string;
  readonly channel: ChannelName;
  readonly sequence: number;
  readonly enqueuedAt: number;
  readonly expiresAt: number;
  readonly delayedTo: number;
}

/** See `KeyedGroups`. */
export interface Keyed {
  readonly byKey: Map<string | null, Queue>;
  isOutdated: boolean;
  noteReady(member: Queue): void;
  oldest(): Queue;
}

/** See `GroupSorter`. */
export interface Sorter {
  readonly paused: Promise<void> | undefined;
  sort(hasSelector?: boolean): boolean;
}

/** The ring is swept when it has this many more entries than twice the members. */
const RING_SLACK = 64;

/** A queue and its message groups, which are consumed together. Without groups, its only member is `base`. */
export class GroupedQueue extends MeteredChannel {
  readonly base: Queue;
  /** See `mintIdOf`. */
  readonly mintId: number;
  readonly table: MessageTable;
  #settings: QueueSettings;
  /** Cached because each dispatch reads them, and settings objects have many hidden classes in V8, which makes reading them slow. */
  #hasGroupKey = false;
  #expiry: QueueSettings['expiry'];
  /** One counter for all members, so that an old token never matches a message of a re-created group. */
  nextSequence = 1;
  readonly members = new Set<Queue>();
  /** Undefined until the first dispatch with a `groupKey`, and again after the first without. */
  keyed: Keyed | undefined;
  sorter: Sorter | undefined;
  /** The leases of all members, as a map from sequence to slot. */
  readonly inFlight = new NumberMap<number>();
  /** In a cluster: the node that holds each lease, by slot. A lease of one of the leader's own clients has no entry. */
  nodeHolders: NumberMap<LeaseHolder> | undefined;
  /** The leases in ordered groups that another node acknowledges on arrival, by slot. Their groups do not wait for a client. */
  acksOnTheirWay: NumberMap<true> | undefined;
  readonly delayed = new SlotList();
  /** How many of `delayed` are parked. */
  parked = 0;
  /** Those of `delayed` that will be ready as requeued messages. Read it through `countedDelayed`. */
  delayedLoad: { messages: number; bytes: number } | undefined;
  /** Undefined until the first search by sequence. */
  index: SequenceIndex | undefined;
  /** Hears of each message that becomes ready. Undefined until a receiver has a selector. */
  onReady: ((slot: number) => void) | undefined;
  /** Undefined until a lock is asked for. */
  locks: QueueLocks | undefined;
  dedup = new LinkedMap<string, DedupEntry>();

  // The ring of members that may dispatch, served round-robin.
  #ringHead: Queue | undefined;
  #ringTail: Queue | undefined;
  /** Number of members in the ring. */
  ringSize = 0;
  /** Noisy groups taken out of the ring. They are served only when the ring is empty. */
  #noisy: Set<Queue> | undefined;

  readonly waiters = new LinkedList<Waiter>();
  /** Messages picked for receives whose bodies are being read. They will be in flight soon. */
  reading = 0;
  /** The sum of its members' `picked`. */
  picked = 0;
  readonly consumers: ConsumerState[] = [];
  /** Undefined until the first receive or consumer. */
  receivers: Receivers | undefined;
  /** Number of consumers that do not accept early dispatch. */
  lateConsumers = 0;
  /** Undefined until the first consumer. */
  rotation: Rotation | undefined;
  /** Consecutive early messages that were acked slowly, and how many more to sync at once as a result. */
  slowAcks = 0;
  syncsAtOnce = 0;
  /** In a cluster: the next leader gives out no sequence below this one. See `checkReservation`. */
  reservedBelow = 0;
  /** The single active consumer, among those that asked for `single`. */
  active: ConsumerState | undefined;
  /** The active consumer gets no more messages, because a consumer of higher priority waits to replace it. */
  isHandingOver = false;
  /** The turns since the oldest message last had one. See `OrderingSettings.priorityTurns`. */
  priorityTurns = 0;
  /** Resolves when the last rewind that was asked for has ended. Dispatch is paused until then. */
  rewinding: Promise<void> | undefined;
  /** During a rewind: the sequences of the messages removed since it began. */
  departed: Set<number> | undefined;
  /** Above zero: messages with lower sequences count as removed, but are still in the lists. */
  rewoundBelow = 0;
  /** The sum of its members' `unsyncedAcks`. */
  unsyncedAcks = 0;
  /** In a queue with priorities or expiry at the front: the slots that have been enqueued since its dispatch last finished. */
  newlyEnqueued: number[] | undefined;
  #isDirty = false;
  /** False until it has a receiver, or a limit that waits for a dispatch. A queue that only stores messages is never dispatched. */
  #isAttended = false;

  /** Unix ms of the last receive; 0 = none yet. */
  lastReceiveAt = 0;
  /** Unix ms when a waiting receive or a lock last ended. */
  lastWaitEndedAt = 0;
  ready = 0;
  /** Unix ms when `ready` last rose from zero. */
  readySince = 0;
  /** The body bytes of the ready messages of all members. */
  readyBytes = 0;
  /** The part of `bytes` that is not in the store. A dead letter stays there, even in a queue that is not durable. */
  bytesInMemory = 0;
  bodyBytes = 0;
  sent = 0;
  movedIn = 0;
  delivered = 0;
  acknowledged = 0;
  returned = 0;
  expired = 0;
  deadLettered = 0;
  /** Undefined until its first drop. */
  dropped: Map<DropReason, number> | undefined;
  /** See `QueueSample.lastRefusal`. */
  lastRefusal: { readonly sender: string; readonly bytes: number } | undefined;

  constructor(
    id: number,
    name: ChannelName,
    settings: QueueSettings,
    { table, mintId }: Pick<GroupedQueue, 'table' | 'mintId'>,
  ) {
    super();
    this.table = table;
    this.mintId = mintId;
    this.#settings = settings;
    this.setSettings(settings);
    this.base = new Queue(id, name, this);
  }

  get settings(): QueueSettings {
    return this.#settings;
  }

  get hasGroupKey(): boolean {
    return this.#hasGroupKey;
  }

  /** The setting `expiry`, where it applies. */
  get expiry(): QueueSettings['expiry'] {
    return this.#expiry;
  }

  /** Only for `Directory.setSettings`. */
  setSettings(settings: QueueSettings): void {
    this.#settings = settings;
    this.#hasGroupKey = settings.groupKey !== undefined;
    this.#expiry = this.#hasGroupKey ? undefined : settings.expiry;
  }

  get isRewinding(): boolean {
    return this.rewinding !== undefined;
  }

  /** Whether a dispatch is due at the end of this tick, or is in the middle of offering new messages. */
  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Call it before the message leaves its state. A late acknowledgement finds no lease, and counts for no consumer. */
  countAcknowledged(slot: number): void {
    const { table } = this;
    this.acknowledged++;
    if (table.state(slot) !== State.inFlight) return;
    const counts = this.receivers?.countsOf(table.holder(slot));
    if (counts === undefined) return;
    counts.acknowledged++;
    counts.highestAcknowledged = Math.max(counts.highestAcknowledged, table.sequence(slot));
  }

  /** Call it before the message leaves its state. See `QueueStats.returned`. */
  countReturned(slot: number): void {
    const { table } = this;
    if (table.state(slot) !== State.inFlight) return;
    this.returned++;
    const counts = this.receivers?.countsOf(table.holder(slot));
    if (counts !== undefined) counts.returned++;
  }

  /** From now on, a change of the queue causes a dispatch. */
  attend(): void {
    this.#isAttended = true;
  }

  /** Returns whether the caller must schedule a dispatch. See `QueueStore.touch`. */
  markDirty(): boolean {
    if (this.#isDirty || !this.#isAttended) return false;
    this.#isDirty = true;
    return true;
  }

  markClean(): void {
    this.#isDirty = false;
  }

  /** Runs a dispatch in several steps. The changes between the steps schedule no further dispatch. */
  dispatchInSteps(steps: () => void): void {
    this.#isDirty = true;
    steps();
    this.#isDirty = false;
  }

  /** The ready messages that count against the queue's length limits. Groups with names of their own have their own limits. */
  get limited(): { readonly ready: number; readonly readyBytes: number } {
    return this.keyed === undefined ? this.base : this;
  }

  /** See `QueueStats.isBlocked`. */
  get isBlocked(): boolean {
    return this.keyed?.isOutdated === false && this.base.isOrdered && this.ringSize + this.base.ready === 0;
  }

  /** Adds a member that may dispatch to the end of the ring. A locked group is served through its lock instead. */
  enroll(member: Queue): void {
    member.lock?.wake();
    if (member.inRing || !member.eligible) return;
    if (this.ringSize > 2 * this.members.size + RING_SLACK) this.#dropDeleted();
    this.#append(member);
  }

  /**
   * Runs `action`, and moves the members that it enrolls to the front of the ring, in that order, because they have not used
   * their turn.
   */
  keepingTurns(action: () => void): void {
    const last = this.#ringTail;
    action();
    const first = last?.ringNext;
    if (last === undefined || first === undefined) return;
    (this.#ringTail as Queue).ringNext = this.#ringHead;
    last.ringNext = undefined;
    this.#ringHead = first;
    this.#ringTail = last;
  }

  /**
   * Removes the deleted groups from the ring. If all groups are locked by name, no receiver goes round the ring, so nothing
   * else would remove them.
   */
  #dropDeleted(): void {
    let member = this.#ringHead;
    this.#ringHead = this.#ringTail = undefined;
    this.ringSize = 0;
    while (member !== undefined) {
      const next: Queue | undefined = member.ringNext;
      member.ringNext = undefined;
      member.inRing = false;
      if (!member.deleted) this.#append(member);
      member = next;
    }
  }

  #append(member: Queue): void {
    member.inRing = true;
    member.ringNext = undefined;
    if (this.#ringTail === undefined) this.#ringHead = member;
    else this.#ringTail.ringNext = member;
    this.#ringTail = member;
    this.ringSize++;
  }

  /** Takes the next member to serve, or undefined if none may dispatch. */
  nextMember(): Queue | undefined {
    if (this.#noisy !== undefined) this.#hush(this.#noisy);
    for (;;) {
      const member = this.#ringHead;
      if (member === undefined) return this.#noisy === undefined ? undefined : this.#leastNoisy(this.#noisy);
      this.#ringHead = member.ringNext;
      this.ringSize--;
      if (this.#ringHead === undefined) this.#ringTail = undefined;
      member.ringNext = undefined;
      member.inRing = false;
      if (!member.eligible) continue;
      if (!member.isNoisy) return member;
      member.inRing = true;
      (this.#noisy ??= new Set()).add(member);
    }
  }

  /** Returns groups that are no longer noisy to the ring. At most nine can exceed 10 %, so this is cheap. */
  #hush(noisy: Set<Queue>): void {
    for (const member of noisy) {
      if (member.eligible && member.isNoisy) continue;
      noisy.delete(member);
      member.inRing = false;
      this.enroll(member);
    }
    if (noisy.size === 0) this.#noisy = undefined;
  }

  #leastNoisy(noisy: Set<Queue>): Queue | undefined {
    let least: Queue | undefined;
    for (const member of noisy) {
      if (least === undefined || member.inFlight + member.picked < least.inFlight + least.picked)
        least = member;
    }
    if (least === undefined) return undefined;
    noisy.delete(least);
    least.inRing = false;
    return least;
  }
}
