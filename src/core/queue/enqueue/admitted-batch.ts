import { storedShareBytes } from '../../../base/memory/stored-share.ts';
import { isInternalSubscriptionName, type ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { MessageView } from '../../message-codec.ts';
import { isLimited } from '../state/bounds.ts';
import type { Channels } from '../channels.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { refusesDeadLetter, Rooms } from '../limits/room.ts';
import { Acceptance } from './acceptance.ts';
import type { Origin } from './landing.ts';
import type { Form } from './forms.ts';
import type { Address } from './outbox-port.ts';
import { describeQueue } from './queue-memory.ts';
import type { QuotaCheck } from './quota-check.ts';
import { refusalOfOne, SendTargets } from './send-targets.ts';
import { shortCopy } from '../../ports/setbacks.ts';

/** Where a message is stored next. `queue` is its target or, if there is an `address`, the outbox that leads to its target. */
export interface Destination {
  readonly admitted: AdmittedBatch;
  readonly queue: Queue;
  readonly address: Address | undefined;
}

interface Batch {
  readonly form: Form;
  readonly bytes: number;
  readonly source: ChannelName | undefined;
  readonly quotas: QuotaCheck | undefined;
}

class Sent extends Acceptance {
  get origin(): Origin {
    return 'sender';
  }
}

class PassedOn extends Acceptance {
  readonly #origin: Origin;

  constructor(queue: Queue, origin: Origin, ids: Pick<OutgoingMessage, 'id' | 'dedupId'>) {
    super(queue, ids);
    this.#origin = origin;
  }

  get origin(): Origin {
    return this.#origin;
  }
}

/**
 * A batch that has passed `Admission.admit`. It makes the checks that depend on each message's target, as far as its form has them. It is
 * valid only in the tick in which it was made.
 */
export class AdmittedBatch {
  readonly form: Form;
  /** The size of its content, with shared content counted once. */
  readonly bytes: number;
  readonly #core: CoreContext;
  readonly #channels: Channels;
  readonly #source: ChannelName | undefined;
  readonly #quotas: QuotaCheck | undefined;
  /** The memory that the node's stored state took when the batch began. */
  readonly #storedBytes: number;
  /** The queues that this batch has reached, tracked only while memory is short. */
  #holders: SendTargets | undefined;
  #rooms: Rooms | undefined;

  constructor(core: CoreContext, channels: Channels, { form, bytes, source, quotas }: Batch) {
    this.form = form;
    this.bytes = bytes;
    this.#core = core;
    this.#channels = channels;
    this.#source = source;
    this.#quotas = quotas;
    this.#storedBytes = form.largeHolder === 'skip' ? 0 : core.memory.storedBytes;
  }

  /** Accepts a sender's message for a queue of this partition. */
  accept(queue: Queue, message: OutgoingMessage): Acceptance {
    return new Sent(queue, message);
  }

  /** Accepts a message that the broker passes on, for which no sender waits. */
  passOn(queue: Queue, origin: Origin, ids: Pick<OutgoingMessage, 'id' | 'dedupId'>): Acceptance {
    return new PassedOn(queue, origin, ids);
  }

  /** The queue or message group in this partition. Throws `not-found`, and the errors of `requireNoDeletion`. */
  queueFor(channel: ChannelName): Queue {
    this.requireNoDeletion(channel);
    return this.#channels.forEnqueue(channel, this.form.missingTarget === 'create');
  }

  /** Like `queueFor`, for a stored message whose target may be in any partition. */
  destinationOf(channel: ChannelName): Destination {
    const { outboxPort } = this.#channels;
    const address = outboxPort?.afterDeletion(channel) ?? outboxPort?.forMove(channel, this.form);
    return { admitted: this, queue: address?.outbox ?? this.queueFor(channel), address };
  }

  /**
   * Throws `unavailable` if the channel is being deleted, so that the message is not deleted with its target. A caller
   * avoids this by waiting for `Admission.deletionToAwait`.
   */
  requireNoDeletion(channel: ChannelName): void {
    if (this.form.deletion !== 'applies' || this.#channels.beingDeleted.size === 0) return;
    if (this.#channels.deletionOf([{ channel }]) !== undefined)
      throw new BrokerError('unavailable', `Channel '${channel}' is being deleted`);
  }

  /**
   * Returns the quota's refusal of one message, if the form checks quotas for each message. For other forms, `admit` has
   * already checked all targets.
   */
  ownQuotaRefusal(channel: ChannelName): BrokerError | undefined {
    return this.#quotas !== undefined && this.form.quota === 'per-message'
      ? this.#quotas.refusalOf([{ channel }])
      : undefined;
  }

  /**
   * Throws if a quota refuses this target. Use it where a refusal fails the whole batch, as for a log or one of its
   * subscribers.
   */
  requireQuota(channel: ChannelName): void {
    const refusal = this.#quotas?.refusalOf([{ channel }]);
    if (refusal !== undefined) throw refusal;
  }

  /** The refusal if memory is short and this queue is among its largest holders. `comingBytes` is what earlier messages of the batch add. */
  memoryRefusal(queue: GroupedQueue, comingBytes: number): string | undefined {
    const { largeHolder } = this.form;
    if (largeHolder === 'skip') return undefined;
    const { memory, limits } = this.#core;
    const shareBytes = storedShareBytes(this.#storedBytes + comingBytes, limits.memoryBytesMax);
    if (shareBytes === Infinity) return undefined;
    const { durable } = queue.settings;
    if (largeHolder === 'transient-only')
      return durable ? undefined : refusalOfOne(memory, describeQueue(queue), shareBytes);
    // Allow a durable target to be as large as the source, so that a source which holds more memory can still be emptied
    // onto the disk.
    const sourceBytes = largeHolder === 'unless-source-is-larger' && durable ? this.#sourceBytes() : 0;
    this.#holders ??= new SendTargets(memory);
    return this.#holders.add(queue, describeQueue(queue), Math.max(shareBytes, sourceBytes));
  }

  #sourceBytes(): number {
    const source = this.#source && this.#core.queues.byName.get(this.#source);
    return source ? describeQueue(source.groupedQueue).bytes : 0;
  }

  /** Whether `hasRoom` can refuse a message for this queue. */
  checksRoomIn({ settings, base }: GroupedQueue): boolean {
    const { room } = this.form;
    if (room === 'skip' || !isLimited(settings)) return false;
    if (room === 'dead-letter-only') return settings.overflow === 'reject-dead-letter';
    return room !== 'except-routes' || !isInternalSubscriptionName(base.name);
  }

  /**
   * Whether a queue takes the message under its length limits. Ask once for each message. A lossless form throws `no-room` instead, except
   * for the queues in `mayDrop`.
   */
  hasRoom(
    queue: Queue,
    message: OutgoingMessage | MessageView,
    mayDrop: readonly ChannelName[] | undefined,
  ): boolean {
    const { groupedQueue } = queue;
    if (!this.checksRoomIn(groupedQueue)) return true;
    const { room } = this.form;
    if (room === 'without-held') return !refusesDeadLetter(this.#core, queue, message);
    const isLossless = room === 'lossless' && mayDrop?.includes(groupedQueue.base.name) !== true;
    if ((this.#rooms ??= new Rooms(this.#core)).admits(groupedQueue, message, isLossless)) return true;
    groupedQueue.lastRefusal = { sender: shortCopy(message.clientId ?? ''), bytes: message.body.length };
    return false;
  }
}
