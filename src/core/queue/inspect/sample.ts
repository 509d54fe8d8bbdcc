import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type { GroupHead, Holding, MessageMark, QueueSample, SampledMessage } from '../../progress-types.ts';
import type { QueueSettings } from '../../queue-types.ts';
import type { NamedConsumer } from '../../waiting-types.ts';
import { messageIn } from '../reports/reporting.ts';
import { oldestEnqueuedAt } from '../state/activity.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import { groupIdOf } from './groups.ts';
import { EXAMINED_MAX, QueueLeases } from './queue-leases.ts';

/** Most ordered groups in one sample. */
const GROUP_HEADS_MAX = 1_000;
const NONE: readonly never[] = [];

interface Tally {
  count: number;
  firstSlot: number;
  firstSequence: number;
  lastSequence: number;
  sequenceSum: number;
}

/** Reads a queue's counters and looks once at each lease. It changes nothing. See `OpenBroker.sampleQueue`. */
export class LiveQueueSample implements QueueSample {
  readonly channel: ChannelName;
  readonly settings: QueueSettings;
  readonly ready: number;
  readonly inFlight: number;
  readonly limited: QueueSample['limited'];
  readonly delivered: number;
  readonly acknowledged: number;
  readonly deadLettered: number;
  readonly renewed: number;
  readonly dropped: QueueSample['dropped'];
  readonly lastRefusal: QueueSample['lastRefusal'];
  readonly hasReceivers: boolean;
  readonly lastReceiveAt: number;
  holdings: readonly Holding[] = NONE;
  groupHeads: readonly GroupHead[] = NONE;
  mostDelivered: SampledMessage | undefined;
  readonly #core: CoreContext;
  readonly #queue: GroupedQueue;
  #leases: QueueLeases | undefined;

  constructor(core: CoreContext, queue: GroupedQueue) {
    this.#core = core;
    this.#queue = queue;
    this.channel = queue.base.name;
    this.settings = queue.settings;
    this.ready = queue.ready;
    this.inFlight = queue.inFlight.size;
    this.limited = queue.limited;
    this.delivered = queue.delivered;
    this.acknowledged = queue.acknowledged;
    this.deadLettered = queue.deadLettered;
    this.renewed = queue.renewed;
    this.dropped = queue.dropped && new Map(queue.dropped);
    this.lastRefusal = queue.lastRefusal;
    const lockUsers = queue.locks === undefined ? 0 : queue.locks.acquirers.size + queue.locks.held.size;
    this.hasReceivers = queue.consumers.length + queue.waiters.size + lockUsers > 0;
    this.lastReceiveAt = queue.lastReceiveAt;
    if (this.inFlight + (queue.locks?.held.size ?? 0) === 0) {
      // Look at the first ready message too. A message that crashes its consumer spends most of its time waiting for the
      // next consumer.
      const { head = -1 } = queue.base.lists.find((list) => list.head >= 0) ?? {};
      if (head >= 0 && core.queues.table.count(head) > 0)
        this.mostDelivered = this.#mostDeliveredAmong([head]);
      return;
    }
    const slots = queue.inFlight.sample(EXAMINED_MAX);
    this.holdings = this.#holdingsAmong(slots);
    this.mostDelivered = this.#mostDeliveredAmong(slots);
    if (queue.members.size > 1) this.groupHeads = this.#groupHeadsAmong(slots);
  }

  find({ slot, enqueuedAt }: MessageMark): SampledMessage | undefined {
    const { table, byId } = this.#core.queues;
    if (slot >= table.end || table.state(slot) === State.free || table.state(slot) === State.groupState)
      return undefined;
    const isSame =
      table.enqueuedAt(slot) === enqueuedAt && byId.get(table.queue(slot))?.groupedQueue === this.#queue;
    return isSame ? this.#messageAt(slot) : undefined;
  }

