import { countDrops } from '../reports/drops.js';
import { isInternalSubscriptionName, type ChannelName } from '../../channel-name.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError, NOT_ADMITTED } from '../../errors.js';
import { sharesContent, type OutgoingMessage } from '../../message.js';
import { AcksAlong } from './acks-along.js';
import { NOTHING_ALONG, type Along, type EventsAlong, type LogsAlong, type SourceAlong } from './along.js';
import type { Admission } from './admission.js';
import type { AdmittedBatch } from './admitted-batch.js';
import { sizeOf } from './batch-size.js';
import { checkReservation, isRestorable } from './early-entries.js';
import { ReusedRecord, setExtras } from './enqueue-record.js';
import { EnqueueWriter } from './enqueue-writer.js';
import type { Form } from './forms.js';
import type { SendDetails } from './send-form.js';
import { queueIsFull } from '../state/bounds.js';
import type { Channels } from '../state/channels.js';
import type { DeadLetters } from '../dead-letter/dead-letters.js';
import type { EarlyDelivery } from '../dispatch/early-deliveries.js';
import type { DedupEntry, Queue } from '../state/grouped-queue.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import { mayBePatient, PatientSend } from './patient-send.js';
import { Acceptance, SendOperation } from './send-operation.js';
import type { SendOutcome, SendResult } from '../../queue-types.js';
import type { EnqueueRecord } from '../../records/records.js';
import { reportSent } from '../reports/enqueues.js';
import { isReporting, placeNamed } from '../reports/reporting.js';
import { addEarlierDeliveries } from '../dead-letter/earlier-deliveries.js';

/** Estimated bytes that an entry needs for each message, besides its content. */
const ENQUEUE_RECORD_BYTES = 128;

/** Validates sends, journals them, and enqueues their messages once they are durable. */
export class Enqueuer {
  readonly #core: CoreContext;
  readonly #channels: Channels;
  readonly #deadLetters: DeadLetters;
  readonly #admission: Admission;
  readonly #dispatcher: Dispatcher;
  readonly #writer: EnqueueWriter;
  readonly #record = new ReusedRecord();
  // For the current batch: how many records it wrote, and whether the entry must be synced before the answer.
  #records = 0;
  #synced = false;
  /** Set when the log service is connected. */
  logsAlong: LogsAlong | undefined;

  constructor(
    core: CoreContext,
    parts: { channels: Channels; deadLetters: DeadLetters; admission: Admission; dispatcher: Dispatcher },
  ) {
    this.#core = core;
    this.#writer = new EnqueueWriter(core);
    this.#channels = parts.channels;
    this.#deadLetters = parts.deadLetters;
    this.#admission = parts.admission;
    this.#dispatcher = parts.dispatcher;
  }

