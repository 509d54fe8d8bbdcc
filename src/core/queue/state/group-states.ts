import type { NumberMap } from '../../../base/number-map.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { LiveExtents } from '../../records/live-extents.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import { State, type MessageTable } from './message-table.ts';

/** Where a group's state is stored, and when it was set (Unix ms). The position is -1 in a queue that is not durable. */
export interface StoredState {
  readonly at: number;
  readonly position: number;
  readonly length: number;
}

interface Parts {
  readonly table: MessageTable;
  readonly live: LiveExtents;
  readonly unwritten: NumberMap<Uint8Array>;
}

const NO_STATES: ReadonlyMap<ChannelName, number> = new Map();

/**
 * The states of message groups. Each has a slot in the message table that is in no list, so its bytes stay in the journal, and are
 * compacted, backed up and exported like those of a message. A state does not keep its group alive.
 */
export class GroupStates {
  readonly #parts: Parts;
  readonly #byQueue = new Map<GroupedQueue, Map<ChannelName, number>>();
  #count = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The number of states in all queues. */
  get count(): number {
    return this.#count;
  }

  /** The queues that have any. */
  queues(): GroupedQueue[] {
    return [...this.#byQueue.keys()];
  }

  /** The slots of a queue's states, by the channel of their group. */
  of(groupedQueue: GroupedQueue): ReadonlyMap<ChannelName, number> {
    return this.#byQueue.get(groupedQueue) ?? NO_STATES;
  }

  /** Replaces a group's state, and returns the slot of the new one. */
  set(groupedQueue: GroupedQueue, group: ChannelName, { at, position, length }: StoredState): number {
    const { table, live } = this.#parts;
    this.remove(groupedQueue, group);
    const slot = table.allocate(groupedQueue.base.id, position, { length, bodyBytes: 0 });
    table.setState(slot, State.groupState);
    table.chunk(slot).enqueuedAt[table.index(slot)] = at;
    live.add(position, length);
    this.adopt(groupedQueue, group, slot);
    return slot;
  }

  /** Indexes a slot that is already in the table. */
  adopt(groupedQueue: GroupedQueue, group: ChannelName, slot: number): void {
    const states = this.#byQueue.getOrInsertComputed(groupedQueue, () => new Map<ChannelName, number>());
    states.set(group, slot);
    this.#count++;
    groupedQueue.addStateBytes(this.#parts.table.length(slot));
  }

  remove(groupedQueue: GroupedQueue, group: ChannelName): void {
    const { table, live, unwritten } = this.#parts;
    const states = this.#byQueue.get(groupedQueue);
    const slot = states?.get(group);
    if (states === undefined || slot === undefined) return;
    states.delete(group);
    if (states.size === 0) this.#byQueue.delete(groupedQueue);
    this.#count--;
    groupedQueue.addStateBytes(-table.length(slot));
    live.remove(table.position(slot), table.length(slot));
    unwritten.delete(slot);
    table.release(slot);
  }

  clear(groupedQueue: GroupedQueue): void {
    for (const group of this.of(groupedQueue).keys()) this.remove(groupedQueue, group);
  }
}
