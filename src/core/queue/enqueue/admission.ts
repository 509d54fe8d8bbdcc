import type { Holding, StoredState } from '../../../base/memory/account.js';
import { storedShareBytes } from '../../../base/memory/stored-share.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError, TooLarge, NOT_ADMITTED, shuttingDown } from '../../errors.js';
import type { OutgoingMessage } from '../../message.js';
import { BEHIND, crowdsOut, isBehind } from '../state/backlog.js';
import { exceeds } from '../state/bounds.js';
import type { Channels } from '../state/channels.js';
import type { GroupedQueue } from '../state/grouped-queue.js';
import { SLOT_BYTES } from '../state/message-table.js';
import type { ResourceAlarm } from '../../queue-types.js';
import { sizeOf, type BatchSize } from './batch-size.js';
import { QuotaCheck } from './quota-check.js';
import { LOW_MEMORY, refusalOfOne, SendTargets } from './send-targets.js';

// Heap bytes per object, measured with names of typical length and rounded up.
const QUEUE_BYTES = 2048;
export const GROUP_BYTES = 512;
const EXTRAS_BYTES = 160;
const KEPT_MESSAGE_BYTES = 100;
const GROUP_STATE_BYTES = 200;
const DEDUP_ID_BYTES = 700;

/** Moves go on during a memory alarm, up to this multiple of the limit. */
const MOVE_MEMORY_FACTOR = 1.25;
/** How much the registry may grow during a memory alarm. */
const ENTRY_ROOM = { part: 1 / 16, bytesMin: 64 * 1024 };

/** Checks sends against size limits and resource alarms. It never blocks settling or consuming. */
export class Admission implements StoredState {
  readonly #core: CoreContext;
  /** Undefined unless a storage quota is configured. */
  readonly quotas: QuotaCheck | undefined;
  /** Set when a stop begins to close connections. Definitions no longer change. */
  stopping = false;
  /** Set when they have closed. Messages are refused too. */
  draining = false;
  /** The node's stored state when `check` last admitted a batch, or 0 for a move that cannot wait. */
  #checkedBytes = 0;
  /** What the source of that batch holds, if it is a move that can wait. */
  #sourceBytes = 0;
  /** The queues of that batch, if memory is short. */
  #targets: SendTargets | undefined;
  /** Set during a memory alarm. */
  #otherBytesMax: number | undefined;
  /** Memory held outside the queues, by the registry. */
  otherBytes: () => number = () => 0;

