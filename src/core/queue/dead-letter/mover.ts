import { priorityAt } from '../state/priority-levels.ts';
import { ByteWriter } from '../../../base/bytes.ts';
import type { TakeOrder } from '../../browse-types.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage, Provenance } from '../../message.ts';
import { encodeMessage, MessageView, type EncodedMessage } from '../../message-codec.ts';
import { setAsidePicked } from './damaged-bodies.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import { DamagedBytes } from '../../ports/journal.ts';
import { TAKEN_SUFFIX } from '../../group-names.ts';
import type { Admission } from '../enqueue/admission.ts';
import { NO_IDS, type Acceptance } from '../enqueue/acceptance.ts';
import type { AdmittedBatch, Destination } from '../enqueue/admitted-batch.ts';
import type { Execution, Executor } from '../enqueue/execution.ts';
import { leavingAtOnce, type Picked } from '../enqueue/picked-source.ts';
import type { ImmediateSource } from '../enqueue/plan.ts';
import { amended, FORMS } from '../enqueue/forms.ts';
import { newEnqueueRecord } from '../enqueue/enqueue-record.ts';
import type { Bodies } from '../state/bodies.ts';
import type { Channels } from '../channels.ts';
import { firstReceiveTime, totalDeliveries } from './earlier-deliveries.ts';
import type { Effects } from '../state/effects.ts';
import type { Queue } from '../state/queue.ts';
import type { LapsedLeases } from '../settle/lapsed-leases.ts';
import type { PendingDeadLetters } from './pending-dead-letters.ts';
import type { Handling } from '../enqueue/outbox-port.ts';
import type { DeadLetterCopy } from '../../dead-letter-types.ts';
import type { DeadLetterReason, SettleReport } from '../../queue-types.ts';
import { expectCopy, reportArrived } from '../reports/enqueues.ts';
import { provenanceFrom, reportDeadLetter, reportLeaving } from '../reports/departures.ts';
import { isReporting, resourceNamed } from '../reports/reporting.ts';

export interface MoveOrder extends Pick<TakeOrder, 'replacement' | 'priority' | 'isPriorityGiven' | 'limit'> {
  readonly target: ChannelName;
  /** The caller has chosen the message group, or none. */
  readonly isExactTarget?: boolean;
  readonly reRoutedFrom: string;
  readonly keepExpiry: boolean;
  /** Whether the message keeps its own delivery limit. */
  readonly keepLimit: boolean;
  readonly form: 'settlement' | 'take' | 'dead-letter' | 'redrive';
  /** The message keeps the number of its deliveries and the time of the first, and a late acknowledgement still finds it. */
  readonly redrive?: boolean;
  /** For message events: why it is dead-lettered, or else who moves it. */
  readonly cause: DeadLetterReason | SettleReport | undefined;
}

/** Moves messages between queues in one journal entry. Between durable queues the body is not copied. */
export class Mover {
  readonly #core: CoreContext;
  readonly #admission: Admission;
  readonly #channels: Channels;
  readonly #effects: Effects;
  readonly #executor: Executor;
  readonly #bodies: Bodies;
  readonly #underWay: PendingDeadLetters;
  readonly #lapsed: LapsedLeases;

  constructor(
    core: CoreContext,
    parts: {
      admission: Admission;
      channels: Channels;
      effects: Effects;
      executor: Executor;
      bodies: Bodies;
      underWay: PendingDeadLetters;
      lapsed: LapsedLeases;
    },
  ) {
    this.#core = core;
    this.#admission = parts.admission;
    this.#channels = parts.channels;
    this.#effects = parts.effects;
    this.#executor = parts.executor;
    this.#bodies = parts.bodies;
    this.#underWay = parts.underWay;
    this.#lapsed = parts.lapsed;
  }

  /**
   * Moves one message from any state. Unless its form creates it, a missing target throws `not-found` and
   * nothing changes. Returns a promise if it has to wait for the body, or for the outcome of the target's deletion.
   */
  move(queue: Queue, slot: number, order: MoveOrder): Promise<void> | undefined {
    return this.#move({ queue, slot }, order, undefined);
  }

