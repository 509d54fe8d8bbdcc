import { isDeepStrictEqual } from 'node:util';
import { IdTable } from '../../../base/id-table.js';
import { LinkedMap } from '../../../base/linked-map.js';
import { isInternal, type ChannelName } from '../../channel-name.js';
import { mintIdOf } from '../../message-codec.js';
import { queueOfSubChannel, TAKEN_SUFFIX, type ChannelNames } from '../../group-names.js';
import { COUNTED_EVENTS } from './counted-events.js';
import { Family, Queue } from './grouped-queue.js';
import type { QueueSettings } from '../../queue-types.js';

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
  /** Number of queues, not counting message groups. */
  families = 0;
  /** The counts of deleted queues, so that the broker's totals never fall. */
  readonly deletedQueueEvents = { sent: 0, delivered: 0, acknowledged: 0, expired: 0, deadLettered: 0 };
  /** The group separators in use, each with the number of queues that use it. */
  readonly marks = new Map<string, number>();
  readonly names: ChannelNames = {
    marks: () => this.marks.keys(),
    hasMark: (name, mark) => {
      const queue = this.byName.get(name);
      return queue?.isSubChannel === false && queue.family.settings.subChannelMarks.includes(mark);
    },
  };
  /** Groups with a second separator in their name, by the queue that would have a better claim to it. */
  readonly #contested = new Map<string, Set<Queue>>();
  /** Ids of removed message groups. They are reused, because groups can be very short-lived. */
  freeIds: number[] = [];
  /** Next sequences of deleted queues, so that old tokens never match a new queue of the same name. */
  readonly retired = new LinkedMap<string, number>();
  /** A sequence higher than any that an earlier process can have assigned. */
  #firstOfLife = 1;
  /** Consecutive queues usually have equal settings. Sharing one object keeps it in the CPU cache. */
  #lastSettings: QueueSettings | undefined;

  /** Call when the process starts. */
  begin(now: number): void {
    this.#firstOfLife = Math.max(1, (now - COUNTING_SINCE_MS) * SEQUENCES_PER_MS);
  }

  /**
   * After a crash, skips the sequences that may have been dispatched but not journaled. If they were reused,
   * an old token could settle a different message.
   */
  passOverLost(): void {
    for (const { isSubChannel, family } of this.byId.values())
      if (!isSubChannel) family.nextSequence = Math.max(family.nextSequence, this.#firstOfLife);
  }

  createQueue(id: number, name: ChannelName, settings: QueueSettings): Queue {
    if (this.#lastSettings === undefined || !isDeepStrictEqual(this.#lastSettings, settings))
      this.#lastSettings = settings;
    const family = new Family(id, name, this.#lastSettings, mintIdOf(id, this.partition));
    // A non-durable queue leaves no record of its sequences, so it starts from the clock.
    family.nextSequence = Math.max(this.retired.get(name) ?? 1, settings.durable ? 1 : this.#firstOfLife);
    this.#adopt(family.base);
    this.families++;
    this.#countMarks(settings.subChannelMarks, 1);
    this.#claimNames(name);
    return family.base;
  }

  createSubChannel(id: number, name: ChannelName, family: Family): Queue {
    const member = new Queue(id, name, family);
    this.#adopt(member);
    // An encoded group id has no dots, so the last dot normally belongs to the separator.
    const groupAt = family.base.name.length + (family.settings.subChannelMarks[0]?.length ?? 0);
    if (!name.includes('.', groupAt)) return member;
    const claimants = this.#claimants(member);
    for (const queue of claimants)
      this.#contested.set(queue, (this.#contested.get(queue) ?? new Set<Queue>()).add(member));
    for (const queue of claimants)
      if (this.byName.get(queue)?.isSubChannel === false) this.#claimNames(queue);
    return member;
  }

  #adopt(queue: Queue): void {
    this.byId.set(queue.id, queue);
    this.byName.set(queue.name, queue);
    queue.family.members.add(queue);
  }

  setSettings(family: Family, settings: QueueSettings): void {
    this.#countMarks(family.settings.subChannelMarks, -1);
    family.settings = settings;
    this.#countMarks(settings.subChannelMarks, 1);
    this.#claimNames(family.base.name);
  }

  #countMarks(marks: readonly string[], by: number): void {
    for (const mark of marks) {
      const count = (this.marks.get(mark) ?? 0) + by;
      if (count > 0) this.marks.set(mark, count);
      else this.marks.delete(mark);
    }
  }

  /** The queue of which `name` is, or would be, a message group. Undefined for the name of a queue. */
  familyOf(name: string): Family | undefined {
    const known = this.byName.get(name);
    if (known !== undefined) return known.isSubChannel ? known.family : undefined;
    return this.#familyByName(name);
  }

  #familyByName(name: string): Family | undefined {
    const queue = queueOfSubChannel(name, this.names);
    return queue === undefined ? undefined : this.byName.get(queue)?.family;
  }

  /** The queues, existing or not, that have a better claim to this group's name than its own queue. */
  #claimants({ name, family }: Queue): readonly string[] {
    const { length } = family.base.name;
    return family.settings.subChannelMarks
      .map((mark) => name.slice(0, Math.max(name.lastIndexOf(mark), 0)))
      .filter((queue) => queue.length > length);
  }

  /**
   * Renames other queues' groups whose names now belong to this queue. Earlier versions stored messages for
   * `x.k` in such groups of `x`, where they stay. Replay repeats the renaming, so it needs no record.
   */
  #claimNames(queue: string): void {
    for (const member of [...(this.#contested.get(queue) ?? [])]) {
      if (this.#familyByName(member.name) === member.family) continue;
      const { base, settings } = member.family;
      const mark =
        settings.subChannelMarks.find((one) => member.name.startsWith(one, base.name.length)) ?? '';
      const groupAt = base.name.length + mark.length;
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
  forgetFamily(family: Family): void {
    if (!family.base.deleted) this.families--;
    if (!family.base.deleted && !isInternal(family.base.name))
      for (const event of COUNTED_EVENTS) this.deletedQueueEvents[event] += family[event];
    for (const member of family.members) this.forget(member);
    this.#countMarks(family.settings.subChannelMarks, -1);
    this.#retire(family);
  }

  /** Removes one message group, or the base of a grouped queue. */
  forget(queue: Queue): void {
    queue.deleted = true;
    if (this.byId.get(queue.id) === queue) this.byId.delete(queue.id);
    // The id must not be reused while a pending or picked message still refers to it.
    if (queue.isSubChannel && queue.arriving + queue.picked === 0) this.freeIds.push(queue.id);
    this.#dropName(queue);
    queue.family.members.delete(queue);
  }

  #retire(family: Family): void {
    const { name } = family.base;
    this.retired.delete(name);
    if (family.nextSequence === 1) return;
    this.retired.set(name, family.nextSequence);
    this.retired.trim(RETIRED_MAX);
  }
}
