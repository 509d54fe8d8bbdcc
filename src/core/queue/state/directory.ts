import { isDeepStrictEqual } from 'node:util';
import { IdTable } from '../../../base/id-table.ts';
import { LinkedMap } from '../../../base/linked-map.ts';
import { isInternal, type ChannelName } from '../../channel-name.ts';
import { mintIdOf } from '../../message-codec.ts';
import { queueOfGroup, TAKEN_SUFFIX, type ChannelNames } from '../../group-names.ts';
import { COUNTED_EVENTS } from './counted-events.ts';
import { GroupedQueue } from './grouped-queue.ts';
import { Queue } from './queue.ts';
import type { MessageTable } from './message-table.ts';
import type { QueueSettings } from '../../queue-types.ts';
import type { MeteredChannel } from '../../storage-quotas/tally.ts';

/** Most names of deleted queues to remember. The oldest are forgotten first. */
const RETIRED_MAX = 10_000;

/** Epoch for clock-based sequences, which leave room for 100,000 messages a second in each queue. */
const COUNTING_SINCE_MS = 1_700_000_000_000;
const SEQUENCES_PER_MS = 100;

/** Indexes queues and message groups by id and by name. `QueueStore` holds their messages. */
export class Directory {
  readonly byId = new IdTable<Queue>();
  readonly byName = new Map<string, Queue>();
  /** Set before the first queue is created. */
  partition = 0;
  /** Enters a new queue or log in its storage quotas. Undefined if there are none, and during recovery. */
  meter: ((channel: MeteredChannel, name: ChannelName) => void) | undefined;
  /** Number of queues, not counting message groups. */
  groupedQueues = 0;
  /** The counts of deleted queues, so that the broker's totals never fall. */
  readonly deletedQueueEvents = {
    sent: 0,
    delivered: 0,
    acknowledged: 0,
    returned: 0,
    expired: 0,
    deadLettered: 0,
  };
  /** The group separators in use, each with the number of queues that use it. */
  readonly separators = new Map<string, number>();
  readonly names: ChannelNames = {
    separators: () => this.separators.keys(),
    hasSeparator: (name, separator) => {
      const queue = this.byName.get(name);
      return queue?.isGroup === false && queue.groupedQueue.settings.subChannelMarks.includes(separator);
    },
  };
  /**
   * The groups with a second separator in their name, by the name of the queue that would own the group's name if it
   * existed.
   */
  readonly #contested = new Map<string, Set<Queue>>();
  /** Ids of removed message groups. They are reused, because groups can be very short-lived. */
  freeIds: number[] = [];
  /** Next sequences of deleted queues, so that old tokens never match a new queue of the same name. */
  readonly retired = new LinkedMap<string, number>();
  /** A sequence higher than any that an earlier process can have assigned. */
  #firstOfLife = 1;
  /** Consecutive queues usually have equal settings. Sharing one object keeps it in the CPU cache. */
  #lastSettings: QueueSettings | undefined;
  #hasForgotten = false;
  readonly #table: MessageTable;

  constructor(table: MessageTable) {
    this.#table = table;
  }

  /** Call when the process starts. */
  begin(now: number): void {
    this.#firstOfLife = Math.max(1, (now - COUNTING_SINCE_MS) * SEQUENCES_PER_MS);
  }

  /**
   * After a crash, skips the sequences that may have been dispatched but not journaled. If they were reused,
   * an old token could settle a different message.
   */
  passOverLost(): void {
    for (const { isGroup, groupedQueue } of this.byId.values())
      if (!isGroup) groupedQueue.nextSequence = Math.max(groupedQueue.nextSequence, this.#firstOfLife);
  }

  /**
   * Like `passOverLost`, after a loss of data. Queues that are created from now on skip sequences too, because they may have
   * existed before the loss.
   */
  passOverForgotten(): void {
    this.#hasForgotten = true;
    this.passOverLost();
  }

  createQueue(id: number, name: ChannelName, settings: QueueSettings): Queue {
    if (this.#lastSettings === undefined || !isDeepStrictEqual(this.#lastSettings, settings))
      this.#lastSettings = settings;
    const groupedQueue = new GroupedQueue(id, name, this.#lastSettings, {
      table: this.#table,
      mintId: mintIdOf(id, this.partition),
    });
    // A non-durable queue leaves no record of its sequences, so it starts from the clock.
    groupedQueue.nextSequence = Math.max(
      this.retired.get(name) ?? 1,
      settings.durable && !this.#hasForgotten ? 1 : this.#firstOfLife,
    );
    this.#adopt(groupedQueue.base);
    this.meter?.(groupedQueue, name);
    this.groupedQueues++;
    this.#countSeparators(settings.subChannelMarks, 1);
    this.#claimNames(name);
    return groupedQueue.base;
  }

  createGroup(id: number, name: ChannelName, groupedQueue: GroupedQueue): Queue {
    const member = new Queue(id, name, groupedQueue);
    this.#adopt(member);
    // An encoded group id has no dots, so the last dot normally belongs to the separator.
    const groupAt = groupedQueue.base.name.length + (groupedQueue.settings.subChannelMarks[0]?.length ?? 0);
    if (!name.includes('.', groupAt)) return member;
    const claimants = this.#claimants(member);
    for (const queue of claimants)
      this.#contested.getOrInsertComputed(queue, () => new Set<Queue>()).add(member);
    for (const queue of claimants) if (this.byName.get(queue)?.isGroup === false) this.#claimNames(queue);
    return member;
  }

  /** See `KeyedGroups`. A group from a checkpoint has lost its key. */
  createKeyedGroup(id: number, groupedQueue: GroupedQueue, key: string | null = null): Queue {
    const member = new Queue(id, groupedQueue.base.name, groupedQueue);
    member.key = key;
    this.byId.set(id, member);
    groupedQueue.members.add(member);
    groupedQueue.keyed?.byKey.set(key, member);
    return member;
  }

  #adopt(queue: Queue): void {
    this.byId.set(queue.id, queue);
    this.byName.set(queue.name, queue);
    queue.groupedQueue.members.add(queue);
  }