  constructor(core: CoreContext) {
    this.#core = core;
    this.quotas = core.storageQuotas && new QuotaCheck(core.storageQuotas);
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

  get unwrittenBytes(): number {
    return this.#core.pipeline.unwrittenBytes;
  }

  *holdings(): Iterable<Holding> {
    yield { kind: 'resource', name: 'Definitions, sessions and log indexes', bytes: this.otherBytes() };
    for (const queue of this.#core.queues.byId.values())
      if (!queue.isGroup) yield describeQueue(queue.groupedQueue);
  }

  /** The batch that `check` has just admitted is a move that can wait in its source, and so must not fill the memory through its target. */
  allowWaiting(source: GroupedQueue | undefined): void {
    this.#checkedBytes = this.#core.memory.storedBytes;
    this.#sourceBytes = source === undefined ? 0 : describeQueue(source).bytes;
  }

  /**
   * For the batch that `check` has just admitted: the refusal if memory is short and this queue is among its largest holders.
   * `comingBytes` is what the batch's earlier messages add to the memory. In a batch that `isShared`, each queue counts by itself.
   */
  refusalFor(queue: GroupedQueue, comingBytes = 0, isShared = false): string | undefined {
    const shareBytes = storedShareBytes(this.#checkedBytes + comingBytes, this.#core.limits.memoryBytesMax);
    if (shareBytes === Infinity) return undefined;
    // A source that is the larger holder is still emptied onto the disk.
    const bytesMax = queue.settings.durable ? Math.max(shareBytes, this.#sourceBytes) : shareBytes;
    if (isShared) return refusalOfOne(this.#core.memory, describeQueue(queue), bytesMax);
    return (this.#targets ??= new SendTargets(this.#core.memory)).add(queue, describeQueue(queue), bytesMax);
  }

  /** See `Broker.memoryRefusal`. A queue at its length limit cannot grow, so it is no reason. */
  durableRefusal(messages: readonly OutgoingMessage[], channels: Pick<Channels, 'find'>): string | undefined {
    const { memory, limits } = this.#core;
    const shareBytes = storedShareBytes(memory.storedBytes, limits.memoryBytesMax);
    if (shareBytes === Infinity) return undefined;
    const targets = new SendTargets(memory);
    for (const { channel, body } of messages) {
      const queue = channels.find(channel)?.groupedQueue;
      if (queue?.settings.durable !== true) continue;
      const { settings, limited } = queue;
      const isFull =
        exceeds(settings.maxLength, limited.ready + 1) ||
        exceeds(settings.maxLengthBytes, limited.readyBytes + body.length);
      const refusal = isFull ? undefined : targets.add(queue, describeQueue(queue), shareBytes);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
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
    const { memory, limits } = this.#core;
    return memory.storedBytes > limits.memoryBytesMax * factor;
  }

  #ownResourceAlarm(): string | undefined {
    if (!this.#lacksMemory()) return isBehind(this.#core) ? BEHIND : undefined;
    this.#core.memory.reportAlarm();
    return LOW_MEMORY;
  }

  /**
   * Throws if the registry or channels may not change now. Unlike sends, changes pass a nearly full disk. Consumers need registry entries
   * to join, to commit offsets and to end transactions, so the registry may still grow a little during a memory alarm.
   */
  checkChange(adds: false | 'entries' | 'channels'): void {
    if (this.draining) throw shuttingDown();
    if (adds !== false && this.#lacksMemory() && !this.#core.memory.isStarting) {
      const roomBytes = Math.max(ENTRY_ROOM.bytesMin, this.#core.limits.memoryBytesMax * ENTRY_ROOM.part);
      this.#otherBytesMax ??= this.otherBytes() + roomBytes;
      if (adds === 'channels' || this.otherBytes() > this.#otherBytesMax)
        throw new BrokerError('unavailable', LOW_MEMORY, NOT_ADMITTED);
    } else if (adds !== false) this.#otherBytesMax = undefined;
    if (isBehind(this.#core)) throw new BrokerError('unavailable', BEHIND, NOT_ADMITTED);
  }

  /**
   * Checks a batch and sizes it, counting shared content once. Throws `limit`, `unavailable`, `draining`. A move takes the place of
   * stored messages. It passes a resource alarm while there is room, because those messages may be the alarm's cause.
   * For `isShared`, see `SendOptions`.
   */
  check(messages: readonly OutgoingMessage[], isMove = false, isShared = false): number {
    return this.checkSize(sizeOf(messages), isMove, isShared);
  }

  /** Like `check`, for a batch that has been measured. */
  checkSize(
    { count, bytes, sharedBytes, largestBytes }: BatchSize,
    isMove = false,
    isShared = false,
  ): number {
    const { limits } = this.#core;
    if (this.draining) throw shuttingDown();
    if (count > limits.batchMax) {
      throw new TooLarge(`A batch may contain at most ${String(limits.batchMax)} messages`);
    }
    const resourceAlarm = this.resourceAlarm();
    if (resourceAlarm !== undefined && !isMove)
      throw new BrokerError('unavailable', resourceAlarm, NOT_ADMITTED);
    if (largestBytes > limits.messageBytesMax) {
      throw new TooLarge(`Message is too large: the limit is ${String(limits.messageBytesMax)} bytes`, {
        errorCode: 'message-too-large',
      });
    }
    if (bytes > limits.batchBytesMax) {
      throw new TooLarge(`Batch is too large: the limit is ${String(limits.batchBytesMax)} bytes`);
    }
    if (resourceAlarm !== undefined && !this.#hasRoomToMove(bytes - sharedBytes))
      throw new BrokerError('unavailable', resourceAlarm, NOT_ADMITTED);
    if (!isMove && !isShared && crowdsOut(this.#core, bytes - sharedBytes))
      throw new BrokerError('unavailable', BEHIND, NOT_ADMITTED);
    this.#checkedBytes = isMove ? 0 : this.#core.memory.storedBytes;
    this.#sourceBytes = 0;
    this.#targets = undefined;
    return bytes - sharedBytes;
  }

  #hasRoomToMove(bytes: number): boolean {
    const { journal } = this.#core;
    if (isBehind(this.#core) || this.#lacksMemory(MOVE_MEMORY_FACTOR)) return false;
    return journal.resourceAlarm === undefined || bytes < journal.moveRoomBytes;
  }
}

function describeQueue(queue: GroupedQueue): Holding {
  const { base, ready, inFlight, delayed, members, dedup, settings } = queue;
  const messages = ready + inFlight.size + delayed.count + base.arriving;
  const bytes =
    messages * SLOT_BYTES +
    delayed.count * EXTRAS_BYTES +
    members.size * GROUP_BYTES +
    dedup.size * DEDUP_ID_BYTES +
    (settings.durable ? 0 : queue.bytesInMemory + messages * KEPT_MESSAGE_BYTES);
  return { kind: 'queue', name: base.name, bytes };
}
