import type { Holding, StoredState } from '../../../base/memory/account.ts';
import { storedShareBytes } from '../../../base/memory/stored-share.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError, TooLarge, NOT_ADMITTED, shuttingDown } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import { BEHIND, crowdsOut, isBehind } from '../state/backlog.ts';
import { exceeds } from '../state/bounds.ts';
import type { Channels } from '../channels.ts';
import type { ResourceAlarm } from '../../queue-types.ts';
import { AdmittedBatch } from './admitted-batch.ts';
import { NO_CONTENT, type BatchSize } from './batch-size.ts';
import type { Form } from './forms.ts';
import { describeQueue, queuesMemoryBytes } from './queue-memory.ts';
import { QuotaCheck, type Targets } from './quota-check.ts';
import { LOW_MEMORY, SendTargets } from './send-targets.ts';

/** Moves go on during a memory alarm, up to this multiple of the limit. */
const MOVE_MEMORY_FACTOR = 1.25;
/** How much the registry may grow during a memory alarm. */
const ENTRY_ROOM = { part: 1 / 16, bytesMin: 64 * 1024 };
const NO_TARGETS: Targets = [];

/** Decides whether messages may be stored, by the rules of their form (ADR-0099). It never blocks settling or consuming. */
export class Admission implements StoredState {
  readonly #core: CoreContext;
  readonly #channels: Channels;
  /** Set when a stop begins to close connections. Definitions no longer change. */
  stopping = false;
  /** Set when the connections have closed. New messages are then refused too. */
  draining = false;
  /** The size to which the registry may grow during the current memory alarm. Undefined outside an alarm. */
  #otherBytesMax: number | undefined;
  /** Memory held outside the queues, by the registry. */
  otherBytes: () => number = () => 0;

  constructor(core: CoreContext, channels: Channels) {
    this.#core = core;
    this.#channels = channels;
  }

  /** Estimated memory of the queues and the registry. */
  get memoryBytes(): number {
    return queuesMemoryBytes(this.#core.queues) + this.otherBytes();
  }

  get unwrittenBytes(): number {
    return this.#core.pipeline.unwrittenBytes;
  }

  *holdings(): Iterable<Holding> {
    yield { kind: 'resource', name: 'Definitions, sessions and log indexes', bytes: this.otherBytes() };
    for (const queue of this.#core.queues.byId.values())
      if (!queue.isGroup) yield describeQueue(queue.groupedQueue);
  }

  /** See `Broker.memoryRefusal`. A queue at its length limit cannot grow, so it never causes a refusal. */
  durableRefusal(messages: readonly OutgoingMessage[]): string | undefined {
    const { memory, limits } = this.#core;
    const shareBytes = storedShareBytes(memory.storedBytes, limits.memoryBytesMax);
    if (shareBytes === Infinity) return undefined;
    const targets = new SendTargets(memory);
    for (const { channel, body } of messages) {
      const queue = this.#channels.find(channel)?.groupedQueue;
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
   * Makes the checks that concern a batch as a whole, and returns the `AdmittedBatch` that makes the checks for each target.
   * `source` is the queue from which the batch removes messages. Throws `limit`, `unavailable` and `draining`.
   */
  admit(form: Form, size: BatchSize, targets: Targets, source: ChannelName | undefined): AdmittedBatch {
    const { limits, storageQuotas } = this.#core;
    const checksSize = form.size === 'applies';
    const bytes = size.bytes - size.sharedBytes;
    if (form.stopping === 'applies' && this.draining) throw shuttingDown();
    if (checksSize && size.count > limits.batchMax)
      throw new TooLarge(`A batch may contain at most ${String(limits.batchMax)} messages`);
    const alarm = form.alarm === 'applies' || form.alarm === 'while-room' ? this.resourceAlarm() : undefined;
    if (alarm !== undefined && form.alarm === 'applies')
      throw new BrokerError('unavailable', alarm, NOT_ADMITTED);
    if (checksSize) this.#checkBytes(size);
    if (alarm !== undefined && !this.#hasRoomToMove(bytes))
      throw new BrokerError('unavailable', alarm, NOT_ADMITTED);
    if (form.flood === 'applies' && crowdsOut(this.#core, bytes))
      throw new BrokerError('unavailable', BEHIND, NOT_ADMITTED);
    const quotas = storageQuotas && QuotaCheck.of(storageQuotas, form, targets, source);
    const overQuota = form.quota === 'per-message' ? undefined : quotas?.refusalOf(targets);
    if (overQuota !== undefined) throw overQuota;
    return new AdmittedBatch(this.#core, this.#channels, { form, bytes, source, quotas });
  }

  /** Like `admit`, for messages that the broker has already, and whose size is therefore not measured. */
  admitStored(form: Form): AdmittedBatch {
    return this.admit(form, NO_CONTENT, NO_TARGETS, undefined);
  }

  /**
   * Makes only the quota check of `admit`, and returns its refusal. It is for a caller that keeps a refused message and
   * names no source.
   */
  quotaRefusal(form: Form, targets: Targets): BrokerError | undefined {
    const { storageQuotas } = this.#core;
    return storageQuotas && QuotaCheck.of(storageQuotas, form, targets, undefined)?.refusalOf(targets);
  }

  /**
   * If one of these targets is being deleted and the form waits for that, returns a promise for the end of the deletion. The
   * caller must then start over, because anything may have changed.
   */
  deletionToAwait(form: Form, targets: Targets | undefined): Promise<void> | undefined {
    return form.deletion === 'applies' ? this.#channels.deletionOf(targets) : undefined;
  }

  #checkBytes({ bytes, largestBytes }: BatchSize): void {
    const { limits } = this.#core;
    if (largestBytes > limits.messageBytesMax) {
      throw new TooLarge(`Message is too large: the limit is ${String(limits.messageBytesMax)} bytes`, {
        errorCode: 'message-too-large',
      });
    }
    if (bytes > limits.batchBytesMax)
      throw new TooLarge(`Batch is too large: the limit is ${String(limits.batchBytesMax)} bytes`);
  }

  #hasRoomToMove(bytes: number): boolean {
    const { journal } = this.#core;
    if (isBehind(this.#core) || this.#lacksMemory(MOVE_MEMORY_FACTOR)) return false;
    return journal.resourceAlarm === undefined || bytes < journal.moveRoomBytes;
  }
}
