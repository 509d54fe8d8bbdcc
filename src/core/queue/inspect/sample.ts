import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type {
  CountedConsumer,
  GroupHead,
  Holding,
  MessageMark,
  QueueSample,
  SampledMessage,
} from '../../progress-types.ts';
import type { QueueSettings } from '../../queue-types.ts';
import type { NamedConsumer } from '../../waiting-types.ts';
import { hasRoomFor } from '../limits/room.ts';
import { messageIn } from '../reports/reporting.ts';
import { oldestEnqueuedAt } from '../state/activity.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { State } from '../state/message-table.ts';
import { groupIdOf } from './groups.ts';
import { EXAMINED_MAX } from './queue-leases.ts';

/** Most ordered groups in one sample. */
const GROUP_HEADS_MAX = 1_000;
/** The search for retries looks at this many delayed messages from each end of their list. */
const DELAYED_EXAMINED_MAX = 2_000;
const NONE: readonly never[] = [];

interface Tally {
  count: number;
  unpassed: number;
  first: number;
  last: number;
}

/** Reads a queue's counters and looks once at each lease. It changes nothing. See `OpenBroker.sampleQueue`. */
export class LiveQueueSample implements QueueSample {
  readonly channel: ChannelName;
  readonly settings: QueueSettings;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  readonly limited: QueueSample['limited'];
  readonly delivered: number;
  readonly acknowledged: number;
  readonly deadLettered: number;
  readonly returned: number;
  readonly dropped: QueueSample['dropped'];
  readonly lastRefusal: QueueSample['lastRefusal'];
  readonly hasReceivers: boolean;
  readonly lastReceiveAt: number;
  holdings: readonly Holding[] = NONE;
  groupHeads: readonly GroupHead[] = NONE;
  mostDelivered: SampledMessage | undefined;
  repeated = 0;
  readonly #core: CoreContext;
  readonly #queue: GroupedQueue;

  constructor(core: CoreContext, queue: GroupedQueue) {
    this.#core = core;
    this.#queue = queue;
    this.channel = queue.base.name;
    this.settings = queue.settings;
    this.ready = queue.ready;
    this.delayed = queue.delayed.count;
    this.inFlight = queue.inFlight.size;
    this.limited = queue.limited;
    this.delivered = queue.delivered;
    this.acknowledged = queue.acknowledged;
    this.deadLettered = queue.deadLettered;
    this.returned = queue.returned;
    this.dropped = queue.dropped && new Map(queue.dropped);
    this.lastRefusal = queue.lastRefusal;
    const lockUsers = queue.locks === undefined ? 0 : queue.locks.acquirers.size + queue.locks.held.size;
    this.hasReceivers = queue.consumers.length + queue.waiters.size + lockUsers > 0;
    this.lastReceiveAt = queue.lastReceiveAt;
    if (this.ready + this.delayed + this.inFlight === 0) return;
    const leased = queue.inFlight.sample(EXAMINED_MAX);
    const slots = [...leased, ...this.#retries(), ...this.#returnedFronts()];
    this.holdings = this.#holdingsAmong(leased);
    if (queue.members.size > 1) this.groupHeads = this.#groupHeadsAmong(slots);
    this.#countDeliveries(slots);
  }

  hasRoomFor(bytes: number): boolean {
    return hasRoomFor(this.#core.queues, this.#queue, bytes);
  }

  consumers(): Iterable<CountedConsumer> {
    return this.#queue.receivers?.allCounts() ?? NONE;
  }

  consumersWithTakenLeases(): readonly CountedConsumer[] {
    return this.#queue.consumers.flatMap(({ holder, credit, creditBytes }) => {
      const counts = credit <= 0 || creditBytes <= 0 ? this.countsOf(holder) : undefined;
      return counts !== undefined && counts.taken > 0 ? [counts] : [];
    });
  }