  /** `read` is the message's content, if it has just been read from the disk. */
  #move(from: Picked, order: MoveOrder, read: Uint8Array | undefined): Promise<void> | undefined {
    const { queue, slot } = from;
    const form = FORMS[order.form];
    const deletion = this.#admission.deletionToAwait(form, [{ channel: order.target }]);
    if (deletion !== undefined)
      return this.#moveAfter(
        deletion.then(() => undefined),
        from,
        order,
      );
    const place = order.isExactTarget === true ? order.target : this.#placeIn(queue, order.target);
    const destination = this.#admission.admitStored(form).destinationOf(place);
    const isTransfer = order.replacement === undefined && isDurable(queue) && isDurable(destination.queue);
    const content = isTransfer ? undefined : (read ?? this.#contentOf(from, order));
    if (!isTransfer && content === undefined) return this.#moveAfter(this.#bodies.read(slot), from, order);
    const provenance = isReporting(this.#core) ? this.#report(queue, slot, order) : undefined;
    const handling = this.#handling(slot, order, provenance);
    this.#core.queues.pick(queue, slot);
    if (content === undefined) this.#transfer(from, destination, handling, order.redrive === true);
    else this.#carry(from, destination, handling, content);
    return undefined;
  }

  /** Keeps the message picked while it waits, and then begins again, because its target may have changed. */
  async #moveAfter(waiting: Promise<Uint8Array | undefined>, from: Picked, order: MoveOrder): Promise<void> {
    const { queue, slot } = from;
    this.#core.queues.pick(queue, slot);
    try {
      const read = await waiting;
      if (queue.deleted) this.#return(queue, slot);
      else await this.#move(from, order, read);
    } catch (caught) {
      if (caught instanceof DamagedBytes) {
        setAsidePicked(this.#core, slot, caught);
        return;
      }
      // A missing target is no fault of the broker.
      if (BrokerError.from(caught).kind !== 'not-found')
        this.#core.log.error('Failed to move a message; it stays in its queue', { error: String(caught) });
      this.#return(queue, slot);
    }
  }

  /**
   * The encoded message to store: the replacement if there is one, or else the original. Undefined if it has to be read from
   * the disk.
   */
  #contentOf({ queue, slot }: Picked, { replacement, target }: MoveOrder): Uint8Array | undefined {
    if (replacement === undefined) return this.#bodies.peek(slot);
    const w = new ByteWriter();
    encodeMessage(
      w,
      { ...replacement, channel: target },
      queue.groupedQueue.mintId,
      this.#core.queues.table.sequence(slot),
    );
    return w.buffer.subarray(0, w.length);
  }

  #report(queue: Queue, slot: number, { cause, target: name }: MoveOrder): Provenance | undefined {
    const core = this.#core;
    const target = resourceNamed(core, this.#channels.resolve(name));
    if (typeof cause === 'string') reportDeadLetter(core, { queue, slot }, cause, [target]);
    else
      reportLeaving(core, { queue, slot }, 'moved', { target, reason: cause?.reason, client: cause?.client });
    return provenanceFrom(core, queue, slot);
  }

  /** Puts back a picked message that could not be moved, unless its queue was deleted meanwhile. */
  #return(queue: Queue, slot: number): void {
    if (queue.deleted) this.#core.queues.discardPicked(slot);
    else this.#core.queues.putBack(queue, slot);
  }

  /** A message keeps its message group if the target uses the same group separator. */
  #placeIn(queue: Queue, target: ChannelName): ChannelName {
    if (!queue.isGroup) return target;
    const suffix = queue.name.slice(queue.groupedQueue.base.name.length);
    // The target is that group already, as when an SQS move task returns a message to its source.
    if (target.endsWith(suffix) && this.#channels.find(target)?.isGroup !== false) return target;
    const { outboxPort } = this.#channels;
    const settings =
      outboxPort === undefined
        ? this.#channels.find(target)?.groupedQueue.settings
        : outboxPort.settingsOf(target);
    const separators = settings?.subChannelMarks ?? [];
    if (!separators.some((separator) => suffix.startsWith(separator))) return target;
    let place = target + suffix;
    while (this.#channels.find(place as ChannelName)?.isGroup === false) place += TAKEN_SUFFIX;
    return place as ChannelName;
  }

  /** What a moved message brings to its target, in this partition or in another. */
  #handling(slot: number, order: MoveOrder, provenance: Provenance | undefined): Handling {
    const { table } = this.#core.queues;
    const { expiresAt = 0, maxReceiveCount = 0, maxReceiveQueue = '' } = table.extras.get(slot) ?? {};
    const limit = { maxReceiveCount, maxReceiveQueue: maxReceiveQueue as ChannelName };
    return {
      priority: this.#priorityOf(slot, order),
      expiresAt: order.keepExpiry ? expiresAt : 0,
      policy: order.limit ?? (order.keepLimit && maxReceiveCount > 0 ? limit : undefined),
      reRoutedFrom: order.reRoutedFrom,
      deliveries: order.redrive === true ? totalDeliveries(table, slot) : 0,
      ...this.#earlierTimes(slot, order),
      provenance,
    };
  }

  #earlierTimes(slot: number, { redrive }: MoveOrder): Pick<Handling, 'enqueuedAt' | 'firstReceivedAt'> {
    if (redrive !== true) return {};
    const { queues, limits } = this.#core;
    const { table } = queues;
    const keepsAge = limits.redriveKeepsAge && !queues.queueOf(slot).isOrdered;
    return {
      enqueuedAt: keepsAge ? table.enqueuedAt(slot) : undefined,
      firstReceivedAt: firstReceiveTime(table, slot, table.extras.get(slot)),
    };
  }

  /**
   * The priority that a moved message brings to its target, or undefined for none. Unless the order gives a priority, it is
   * the priority that the message had in its queue, because the body is not read.
   */
  #priorityOf(slot: number, order: MoveOrder): number | undefined {
    const { queues } = this.#core;
    if (order.priority === 0 && order.isPriorityGiven !== true) return undefined;
    if (order.priority !== undefined) return order.priority;
    return priorityAt(queues.queueOf(slot).groupedQueue.settings, queues.table.priority(slot));
  }

  #recordFor({ queue, address }: Destination, handling: Handling, entry: 'main' | 'deferred'): EnqueueRecord {
    const { outboxPort } = this.#channels;
    const now = this.#core.clock.now();
    if (outboxPort === undefined || address === undefined) return newEnqueueRecord(queue, handling, now);
    return entry === 'deferred'
      ? outboxPort.enterDeferred(address, handling, now)
      : outboxPort.enter(address, handling, now);
  }

  #transfer(from: Picked, destination: Destination, handling: Handling, isRedrive: boolean): void {
    const { queue, slot } = from;
    const sequence = this.#core.queues.table.sequence(slot);
    // On the way to another partition, the envelope carries the number of deliveries.
    const isLocal = destination.address === undefined;
    const arrival = destination.admitted.passOn(destination.queue, 'move', NO_IDS);
    const enqueued = this.#recordFor(destination, handling, 'deferred');
    this.#begin(destination.admitted, [arrival], undefined, 0).transfer(from, arrival, enqueued, {
      deliveries: isLocal ? (handling.deliveries ?? 0) : 0,
      onDoubt: () => this.#channels.outboxPort?.doubt(destination.queue),
    });
    expectCopy(this.#core, slot, handling.provenance);
    if (isRedrive && isLocal && !queue.isOrdered)
      this.#lapsed.noteDeadLetter(queue.groupedQueue, sequence, slot);
  }

  /** Copies the content, because it is new or one of the queues is not durable. */
  #carry(from: Picked, destination: Destination, handling: Handling, encoded: Uint8Array): void {
    const { queue: target } = destination;
    const { body } = new MessageView(encoded, this.#core.translators);
    const message: EncodedMessage = { channel: target.name, body, encoded };
    const arrival = destination.admitted.passOn(target, 'move', NO_IDS);
    // A copy in memory needs no entry, so the removal goes into the deferred batch, as that of an acknowledgement does.
    const source = isDurable(target) ? leavingAtOnce(this.#core, from) : undefined;
    const execution = this.#begin(destination.admitted, [arrival], source, encoded.length);
    execution.store(arrival, this.#recordFor(destination, handling, 'main'), message, undefined);
    expectCopy(this.#core, arrival.slot, handling.provenance);
    execution.finish(undefined, undefined);
    if (source !== undefined) return;
    execution.commit();
    this.#effects.remove(from.queue.groupedQueue, [this.#core.queues.table.sequence(from.slot)]);
    this.#core.queues.remove(from.queue, from.slot);
  }

  /** Begins an execution, and registers its arrivals as pending, so that calls which report counts wait for them. */
  #begin(
    admitted: AdmittedBatch,
    arrivals: readonly Acceptance[],
    source: ImmediateSource | undefined,
    bytes: number,
  ): Execution {
    const execution = this.#executor.begin(admitted, { outcomes: [...arrivals], source, storedBytes: bytes });
    for (const { queue } of arrivals) this.#underWay.left(queue.groupedQueue);
    execution.onDurable = () => {
      for (const { queue, slot, origin } of arrivals) {
        this.#underWay.landed(queue.groupedQueue);
        const isSilent = origin === 'spare' && queue.deleted;
        if (isReporting(this.#core) && !isSilent) reportArrived(this.#core, queue, slot);
      }
    };
    return execution;
  }

  /** Sends copies of a message to `copies` and, in the same entry, removes the picked slot it came from, if any. */
  resend(view: MessageView, copies: readonly DeadLetterCopy[], from: Picked | undefined): void {
    // Create missing queues. A route names only queues that exist, but the channel to which a full queue passes a message on
    // may be missing.
    const admitted = this.#admission.admitStored(amended(FORMS['routed-dead-letter'], 'create-missing'));
    const planned = copies.map((copy) => {
      const address = this.#channels.outboxPort?.forDeadLetter(copy);
      const queue = address?.outbox ?? admitted.queueFor(copy.channel);
      return {
        copy,
        destination: { admitted, queue, address },
        arrival: admitted.passOn(queue, copy.isSpare ? 'spare' : 'route', NO_IDS),
      };
    });
    const arrivals = planned.map(({ arrival }) => arrival);
    const execution = this.#begin(
      admitted,
      arrivals,
      leavingAtOnce(this.#core, from),
      view.payload.length * copies.length,
    );
    for (const { copy, destination, arrival } of planned) {
      const message = copyOf(view, copy, from !== undefined && copy.toLog !== true);
      const handling = {
        priority: message.priority,
        reRoutedFrom: copy.reRoutedFrom ?? from?.queue.name ?? '',
        refusable: copy.refusable,
        provenance: copy.provenance,
        routing: copy.routing,
      };
      execution.store(arrival, this.#recordFor(destination, handling, 'main'), message, undefined);
      expectCopy(this.#core, arrival.slot, copy.provenance);
    }
    execution.finish(undefined, undefined);
  }
}

function isDurable({ groupedQueue }: Queue): boolean {
  return groupedQueue.settings.durable;
}

/** A dead letter as a new message, without the original's delivery policy. */
export function copyOf(view: MessageView, copy: DeadLetterCopy, keepMinted: boolean): OutgoingMessage {
  const protocol = copy.originProtocol ?? view.origin?.protocol;
  const bytes = copy.originBytes ?? view.origin?.bytes;
  return {
    channel: copy.channel,
    body: view.body,
    id: keepMinted || view.hasOwnId ? view.id : undefined,
    clientId: view.clientId,
    note: view.note,
    // If the origin protocol is unchanged, its translator derives the tags and metadata.
    ...(protocol !== undefined && protocol === view.origin?.protocol
      ? {}
      : { metadata: view.metadata, tags: view.tags }),
    ...(protocol === undefined || bytes === undefined ? {} : { origin: { protocol, bytes } }),
    priority: view.priority || copy.priority,
    provenance: copy.provenance,
  };
}
