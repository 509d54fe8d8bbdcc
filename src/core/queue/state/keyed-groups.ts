import { DeadlineHeap } from '../../../base/deadline-heap.ts';
import type { Steps } from '../../../base/slices.ts';
import type { CoreContext } from '../../core-context.ts';
import type { StoredMessage } from '../../message.ts';
import type { GroupedQueue, Keyed } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import { State } from './message-table.ts';
import type { QueueStore } from './queue-store.ts';
import { slotsOf } from './slot-list.ts';

/** The messages that one step of `dissolve` moves. */
const MESSAGES_PER_STEP = 256;

/**
 * The groups of a queue with `QueueSettings.groupKey` (ADR-0095). Messages are stored in the base queue, and are moved into these groups
 * on their way to a consumer. No journal record names such a group, and it has the name of its queue.
 */
export class KeyedGroups implements Keyed {
  /** The messages without a key share the group of `null`. */
  readonly byKey = new Map<string | null, Queue>();
  /** The groups were formed under other settings or came from a checkpoint, so they must be dissolved before the next dispatch. */
  isOutdated = true;
  readonly #store: QueueStore;
  readonly #base: Queue;
  /** By group id: a lower bound on the sequence of the group's first ready message. Undefined until it is needed. */
  #fronts: DeadlineHeap | undefined;

  constructor(store: QueueStore, base: Queue) {
    this.#store = store;
    this.#base = base;
  }

  /** Call when a message of the member has become ready. */
  noteReady(member: Queue): void {
    if (member.isGroup) this.#fronts?.set(member.id, this.#store.table.sequence(member.front));
  }

  /** The member with the oldest first message, which a length limit drops first. */
  oldest(): Queue {
    const { table } = this.#store;
    const group = this.#oldestGroup();
    const { front } = this.#base;
    const isBaseOlder =
      group === undefined || (front >= 0 && table.sequence(front) < table.sequence(group.front));
    return isBaseOlder ? this.#base : group;
  }

  #oldestGroup(): Queue | undefined {
    const { table, byId } = this.#store;
    const { groupedQueue } = this.#base;
    if (this.#fronts === undefined) {
      this.#fronts = new DeadlineHeap();
      for (const member of groupedQueue.members) if (member.ready > 0) this.noteReady(member);
    }
    while (this.#fronts.size > 0) {
      const noted = this.#fronts.next;
      const group = byId.get(this.#fronts.pop(Infinity));
      // The group may have been removed, and its id used again.
      if (group?.groupedQueue !== groupedQueue || group.ready === 0) continue;
      this.noteReady(group);
      if (table.sequence(group.front) === noted) return group;
    }
    return undefined;
  }

  /** Moves a message that is not picked to another member of its queue. It keeps its state and its sequence. */
  move(slot: number, to: Queue): void {
    const store = this.#store;
    const { table } = store;
    const from = store.queueOf(slot);
    const state = table.state(slot);
    table.chunk(slot).queue[table.index(slot)] = to.id;
    if (state === State.ready) {
      // The message stays in its queue, so it has had no turn.
      const { priorityTurns } = from.groupedQueue;
      store.pick(from, slot);
      from.groupedQueue.priorityTurns = priorityTurns;
      from.countPicked(-1);
      to.countPicked(1);
      store.putBack(to, slot);
    } else {
      for (const count of countsOf(store, slot)) {
        from[count]--;
        to[count]++;
      }
    }
    store.dropIfEmpty(from);
  }

  /** Returns all messages to the base queue. Run a step only while none of the queue's messages is picked. */
  *dissolve(): Steps {
    const { table } = this.#store;
    const base = this.#base;
    const { members, inFlight, delayed } = base.groupedQueue;
    // The oldest goes first, so that each insertion into the base queue is next to the previous one.
    for (let moved = 1, group; (group = this.#oldestGroup()) !== undefined; moved++) {
      this.move(group.front, base);
      if (moved % MESSAGES_PER_STEP === 0) yield;
    }
    if (members.size > 1)
      for (const slot of [...inFlight.values(), ...slotsOf(table, delayed)])
        if (table.queue(slot) !== base.id) this.move(slot, base);
    this.#fronts = undefined;
  }
}

/**
 * Returns a message's group key, or null if it has none. While the protocol's translator is missing, all messages get the
 * same key, which keeps the order within every real key.
 */
export function groupKeyIn(
  { translators, log }: Pick<CoreContext, 'translators' | 'log'>,
  { settings: { groupKey } }: GroupedQueue,
  message: StoredMessage,
): string | null {
  const keyOf = groupKey && translators.get(groupKey.protocol)?.groupKeyOf;
  if (groupKey === undefined || keyOf === undefined) return '';
  try {
    return keyOf(message, groupKey) ?? null;
  } catch (error) {
    log.debug('Cannot read the group key of a message, so it has no group', { error });
    return null;
  }
}

/** The names of the member's counters that include this in-flight or delayed message. */
function countsOf(
  store: QueueStore,
  slot: number,
): readonly ('inFlight' | 'delayedCount' | 'held' | 'parked')[] {
  if (store.table.state(slot) === State.inFlight) return ['inFlight'];
  if (store.isParked(slot)) return ['delayedCount', 'parked'];
  return store.wasOut(slot) ? ['delayedCount', 'held'] : ['delayedCount'];
}