  countsOf(holder: number): CountedConsumer | undefined {
    return this.#queue.receivers?.countsOf(holder);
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
    return this.countsOf(lease.holder);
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

  attributeOf({ slot }: SampledMessage, name: string): string | undefined {
    const message = messageIn(this.#core, slot);
    return message && this.#core.events.viewOf(this.channel).contentOf(message).attributes.get(name);
  }

  oldestEnqueuedAt(): number {
    return oldestEnqueuedAt(this.#queue, this.#core.queues.table);
  }

  /** The first ready message of the queue and of its oldest groups, if it has been delivered. It may wait there for the next consumer. */
  #returnedFronts(): number[] {
    const { table } = this.#core.queues;
    const fronts: number[] = [];
    for (const { front } of this.#queue.members
      .values()
      .take(this.#queue.returned === 0 ? 1 : GROUP_HEADS_MAX))
      if (front >= 0 && table.count(front) > 0) fronts.push(front);
    return fronts;
  }

  /** The delayed messages that have been delivered, and will be again. */
  #retries(): ReadonlySet<number> {
    const { queues } = this.#core;
    const { table } = queues;
    const { delayed, returned } = this.#queue;
    const retries = new Set<number>();
    const steps = returned === 0 ? 0 : Math.min(Math.ceil(delayed.count / 2), DELAYED_EXAMINED_MAX);
    let early = delayed.head;
    let late = delayed.tail;
    for (let step = 0; step < steps; step++) {
      for (const slot of [early, late])
        if (table.count(slot) > 0 && !queues.isParked(slot)) retries.add(slot);
      early = table.next(early);
      late = table.chunk(late).prev[table.index(late)] as number;
    }
    return retries;
  }

  #holdingsAmong(slots: readonly number[]): Holding[] {
    const { table } = this.#core.queues;
    const tallies = new Map<number, Tally>();
    for (const slot of slots) {
      if (this.#hasDeadline(slot)) continue;
      const sequence = table.sequence(slot);
      const holder = table.holder(slot);
      let tally = tallies.get(holder);
      if (tally === undefined)
        tallies.set(holder, (tally = { count: 0, unpassed: 0, first: slot, last: slot }));
      tally.count++;
      if (sequence > (this.countsOf(holder)?.highestAcknowledged ?? 0)) tally.unpassed++;
      if (sequence < table.sequence(tally.first)) tally.first = slot;
      if (sequence > table.sequence(tally.last)) tally.last = slot;
    }
    return Array.from(tallies, ([holder, { count, unpassed, first, last }]) => ({
      holder,
      count,
      unpassed,
      first: this.#messageAt(first),
      last: this.#messageAt(last),
    }));
  }

  /** In a tie the oldest message wins, because the later messages of an ordered batch are requeued with the oldest. */
  #countDeliveries(slots: readonly number[]): void {
    const { table } = this.#core.queues;
    let most = -1;
    for (const slot of slots) {
      if (table.count(slot) > 1 || table.state(slot) !== State.inFlight) this.repeated++;
      const lead = most < 0 ? 1 : table.count(slot) - table.count(most);
      if (lead > 0 || (lead === 0 && table.sequence(slot) < table.sequence(most))) most = slot;
    }
    if (most >= 0) this.mostDelivered = this.#messageAt(most);
  }

  #groupHeadsAmong(slots: readonly number[]): GroupHead[] {
    const { queues } = this.#core;
    const { table } = queues;
    const heads = new Map<Queue, number>();
    for (const slot of slots) {
      const group = queues.queueOf(slot);
      if (!group.isGroup || !group.isOrdered || group.ready + group.inFlight + group.held < 2) continue;
      if (table.count(slot) === 1 && this.#hasDeadline(slot)) continue;
      const head = heads.get(group);
      if (head === undefined || table.sequence(slot) < table.sequence(head)) heads.set(group, slot);
    }
    for (const { group } of this.#queue.locks?.held ?? [])
      if (group.inFlight + group.held === 0 && group.front >= 0) heads.set(group, group.front);
    return [...heads]
      .sort(([, a], [, b]) => table.sequence(a) - table.sequence(b))
      .slice(0, GROUP_HEADS_MAX)
      .map(([{ ready, inFlight, held, lock }, slot]) => ({
        message: this.#messageAt(slot),
        waiting: lock !== undefined && inFlight + held === 0 ? ready : ready + inFlight + held - 1,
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
}
