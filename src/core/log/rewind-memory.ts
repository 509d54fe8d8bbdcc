import type { Holding, StoredState } from '../../base/memory/account.ts';
import { storedShareBytes } from '../../base/memory/stored-share.ts';
import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import { GROUP_BYTES } from '../queue/enqueue/queue-memory.ts';
import { LOW_MEMORY } from '../queue/enqueue/send-targets.ts';
import type { Channels } from '../queue/channels.ts';
import { SLOT_BYTES } from '../queue/state/message-table.ts';
import { EVENT_MEMORY_BYTES } from './event-index.ts';

/** An event's index entry in the plan, and the number of its slot. */
const PLANNED_BYTES = EVENT_MEMORY_BYTES + 8;

/** Charges the messages that a rewind restores to the memory account. A rewind that restores none is never refused, since it may free memory. */
export class RewindMemory implements StoredState {
  readonly #core: Pick<CoreContext, 'memory' | 'limits'>;
  readonly #queue: string;
  /** The plan. Staged messages are already counted as those of their queue. */
  memoryBytes = 0;
  #addedBytes = 0;

  constructor(core: Pick<CoreContext, 'memory' | 'limits'>, queue: string) {
    this.#core = core;
    this.#queue = queue;
  }

  /** Throws `limit` unless the plan has room for this many more events. */
  reservePlan(events: number): void {
    this.#requireRoom(events * PLANNED_BYTES);
    this.memoryBytes += events * PLANNED_BYTES;
    this.#core.memory.stored.add(this);
  }

  /** Throws `limit` unless there is room for one message in each of `targets`, which are the queue or its message groups. */
  requireRoomFor(targets: readonly ChannelName[], channels: Pick<Channels, 'find'>): void {
    const newGroups = [...new Set(targets)].filter((name) => channels.find(name) === undefined);
    this.#requireRoom(targets.length * SLOT_BYTES + newGroups.length * GROUP_BYTES);
  }

  #requireRoom(bytes: number): void {
    if (bytes === 0) return;
    const { memory, limits } = this.#core;
    const usedBytes = memory.storedBytes + bytes;
    const shareBytes =
      usedBytes > limits.memoryBytesMax ? 0 : storedShareBytes(usedBytes, limits.memoryBytesMax);
    this.#addedBytes += bytes;
    if (memory.mayGrow({ kind: 'queue', name: this.#queue, bytes: this.#addedBytes }, shareBytes)) return;
    throw new BrokerError(
      'limit',
      `Cannot restore this many messages to queue '${this.#queue}': ${LOW_MEMORY}. Nothing was changed. Choose a later point, or raise the limit`,
    );
  }

  *holdings(): Iterable<Holding> {
    yield { kind: 'resource', name: `Seek of ${this.#queue}`, bytes: this.memoryBytes };
  }

  release(): void {
    this.#core.memory.stored.delete(this);
  }
}