  send(
    messages: readonly OutgoingMessage[],
    options: SendDetails,
    form: Form,
  ): Promise<readonly SendOutcome[]> {
    const now = this.#core.clock.now();
    const source = options.acks?.[0]?.channel;
    const admitted = this.#admission.admit(form, sizeOf(messages), messages, source);
    const appended = this.#admitEvents(options, form);
    const { bytes } = admitted;
    const outcomes = new Array<SendOutcome>(messages.length);
    this.#channels.outboxPort?.sortMessages(messages, outcomes, form);
    const duplicates = this.#decide(messages, admitted, outcomes, {
      now,
      mayDrop: options.transfer?.mayDrop,
    });
    if (options.allOrNothing === true) refuseAllForOne(outcomes);
    const along = this.#along(options, outcomes, appended);
    const { acks, events } = along;
    // The remove records must follow the deferred records of their deliveries.
    if (acks !== undefined) this.#core.pipeline.flushDeferred();
    this.#records = 0;
    this.#synced = false;
    // Events go first: they may be rejected, and at this point there is nothing to undo.
    if (events !== undefined) this.#writeEvents(events, bytes + messages.length * ENQUEUE_RECORD_BYTES);
    this.#write(messages, outcomes, bytes, now);
    if (acks?.durable === true) this.#writeAcks(acks);
    acks?.begin();
    // Copied to locals, because a consumer that gets an early delivery may call `send` again.
    const written = this.#records > 0;
    const synced = this.#synced;
    const operation = new SendOperation(this, outcomes, along);
    const { faults } = this.#core;
    if (faults !== undefined) operation.onEnqueued = faults.sent.bind(faults, messages);
    // A fault may hold a message back when it is enqueued, which is too late for an early dispatch.
    const mayBeEarly = options.early === true && written && along === NOTHING_ALONG && faults === undefined;
    const early = mayBeEarly ? this.#early(messages, outcomes, options) : NOBODY;
    if (isReporting(this.#core)) {
      const report = (): void => reportSent(this.#core, messages, outcomes);
      // An early delivery must not be reported before its message.
      if (early.length > 0) report();
      else operation.report = report;
    }
    if (early.length > 0) {
      this.#appendEarly(operation, early, synced, options);
    } else if (written) {
      const position = this.#core.calls.append(options.call, outcomes, operation, synced);
      events?.place(position);
      this.placeAll(outcomes, position);
    }
    const done = operation.wait();
    if (!written) {
      // Duplicates are answered once their original is durable. Non-durable messages need no write.
      if (!duplicates && !this.#awaitsDeletion(outcomes)) operation.commit();
      else if (this.#core.pipeline.writesAgain) this.#core.pipeline.whenDurable(operation);
      else this.#core.pipeline.afterPending(operation);
    }
    return done;
  }

  /** The events of a send are a batch of their own, which no quota refuses in part. */
  #admitEvents({ append, acks }: SendDetails, form: Form): AdmittedBatch | undefined {
    if (append === undefined || append.length === 0) return undefined;
    const admitted = this.#admission.admit(form, sizeOf(append), append, acks?.[0]?.channel);
    for (const { channel } of append) admitted.requireQuota(channel);
    return admitted;
  }

  /** Whether a send must end after a pending deletion, so that its sender learns that the queue is gone. */
  #awaitsDeletion(outcomes: readonly SendOutcome[]): boolean {
    const { beingDeleted } = this.#channels;
    return beingDeleted.size > 0 && outcomes.some((one) => one.ok && beingDeleted.has(one.channel));
  }

  /** The first step for the sends of a commit. It accepts all of them, or throws the error of one. */
  admitAll(messages: readonly OutgoingMessage[], admitted: AdmittedBatch): SendOutcome[] {
    const outcomes = new Array<SendOutcome>(messages.length);
    this.#channels.outboxPort?.sortMessages(messages, outcomes, admitted.form);
    this.#decide(messages, admitted, outcomes, { now: this.#core.clock.now(), mayDrop: undefined });
    for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    return outcomes;
  }

  /** Writes what `admitAll` has accepted into the open main entry. The caller appends that, and commits the operation. */
  writeAll(messages: readonly OutgoingMessage[], outcomes: SendOutcome[]): SendOperation {
    // Above zero, so that no other entry is begun.
    this.#records = 1;
    this.#write(messages, outcomes, 0, this.#core.clock.now());
    const operation = new SendOperation(this, outcomes, NOTHING_ALONG);
    const { faults } = this.#core;
    if (faults !== undefined) operation.onEnqueued = faults.sent.bind(faults, messages);
    if (isReporting(this.#core)) operation.report = () => reportSent(this.#core, messages, outcomes);
    return operation;
  }

  /** Makes the positions of accepted messages final, given that their entry starts at `base`. */
  placeAll(outcomes: readonly SendOutcome[], base: number): void {
    for (const outcome of outcomes) if (outcome instanceof Acceptance) this.#place(outcome, base);
  }

  #place({ slot, original }: Acceptance, base: number): void {
    const { queues } = this.#core;
    queues.place(slot, base);
    if (original !== undefined) queues.live.share(queues.table.position(slot));
  }

  /** The messages that may be dispatched before they are durable. */
  #early(
    messages: readonly OutgoingMessage[],
    outcomes: readonly SendOutcome[],
    { call }: SendDetails,
  ): readonly Acceptance[] {
    const early: Acceptance[] = [];
    for (const outcome of outcomes)
      if (outcome instanceof Acceptance && this.#dispatcher.takesEarly(outcome.queue, outcome.slot))
        early.push(outcome);
    const [first] = early;
    if (call === undefined || first === undefined) return early;
    return isRestorable(this.#core, messages, call) && checkReservation(this.#core, first) ? early : NOBODY;
  }

  /** Appends an entry and dispatches early. A dispatch cannot be undone, so failed writes are retried. */
  #appendEarly(
    operation: SendOperation,
    early: readonly Acceptance[],
    synced: boolean,
    { call }: SendDetails,
  ): void {
    const { pipeline, queues, calls } = this.#core;
    calls.record(pipeline.main, call, operation.outcomes);
    const entry = call && Buffer.from(pipeline.main.view(0, pipeline.main.offset));
    const all = operation.outcomes.filter((outcome) => outcome instanceof Acceptance);
    const slots = all.filter((one) => !early.includes(one)).map(({ slot }) => slot);
    const patient =
      synced && mayBePatient(all, early)
        ? new PatientSend(operation, all, () => this.#sync(operation, slots, () => patient?.commit()))
        : undefined;
    let base = -1;
    pipeline.appendKept(pipeline.main, {
      synced: synced && patient === undefined,
      isPatient: patient !== undefined && call !== undefined,
      size: operation.size,
      slots,
      placed: (position) => {
        for (const acceptance of all) {
          const { slot, early: delivery } = acceptance;
          if (base < 0) this.#place(acceptance, position);
          else if (delivery === undefined || queues.early.isOf(slot, delivery))
            queues.shift(slot, position - base);
        }
        base = position;
      },
      commit: () => {
        if (patient === undefined) operation.commit();
        else patient.written(this.#core.journal.syncsEveryCommit === true);
      },
      refused: (error) => operation.refuse(error),
    });
    for (const acceptance of early) {
      acceptance.early = this.#dispatcher.handEarly(acceptance.queue, acceptance.slot, entry);
      if (acceptance.early === undefined) slots.push(acceptance.slot);
      else acceptance.queue.groupedQueue.sent++;
    }
    if (call !== undefined) patient?.limitWait(this.#core.clock);
    patient?.dispatched();
  }

  /** Appends an empty entry to sync everything before it. `slots` are enqueued when it commits. */
  #sync(operation: SendOperation, slots: readonly number[], durable: () => void): void {
    const { pipeline } = this.#core;
    try {
      pipeline.main.begin(0);
      pipeline.appendKept(pipeline.main, {
        size: operation.size,
        slots,
        commit: durable,
        refused: (error) => operation.refuse(error),
      });
    } catch (caught) {
      // The journal is closing, which syncs what was already written.
      operation.refuse(BrokerError.from(caught));
    }
  }

  /** The acks and events that accompany a batch, unless the whole batch was rejected. */
  #along(options: SendDetails, outcomes: readonly SendOutcome[], appended: AdmittedBatch | undefined): Along {
    const { acks = [], append = [], transfer } = options;
    const refused =
      outcomes[0]?.ok === false && (options.allOrNothing === true || hasNoTarget(outcomes, options));
    const isTransfer = transfer !== undefined;
    if (refused || (acks.length + append.length === 0 && !isTransfer)) return NOTHING_ALONG;
    return {
      acks:
        acks.length > 0
          ? new AcksAlong(this.#core, acks, options)
          : transfer && this.logsAlong?.positions(transfer.positions),
      events: appended && this.logsAlong?.events(append, appended),
      isTransfer,
    };
  }

  #writeEvents(events: EventsAlong, bytes: number): void {
    const { main } = this.#core.pipeline;
    main.begin(bytes + events.bytes);
    events.write();
    this.#records++;
    this.#synced = true;
  }

  #writeAcks(acks: SourceAlong): void {
    const { main } = this.#core.pipeline;
    if (this.#records++ === 0) main.begin(ENQUEUE_RECORD_BYTES);
    this.#synced = true;
    acks.write(main);
  }

  /** Marks each message as accepted, rejected or a duplicate. Returns whether there are duplicates. */
  #decide(
    messages: readonly OutgoingMessage[],
    admitted: AdmittedBatch,
    outcomes: SendOutcome[],
    { now, mayDrop }: { readonly now: number; readonly mayDrop: readonly ChannelName[] | undefined },
  ): boolean {
    const { form } = admitted;
    const refusesAsIfFull = form.largeHolder === 'transient-only';
    let duplicates = false;
    let last: Queue | undefined;
    let lastName: string | undefined;
    let keptBytes = 0;
    let memoryRefusal: string | undefined;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i] as OutgoingMessage;
      const error = admitted.ownQuotaRefusal(message.channel);
      if (error !== undefined) {
        outcomes[i] = { ok: false, error };
        continue;
      }
      // Messages for other partitions already have an outcome.
      if (this.#channels.outboxPort !== undefined && outcomes[i] !== undefined) continue;
      try {
        if (message.channel !== lastName || last === undefined || last.deleted) {
          last = admitted.queueFor(message.channel);
          lastName = message.channel;
        }
        memoryRefusal = admitted.memoryRefusal(last.groupedQueue, keptBytes);
        if (memoryRefusal !== undefined && refusesAsIfFull) this.#deadLetters.refuse(last, message);
        if (memoryRefusal !== undefined) throw new BrokerError('limit', memoryRefusal);
        if (!last.groupedQueue.settings.durable && message.copyOf === undefined)
          keptBytes += message.body.length;
        if (!admitted.hasRoom(last, message, mayDrop)) {
          this.#deadLetters.refuse(last, message);
          throw queueIsFull(last.name);
        }
        const known = this.#core.queues.dedupIds.recall(last.groupedQueue, message.dedupId, now);
        if (known !== undefined) duplicates = true;
        outcomes[i] = known === undefined ? new Acceptance(last, message) : duplicateOf(known);
      } catch (caught) {
        // The whole send fails, so that no topic confirms a message that one of its queues lacks.
        if (memoryRefusal !== undefined && !refusesAsIfFull)
          throw new BrokerError('unavailable', memoryRefusal, NOT_ADMITTED);
        const refused = BrokerError.from(caught);
        if (form.room === 'lossless' && (refused.kind === 'limit' || refused.errorCode === 'no-room'))
          throw refused;
        // A topic goes on without a subscriber's full queue. For a route's, it must refuse the publish, as it does during an alarm.
        if (refused.kind === 'limit' && isInternalSubscriptionName(message.channel))
          throw new BrokerError(
            'unavailable',
            `A route's backlog has reached its limit: ${refused.message}`,
            NOT_ADMITTED,
          );
        outcomes[i] = { ok: false, error: refused };
      }
    }
    return duplicates;
  }

  /** Writes the entry and allocates slots. Their positions are offsets until the entry is appended. */
  #write(messages: readonly OutgoingMessage[], outcomes: SendOutcome[], bytes: number, now: number): void {
    const { main } = this.#core.pipeline;
    const { outboxPort } = this.#channels;
    let original: Acceptance | undefined;
    let stored: OutgoingMessage | undefined;
    let kept: OutgoingMessage | undefined;
    let keptSlot = -1;
    for (let i = 0; i < outcomes.length; i++) {
      const outcome = outcomes[i];
      if (!(outcome instanceof Acceptance)) {
        if (outcome?.ok === true && placeNamed(this.#core, outcome.channel) !== undefined)
          this.#core.events.countDrops('duplicate', 1);
        continue;
      }
      const message = messages[i] as OutgoingMessage;
      const { queue } = outcome;
      if (message.dedupId !== undefined) {
        // Catches an id that occurs twice in one batch.
        const known = this.#core.queues.dedupIds.recall(queue.groupedQueue, message.dedupId, now);
        if (known !== undefined) {
          outcomes[i] = duplicateOf(known);
          countDrops(this.#core, queue, 'duplicate');
          continue;
        }
      }
      const outboxMessage = outboxPort?.isRemote(outcome) === true ? outcome.enter(now) : undefined;
      const enqueued = outboxMessage ?? this.#record.next(queue, message, now);
      if (queue.groupedQueue.settings.durable) {
        if (this.#records++ === 0) main.begin(bytes + messages.length * ENQUEUE_RECORD_BYTES);
        // Outbox messages are always synced, so that a crash cannot cause their sequence to be reused.
        if (message.transient !== true || outboxMessage !== undefined) this.#synced = true;
        if (original !== undefined && sharesContent(message, stored)) {
          outcome.original = original;
          outcome.slot = this.#writer.refer(queue, enqueued, original.slot);
        } else {
          outcome.slot = this.#writer.store(queue, enqueued, message);
          original = outcome;
          stored = message;
        }
      } else if (sharesContent(message, kept)) {
        outcome.slot = this.#writer.keepCopy(queue, enqueued, keptSlot);
      } else {
        outcome.slot = keptSlot = this.#writer.keep(queue, enqueued, message);
        kept = message;
      }
      setExtras(this.#core, outcome.slot, enqueued);
      if (outboxMessage !== undefined) continue;
      const count = message.past?.deliveries ?? 0;
      if (count > 0)
        addEarlierDeliveries(this.#core.queues.table, main, { queue, slot: outcome.slot, count }, true);
      this.#accept(outcome, message, enqueued);
    }
  }

  #accept(outcome: Acceptance, message: OutgoingMessage, enqueued: EnqueueRecord): void {
    const { sequence, enqueuedAt, expiresAt, delayedTo } = enqueued;
    outcome.sequence = sequence;
    outcome.enqueuedAt = enqueuedAt;
    outcome.expiresAt = expiresAt;
    outcome.delayedTo = delayedTo;
    const { groupedQueue } = outcome.queue;
    if (message.dedupId === undefined || groupedQueue.settings.dedupWindowMs === 0) return;
    const { id, channel } = outcome;
    const entry = { at: enqueuedAt, id, channel, sequence, enqueuedAt, expiresAt, delayedTo };
    this.#core.queues.dedupIds.remember(groupedQueue, message.dedupId, entry);
  }

  /** Enqueues a message that is now durable. Returns false if its queue was deleted meanwhile, and counts no drop then. */
  land(queue: Queue, slot: number): boolean {
    const store = this.#core.queues;
    if (queue.deleted) {
      store.abandon(queue, slot);
      return false;
    }
    store.land(queue, slot);
    queue.groupedQueue.sent++;
    return true;
  }

  /** Like `land`, for a message that was dispatched early. */
  landEarly(slot: number, early: EarlyDelivery): void {
    const deliveries = this.#core.queues.early;
    if (deliveries.isOf(slot, early)) deliveries.end(slot);
  }

  /** Discards a message whose write failed. Uses `accepted.sequence`, since a rewind may renumber slots. */
  abandon(queue: Queue, slot: number, accepted?: Pick<Acceptance, 'dedupId' | 'sequence'>): void {
    const store = this.#core.queues;
    if (accepted?.dedupId !== undefined)
      store.dedupIds.forget(queue.groupedQueue, accepted.dedupId, accepted.sequence);
    // Its entry may have held a reservation.
    queue.groupedQueue.reservedBelow = 0;
    store.abandon(queue, slot);
    store.dropIfEmpty(queue);
  }
}

const NOBODY: readonly Acceptance[] = [];

/** See `SendOptions.allOrNothing`. */
function refuseAllForOne(outcomes: SendOutcome[]): void {
  const refusal = outcomes.findLast(({ ok }) => !ok);
  if (refusal === undefined) return;
  for (let i = 0; i < outcomes.length; i++) if (outcomes[i]?.ok === true) outcomes[i] = refusal;
}

/** A worker's move whose queues have all been deleted. The worker routes it again. */
function hasNoTarget(outcomes: readonly SendOutcome[], { onlyAsLeader, append = [] }: SendDetails): boolean {
  return (
    onlyAsLeader === true &&
    append.length === 0 &&
    outcomes.every((one) => !one.ok && one.error.kind === 'not-found')
  );
}

function duplicateOf(known: DedupEntry): SendResult {
  const { id, channel, sequence, enqueuedAt, expiresAt, delayedTo } = known;
  return { ok: true, duplicate: true, id, channel, sequence, enqueuedAt, expiresAt, delayedTo };
}