  setSettings(groupedQueue: GroupedQueue, settings: QueueSettings): void {
    this.#countSeparators(groupedQueue.settings.subChannelMarks, -1);
    const { keyed, base } = groupedQueue;
    if (keyed !== undefined && !isDeepStrictEqual(groupedQueue.settings.groupKey, settings.groupKey))
      keyed.isOutdated = true;
    const mayUnblockGroups = groupedQueue.settings.subChannels !== settings.subChannels;
    groupedQueue.setSettings(settings);
    for (const member of mayUnblockGroups ? groupedQueue.members : [base]) groupedQueue.enroll(member);
    this.#countSeparators(settings.subChannelMarks, 1);
    this.#claimNames(groupedQueue.base.name);
  }

  #countSeparators(separators: readonly string[], by: number): void {
    for (const separator of separators) {
      const count = (this.separators.get(separator) ?? 0) + by;
      if (count > 0) this.separators.set(separator, count);
      else this.separators.delete(separator);
    }
  }

  /** The queue of which `name` is, or would be, a message group. Undefined for the name of a queue. */
  groupedQueueOf(name: string): GroupedQueue | undefined {
    const known = this.byName.get(name);
    if (known !== undefined) return known.isGroup ? known.groupedQueue : undefined;
    return this.#groupedQueueByName(name);
  }

  #groupedQueueByName(name: string): GroupedQueue | undefined {
    const queue = queueOfGroup(name, this.names);
    return queue === undefined ? undefined : this.byName.get(queue)?.groupedQueue;
  }

  /** The queues, existing or not, that have a better claim to this group's name than its own queue. */
  #claimants({ name, groupedQueue }: Queue): readonly string[] {
    const { length } = groupedQueue.base.name;
    return groupedQueue.settings.subChannelMarks
      .map((separator) => name.slice(0, Math.max(name.lastIndexOf(separator), 0)))
      .filter((queue) => queue.length > length);
  }

  /**
   * Renames other queues' groups whose names now belong to this queue. Earlier versions stored messages for
   * `x.k` in such groups of `x`, where they stay. Replay repeats the renaming, so it needs no record.
   */
  #claimNames(queue: string): void {
    for (const member of [...(this.#contested.get(queue) ?? [])]) {
      if (this.#groupedQueueByName(member.name) === member.groupedQueue) continue;
      const { base, settings } = member.groupedQueue;
      const separator =
        settings.subChannelMarks.find((one) => member.name.startsWith(one, base.name.length)) ?? '';
      const groupAt = base.name.length + separator.length;
      let name = member.name.slice(0, groupAt) + member.name.slice(groupAt).replaceAll('.', '%2E');
      while (this.byName.has(name)) name += TAKEN_SUFFIX;
      this.#dropName(member);
      member.name = name as ChannelName;
      this.byName.set(name, member);
    }
  }

  #dropName(queue: Queue): void {
    if (this.byName.get(queue.name) === queue) this.byName.delete(queue.name);
    if (this.#contested.size === 0) return;
    for (const claimant of this.#claimants(queue)) {
      const members = this.#contested.get(claimant);
      if (members?.delete(queue) === true && members.size === 0) this.#contested.delete(claimant);
    }
  }

  /** Removes an emptied queue with all its message groups. */
  forgetGroupedQueue(groupedQueue: GroupedQueue): void {
    if (!groupedQueue.base.deleted) this.groupedQueues--;
    if (!groupedQueue.base.deleted && !isInternal(groupedQueue.base.name))
      for (const event of COUNTED_EVENTS) this.deletedQueueEvents[event] += groupedQueue[event];
    for (const member of groupedQueue.members) this.forget(member);
    this.#countSeparators(groupedQueue.settings.subChannelMarks, -1);
    groupedQueue.setMeter(undefined);
    this.#retire(groupedQueue);
  }

  /** Removes one message group, or the base of a grouped queue. */
  forget(queue: Queue): void {
    queue.deleted = true;
    if (this.byId.get(queue.id) === queue) this.byId.delete(queue.id);
    // The id must not be reused while a pending or picked message still refers to it.
    if (queue.isGroup && queue.arriving + queue.picked === 0) this.freeIds.push(queue.id);
    const byKey = queue.groupedQueue.keyed?.byKey;
    if (queue.key === undefined) this.#dropName(queue);
    else if (byKey?.get(queue.key) === queue) byKey.delete(queue.key);
    queue.groupedQueue.members.delete(queue);
  }

  #retire(groupedQueue: GroupedQueue): void {
    const { name } = groupedQueue.base;
    this.retired.delete(name);
    if (groupedQueue.nextSequence === 1) return;
    this.retired.set(name, groupedQueue.nextSequence);
    this.retired.trim(RETIRED_MAX);
  }
}
