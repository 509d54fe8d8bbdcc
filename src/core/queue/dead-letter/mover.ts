import { countDrops } from '../reports/drops.js';
import { priorityAt } from '../state/priority-levels.js';
import { ByteWriter } from '../../../base/bytes.js';
import type { TakeOrder } from '../../browse-types.js';
import type { ChannelName } from '../../channel-name.js';
import type { CoreContext } from '../../core-context.js';
import type { OutgoingMessage, Provenance } from '../../message.js';
import type { MessageView } from '../../message-codec.js';
import { bodyBytesAt, encodeMessage } from '../../message-codec.js';
import { setAsidePicked } from '../state/damaged-bodies.js';
import type { PendingOperation } from '../../records/pipeline.js';
import type { EnqueueRecord } from '../../records/records.js';
import { RecordType, writeEnqueueRecord, writeSequences } from '../../records/records.js';
import { DamagedBytes } from '../../ports/journal.js';
import { TAKEN_SUFFIX } from '../../group-names.js';
import type { Admission } from '../enqueue/admission.js';
import { FORMS } from '../enqueue/forms.js';
import { newEnqueueRecord, setExtras } from '../enqueue/enqueue-record.js';
import type { Bodies } from '../state/bodies.js';
import type { Channels } from '../state/channels.js';
import { addEarlierDeliveries, firstReceiveTime, totalDeliveries } from './earlier-deliveries.js';
import type { Effects } from '../state/effects.js';
import type { Queue } from '../state/grouped-queue.js';
import type { LapsedLeases } from '../settle/lapsed-leases.js';
import type { PendingDeadLetters } from './pending-dead-letters.js';
import type { Address, Handling } from '../enqueue/outbox-port.js';
import type { DeadLetterCopy } from '../../dead-letter-types.js';
import type { DeadLetterReason, SettleReport } from '../../queue-types.js';
import { expectCopy, reportArrived } from '../reports/enqueues.js';
import { provenanceFrom, reportDeadLetter, reportLeaving } from '../reports/departures.js';
import { isReporting, resourceNamed } from '../reports/reporting.js';

export interface MoveOrder extends Pick<TakeOrder, 'replacement' | 'priority' | 'limit'> {
  readonly target: ChannelName;
  /** The caller has chosen the message group, or none. */
  readonly isExactTarget?: boolean;
  readonly reRoutedFrom: string;
  readonly keepExpiry: boolean;
  /** Whether the message keeps its own delivery limit. */
  readonly keepLimit: boolean;
  /** A dead letter has `createMissing` instead. */
  readonly form?: 'move' | 'take';
  readonly createMissing?: boolean;
  /** The message keeps the number of its deliveries and the time of the first, and a late acknowledgement still finds it. */
  readonly redrive?: boolean;
  /** For message events: why it is dead-lettered, or else who moves it. */
  readonly cause: DeadLetterReason | SettleReport | undefined;
}

/** A move order. With an `address`, it goes through the outbox to another partition. */
interface Move extends MoveOrder {
  readonly address?: Address | undefined;
  readonly provenance?: Provenance | undefined;
}

/** A pending message and the queue that it will enter. */
interface Landing {
  readonly target: Queue;
  readonly slot: number;
  readonly isSpare?: boolean | undefined;
}

/** Moves messages between queues in one journal entry. Between durable queues the body is not copied. */
export class Mover {
  readonly #core: CoreContext;
  readonly #admission: Admission;
  readonly #channels: Channels;
  readonly #effects: Effects;
  readonly #bodies: Bodies;
  readonly #underWay: PendingDeadLetters;
  readonly #lapsed: LapsedLeases;

  constructor(
    core: CoreContext,
    parts: {
      admission: Admission;
      channels: Channels;
      effects: Effects;
      bodies: Bodies;
      underWay: PendingDeadLetters;
      lapsed: LapsedLeases;
    },
  ) {
    this.#core = core;
    this.#admission = parts.admission;
    this.#channels = parts.channels;
    this.#effects = parts.effects;
    this.#bodies = parts.bodies;
    this.#underWay = parts.underWay;
    this.#lapsed = parts.lapsed;
  }