  holderOf({ slot, lease }: SampledMessage): NamedConsumer | undefined {
    const { lock } = this.#core.queues.queueOf(slot);
    if (lock !== undefined || lease === undefined) return lock?.holder;
    return (this.#leases ??= new QueueLeases(this.#core, this.#queue)).receiverOf(lease.holder);
  }

  namesOf({ slot }: SampledMessage): ReturnType<QueueSample['namesOf']> {
    const view = this.#core.events.viewOf(this.channel);
    const message = messageIn(this.#core, slot);
    const group = this.#core.queues.queueOf(slot);
    return {
      messageId: message && view.idOf(message),
      group: group.isGroup && group.key === undefined ? groupIdOf(view, group) : (group.key ?? undefined),
    };
  }

  oldestEnqueuedAt(): number {
    return oldestEnqueuedAt(this.#queue, this.#core.queues.table);
  }

  #holdingsAmong(slots: readonly number[]): Holding[] {
    const { table } = this.#core.queues;
    const tallies = new Map<number, Tally>();
    for (const slot of slots) {
      if (this.#hasDeadline(slot)) continue;
      const sequence = table.sequence(slot);
      let tally = tallies.get(table.holder(slot));
      if (tally === undefined) {
        tally = { count: 0, firstSlot: slot, firstSequence: sequence, lastSequence: 0, sequenceSum: 0 };
        tallies.set(table.holder(slot), tally);
      }
      tally.count++;
      tally.sequenceSum += sequence;
      tally.lastSequence = Math.max(tally.lastSequence, sequence);
      if (sequence >= tally.firstSequence) continue;
      tally.firstSlot = slot;
      tally.firstSequence = sequence;
    }
    return Array.from(tallies, ([holder, { count, firstSlot, lastSequence, sequenceSum }]) => ({
      holder,
      count,
      first: this.#messageAt(firstSlot),
      lastSequence,
      sequenceSum,
    }));
  }

  /**
   * The message with the most deliveries, apart from postponed messages. In a tie the oldest wins, because the later
   * messages of an ordered batch are requeued with the oldest.
   */
  #mostDeliveredAmong(slots: readonly number[]): SampledMessage | undefined {
    const { table } = this.#core.queues;
    let most = -1;
    for (const slot of slots) {
      const lead = most < 0 ? 1 : table.count(slot) - table.count(most);
      const isAhead = lead > 0 || (lead === 0 && table.sequence(slot) < table.sequence(most));
      if (isAhead && !this.#wasPostponed(slot)) most = slot;
    }
    return most < 0 ? undefined : this.#messageAt(most);
  }

  #groupHeadsAmong(slots: readonly number[]): GroupHead[] {
    const { queues } = this.#core;
    const { table } = queues;
    const heads = new Map<Queue, number>();
    for (const slot of slots) {
      const group = queues.queueOf(slot);
      if (!group.isGroup || !group.isOrdered || group.ready + group.inFlight < 2) continue;
      if (table.count(slot) === 1 && this.#hasDeadline(slot)) continue;
      const head = heads.get(group);
      if (head === undefined || table.sequence(slot) < table.sequence(head)) heads.set(group, slot);
    }
    for (const { group } of this.#queue.locks?.held ?? [])
      if (group.inFlight === 0 && group.front >= 0) heads.set(group, group.front);
    return [...heads]
      .sort(([, a], [, b]) => table.sequence(a) - table.sequence(b))
      .slice(0, GROUP_HEADS_MAX)
      .map(([{ ready, inFlight, lock }, slot]) => ({
        message: this.#messageAt(slot),
        waiting: ready + Math.max(inFlight - 1, 0),
        lockEndsAt: lock?.endsAt,
      }));
  }

  #messageAt(slot: number): SampledMessage {
    const { table } = this.#core.queues;
    const ownLimit = table.extras.get(slot)?.maxReceiveCount ?? 0;
    return {
      slot,
      enqueuedAt: table.enqueuedAt(slot),
      sequence: table.sequence(slot),
      deliveries: table.count(slot),
      receives: table.receives(slot),
      deliveryLimit: ownLimit > 0 ? ownLimit : (this.settings.deadLetter?.maxReceiveCount ?? 0),
      wasPostponed: this.#wasPostponed(slot),
      lease:
        table.state(slot) === State.inFlight
          ? { holder: table.holder(slot), hasDeadline: this.#hasDeadline(slot) }
          : undefined,
    };
  }

  /** A lease in a locked group ends with the lock. */
  #hasDeadline(slot: number): boolean {
    const { queues } = this.#core;
    if (queues.deadlines.of(slot) !== undefined) return true;
    return this.#queue.locks !== undefined && queues.queueOf(slot).lock !== undefined;
  }

  /**
   * Whether the message was requeued with a delay. Such a delay ends after the first delivery, whereas a sender's delay ends
   * before it.
   */
  #wasPostponed(slot: number): boolean {
    const { table } = this.#core.queues;
    const delayedTo = table.extras.size > 0 ? (table.extras.get(slot)?.delayedTo ?? 0) : 0;
    return delayedTo > table.enqueuedAt(slot) + (table.chunk(slot).firstReceived[table.index(slot)] ?? 0);
  }
}
