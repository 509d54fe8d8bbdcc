import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import { sharesContent, type OutgoingMessage } from '../../message.js';
import { BEHIND, isBehind } from '../state/backlog.js';
import { SLOT_BYTES } from '../state/message-table.js';
import type { ResourceAlarm } from '../../queue-types.js';

// Heap bytes per object, measured with names of typical length and rounded up.
const QUEUE_BYTES = 2048;
const GROUP_BYTES = 512;
const EXTRAS_BYTES = 160;
const KEPT_MESSAGE_BYTES = 100;
const GROUP_STATE_BYTES = 200;
const DEDUP_ID_BYTES = 700;

/** Moves go on during a memory alarm, up to this multiple of the limit. */
const MOVE_MEMORY_FACTOR = 1.25;

/** Checks sends against size limits and resource alarms. It never blocks settling or consuming. */
export class Admission {
  readonly #core: CoreContext;
  draining = false;
  /** Memory held outside the queues, by the registry. */
  otherBytes: () => number = () => 0;

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** Estimated memory of message slots, non-durable bodies, channels, dedup ids and the registry. */
  get memoryBytes(): number {
    const { table, directory, dedupIds, groupStates } = this.#core.queues;
    const { groupedQueues, byId } = directory;
    return (
      table.used * SLOT_BYTES +
      table.memoryBytes +
      table.memory.size * KEPT_MESSAGE_BYTES +
      table.extras.size * EXTRAS_BYTES +
      groupedQueues * QUEUE_BYTES +
      (byId.size - groupedQueues) * GROUP_BYTES +
      dedupIds.count * DEDUP_ID_BYTES +
      groupStates.count * GROUP_STATE_BYTES +
      this.otherBytes()
    );
  }

  /** The reason for the current resource alarm, or undefined when there is none. */
  resourceAlarm(): string | undefined {
    return this.#core.journal.resourceAlarm ?? this.#ownResourceAlarm();
  }

  /** The kinds of all current resource alarms. */
  resourceAlarms(): ResourceAlarm[] {
    const short: ResourceAlarm[] = [];
    if (this.#core.journal.resourceAlarm !== undefined || isBehind(this.#core)) short.push('disk');
    if (this.#lacksMemory()) short.push('memory');
    return short;
  }

  #lacksMemory(factor = 1): boolean {
    const { peerPartitions, limits } = this.#core;
    return this.memoryBytes + (peerPartitions?.memoryBytes() ?? 0) > limits.memoryBytesMax * factor;
  }

  #ownResourceAlarm(): string | undefined {
    if (this.#lacksMemory()) return 'memory is nearly full (see STORE_MEMORY_MAX_BYTES)';
    return isBehind(this.#core) ? BEHIND : undefined;
  }

  /** Throws if the registry or channels may not change now. Unlike sends, changes pass a nearly full disk. */
  checkChange(adds: boolean): void {
    if (this.draining) throw new BrokerError('draining', 'The broker is shutting down');
    const resourceAlarm = adds ? this.#ownResourceAlarm() : isBehind(this.#core) ? BEHIND : undefined;
    if (resourceAlarm !== undefined) throw new BrokerError('unavailable', resourceAlarm);
  }

  /**
   * Checks a batch and sizes it, counting shared content once. Throws `limit`, `unavailable`, `draining`. A move takes the place of
   * stored messages. It passes a resource alarm while there is room, because those messages may be the alarm's cause.
   */
  check(messages: readonly OutgoingMessage[], isMove = false): number {
    const { limits } = this.#core;
    if (this.draining) throw new BrokerError('draining', 'The broker is shutting down');
    if (messages.length > limits.batchMax) {
      throw new BrokerError('limit', `A batch may contain at most ${String(limits.batchMax)} messages`);
    }
    const resourceAlarm = this.resourceAlarm();
    if (resourceAlarm !== undefined && !isMove) throw new BrokerError('unavailable', resourceAlarm);
    let bytes = 0;
    let sharedBytes = 0;
    let previous: OutgoingMessage | undefined;
    for (const message of messages) {
      const size = messageBytes(message);
      if (size > limits.messageBytesMax) {
        throw new BrokerError(
          'limit',
          `Message is too large: the limit is ${String(limits.messageBytesMax)} bytes`,
        );
      }
      bytes += size;
      if (sharesContent(message, previous)) sharedBytes += size;
      previous = message;
    }
    if (bytes > limits.batchBytesMax) {
      throw new BrokerError(
        'limit',
        `Batch is too large: the limit is ${String(limits.batchBytesMax)} bytes`,
      );
    }
    if (resourceAlarm !== undefined && !this.#hasRoomToMove(bytes - sharedBytes))
      throw new BrokerError('unavailable', resourceAlarm);
    return bytes - sharedBytes;
  }

  #hasRoomToMove(bytes: number): boolean {
    const { journal } = this.#core;
    if (isBehind(this.#core) || this.#lacksMemory(MOVE_MEMORY_FACTOR)) return false;
    return journal.resourceAlarm === undefined || bytes < journal.moveRoomBytes;
  }
}

/** Estimated size. Strings count one byte per character, since the worst case of three would overstate it. */
function messageBytes(message: OutgoingMessage): number {
  let bytes = message.body.length + (message.origin?.bytes.length ?? 0) + (message.metadata?.length ?? 0);
  if (message.tags !== undefined && message.tags.size > 0) {
    for (const [key, value] of message.tags) bytes += key.length + value.length;
  }
  return bytes;
}