  /**
   * Moves one message from any state. Unless its form creates it, a missing target throws `not-found` and
   * nothing changes. Returns a promise if it has to wait for the body, or for the outcome of the target's deletion.
   */
  move(queue: Queue, slot: number, given: MoveOrder): Promise<void> | undefined {
    const form = FORMS[given.form ?? (given.createMissing === true ? 'dead-letter' : 'redrive')];
    const deletion = this.#admission.deletionToAwait(form, [{ channel: given.target }]);
    if (deletion !== undefined) return this.#moveAfter(deletion, { queue, slot }, given);
    const place = given.isExactTarget === true ? given.target : this.#placeIn(queue, given.target);
    const { queue: target, address } = this.#admission.admitStored(form).destinationOf(place);
    const provenance = isReporting(this.#core) ? this.#report(queue, slot, given) : undefined;
    const order: Move = { ...given, address, provenance };
    this.#core.queues.pick(queue, slot);
    if (given.replacement !== undefined) {
      const w = new ByteWriter();
      encodeMessage(
        w,
        { ...given.replacement, channel: place },
        queue.groupedQueue.mintId,
        this.#core.queues.table.sequence(slot),
      );
      this.#carry({ queue, slot, target, order, body: w.buffer.subarray(0, w.length) });
      return undefined;
    }
    if (queue.groupedQueue.settings.durable && target.groupedQueue.settings.durable) {
      this.#transfer(queue, slot, target, order);
      return undefined;
    }
    // One of the queues is not durable, so the body has to be copied.
    const body = this.#bodies.peek(slot);
    if (body !== undefined) {
      this.#carry({ queue, slot, target, order, body });
      return undefined;
    }
    return this.#bodies.read(slot).then(
      (read) => {
        const isGone = target.deleted || this.#channels.beingDeleted.has(target.groupedQueue.base.name);
        if (queue.deleted || isGone) this.#return(queue, slot);
        else this.#carry({ queue, slot, target, order, body: read });
      },
      (caught: unknown) => {
        if (caught instanceof DamagedBytes) {
          setAsidePicked(this.#core, slot, caught);
          return;
        }
        this.#core.log.error('Failed to read a message in order to move it; it stays in its queue', {
          error: String(caught),
        });
        this.#return(queue, slot);
      },
    );
  }

  async #moveAfter(
    deletion: Promise<void>,
    { queue, slot }: { queue: Queue; slot: number },
    order: MoveOrder,
  ): Promise<void> {
    this.#core.queues.pick(queue, slot);
    await deletion;
    try {
      if (queue.deleted) this.#return(queue, slot);
      else await this.move(queue, slot, order);
    } catch {
      // The target is gone, or cannot be created.
      this.#return(queue, slot);
    }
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
  #handling(slot: number, order: Move): Handling {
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
      provenance: order.provenance,
    };
  }

  #earlierTimes(slot: number, { redrive }: Move): Pick<Handling, 'enqueuedAt' | 'firstReceivedAt'> {
    if (redrive !== true) return {};
    const { queues, limits } = this.#core;
    const { table } = queues;
    const keepsAge = limits.redriveKeepsAge && !queues.queueOf(slot).isOrdered;
    return {
      enqueuedAt: keepsAge ? table.enqueuedAt(slot) : undefined,
      firstReceivedAt: firstReceiveTime(table, slot, table.extras.get(slot)),
    };
  }

  /** Undefined for a message without one. The body is not read, so it is the priority that the message had in its queue. */
  #priorityOf(slot: number, order: Move): number | undefined {
    const { queues } = this.#core;
    if (order.priority !== undefined) return order.priority || undefined;
    return priorityAt(queues.queueOf(slot).groupedQueue.settings, queues.table.priority(slot));
  }

  #enqueued(slot: number, target: Queue, order: Move, entry: 'main' | 'deferred'): EnqueueRecord {
    const { outboxPort } = this.#channels;
    const handling = this.#handling(slot, order);
    const now = this.#core.clock.now();
    if (outboxPort === undefined || order.address === undefined)
      return newEnqueueRecord(target, handling, now);
    return entry === 'deferred'
      ? outboxPort.enterDeferred(order.address, handling, now)
      : outboxPort.enter(order.address, handling, now);
  }

  #transfer(queue: Queue, slot: number, target: Queue, order: Move): void {
    const { queues, pipeline } = this.#core;
    const sequence = queues.table.sequence(slot);
    const enqueued = this.#enqueued(slot, target, order, 'deferred');
    // On the way to another partition, the envelope carries the number.
    const isLocalRedrive = order.redrive === true && order.address === undefined;
    const count = isLocalRedrive ? totalDeliveries(queues.table, slot) : 0;
    const w = pipeline.deferred(128);
    w.u8(RecordType.transfer);
    w.u32(queue.groupedQueue.base.id);
    w.u64(sequence);
    writeEnqueueRecord(w, enqueued);
    applyTransfer(this.#core, { queue, slot, target, enqueued });
    expectCopy(this.#core, slot, order.provenance);
    addEarlierDeliveries(queues.table, w, { queue: target, slot, count });
    if (isLocalRedrive && !queue.isOrdered) this.#lapsed.noteDeadLetter(queue.groupedQueue, sequence, slot);
    pipeline.syncDeferred(this.#landing(target, slot));
  }

  #landing(target: Queue, slot: number): PendingOperation {
    this.#underWay.left(target.groupedQueue);
    const land = (): void => {
      this.#land(target, slot);
    };
    // If the write fails, the journal still has the message in its old queue. In memory the move stands.
    const lose = (): void => {
      this.#channels.outboxPort?.doubt(target);
      land();
    };
    return { position: -1, slots: [slot], commit: land, lose };
  }

  #land(target: Queue, slot: number, isSpare = false): void {
    const store = this.#core.queues;
    this.#underWay.landed(target.groupedQueue);
    const isSilent = isSpare && target.deleted;
    if (isReporting(this.#core) && !isSilent) reportArrived(this.#core, target, slot);
    if (target.deleted) {
      if (!isSilent) countDrops(this.#core, target, 'deleted');
      store.abandon(target, slot);
    } else store.land(target, slot);
  }

  #carry(m: { queue: Queue; slot: number; target: Queue; order: Move; body: Uint8Array }): void {
    const { queue, slot, target, order, body } = m;
    const { queues, pipeline } = this.#core;
    // Between durable queues, one entry has both the copy and the removal. Earlier records about the message must precede it.
    const isOneEntry = queue.groupedQueue.settings.durable && target.groupedQueue.settings.durable;
    if (isOneEntry) pipeline.flushDeferred();
    const enqueued = this.#enqueued(slot, target, order, 'main');
    const stored = { length: body.length, bodyBytes: bodyBytesAt(body, 0, body.length) };
    if (!target.groupedQueue.settings.durable) {
      const kept = queues.allocate(target, enqueued, -1, stored);
      queues.table.keepInMemory(kept, Buffer.from(body));
      setExtras(this.#core, kept, enqueued);
      expectCopy(this.#core, kept, order.provenance);
      if (isReporting(this.#core)) reportArrived(this.#core, target, kept);
      queues.land(target, kept);
    } else {
      const { main } = pipeline;
      main.begin(body.length + 256);
      if (isOneEntry) this.#writeRemove(queue, slot);
      main.u8(RecordType.send);
      writeEnqueueRecord(main, enqueued);
      main.u32(body.length);
      const at = main.offset;
      main.bytes(body);
      const moved = queues.allocateUnplaced(target, enqueued, at, stored);
      setExtras(this.#core, moved, enqueued);
      expectCopy(this.#core, moved, order.provenance);
      this.#keep([{ target, slot: moved }]);
    }
    if (!isOneEntry) this.#effects.remove(queue.groupedQueue, [queues.table.sequence(slot)]);
    queues.remove(queue, slot);
  }

  /** Adds the removal of a message to the open main entry. */
  #writeRemove(queue: Queue, slot: number): void {
    const { main } = this.#core.pipeline;
    main.u8(RecordType.remove);
    main.u32(queue.groupedQueue.base.id);
    writeSequences(main, [this.#core.queues.table.sequence(slot)]);
  }

  /** Sends copies of a message to `copies` and, in the same entry, removes the picked slot it came from, if any. */
  resend(
    view: MessageView,
    copies: readonly DeadLetterCopy[],
    from: { queue: Queue; slot: number } | undefined,
  ): void {
    const { queues, pipeline, clock } = this.#core;
    const { outboxPort } = this.#channels;
    const addresses = copies.map((copy) => outboxPort?.forDeadLetter(copy));
    const targets = copies.map(
      (copy, i) => addresses[i]?.outbox ?? this.#channels.forEnqueue(copy.channel, true),
    );
    pipeline.flushDeferred();
    const { main } = pipeline;
    main.begin(view.payload.length * Math.max(1, copies.length) + 256);
    if (from?.queue.groupedQueue.settings.durable === true) this.#writeRemove(from.queue, from.slot);
    const landings: Landing[] = [];
    copies.forEach((copy, i) => {
      const target = targets[i] as Queue;
      const message = copyOf(view, copy, from !== undefined && copy.toLog !== true);
      const address = addresses[i];
      const handling = {
        priority: message.priority,
        reRoutedFrom: copy.reRoutedFrom ?? from?.queue.name ?? '',
        refusable: copy.refusable,
        provenance: copy.provenance,
        routing: copy.routing,
      };
      const enqueued =
        outboxPort === undefined || address === undefined
          ? newEnqueueRecord(target, handling, clock.now())
          : outboxPort.enter(address, handling, clock.now());
      main.u8(RecordType.send);
      writeEnqueueRecord(main, enqueued);
      const lengthAt = main.offset;
      main.u32(0);
      const at = main.offset;
      encodeMessage(main, message, target.groupedQueue.mintId, enqueued.sequence);
      const length = main.offset - at;
      main.patchU32(lengthAt, length);
      const stored = { length, bodyBytes: message.body.length };
      const slot = queues.allocateUnplaced(target, enqueued, at, stored);
      setExtras(this.#core, slot, enqueued);
      expectCopy(this.#core, slot, copy.provenance);
      landings.push({ target, slot, isSpare: copy.isSpare });
    });
    if (from !== undefined) queues.remove(from.queue, from.slot);
    if (main.offset === 0) {
      main.abandon();
      return;
    }
    this.#keep(landings);
  }

  /** Appends the main entry and retries until it is durable, since it has the only copy of the messages. */
  #keep(landings: readonly Landing[]): void {
    const { queues, pipeline } = this.#core;
    for (const { target } of landings) this.#underWay.left(target.groupedQueue);
    let base = -1;
    pipeline.appendKept(pipeline.main, {
      slots: landings.map(({ slot }) => slot),
      placed: (position) => {
        for (const { slot } of landings) {
          if (base < 0) queues.place(slot, position);
          else queues.shift(slot, position - base);
        }
        base = position;
      },
      commit: () => {
        for (const { target, slot, isSpare } of landings) this.#land(target, slot, isSpare);
      },
    });
  }
}

/** Applies a transfer record in memory, leaving the slot pending in `target`. Replay uses this too. */
export function applyTransfer(
  core: Pick<CoreContext, 'queues'>,
  t: { queue: Queue; slot: number; target: Queue; enqueued: EnqueueRecord },
): void {
  const { table } = core.queues;
  const { enqueued } = t;
  core.queues.moveToQueue(t.queue, t.slot, t.target, enqueued.sequence);
  const c = table.chunk(t.slot);
  const i = table.index(t.slot);
  c.enqueuedAt[i] = enqueued.enqueuedAt;
  c.priority[i] = enqueued.priority;
  const extras = table.extrasOf(t.slot);
  extras.expiresAt = enqueued.expiresAt;
  extras.delayedTo = enqueued.delayedTo;
  extras.maxReceiveCount = enqueued.maxReceiveCount;
  extras.maxReceiveQueue = enqueued.maxReceiveQueue;
  extras.reRoutedFrom = enqueued.reRoutedFrom;
  extras.uncounted = 0;
  if (extras.wasInterrupted === true) extras.wasInterrupted = false;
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
