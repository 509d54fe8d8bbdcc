import { countDrops } from '../reports/drops.ts';
import { isInternalSubscriptionName, type ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError, NOT_ADMITTED } from '../../errors.ts';
import { sharesContent, type OutgoingMessage } from '../../message.ts';
import { TransactionalAcks } from './transactional-acks.ts';
import type { LogPort, TransactionalSource } from './plan.ts';
import type { Admission } from './admission.ts';
import type { AdmittedBatch } from './admitted-batch.ts';
import { sizeOf } from './batch-size.ts';
import { checkReservation, isRestorable } from './early-entries.ts';
import { routeIsFull } from './fan-out-admission.ts';
import { ReusedRecord } from './enqueue-record.ts';
import type { Form } from './forms.ts';
import type { SendOptions } from '../../send-types.ts';
import { queueIsFull } from '../state/bounds.ts';
import type { Channels } from '../channels.ts';
import type { DeadLetters } from '../dead-letter/dead-letters.ts';
import type { DedupEntry } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import { mayBePatient, PatientSend } from './patient-send.ts';
import { Acceptance } from './acceptance.ts';
import type { Execution, Executor } from './execution.ts';
import type { SendOutcome, SendResult } from '../../queue-types.ts';
import { reportSent } from '../reports/enqueues.ts';
import { isReporting, placeNamed } from '../reports/reporting.ts';

/** Decides the outcome of each message of a send, and has an `Execution` store the accepted ones. */
export class Enqueuer {
  readonly #core: CoreContext;
  readonly #channels: Channels;
  readonly #deadLetters: DeadLetters;
  readonly #admission: Admission;
  readonly #dispatcher: Dispatcher;
  readonly #executor: Executor;
  readonly #record = new ReusedRecord();
  /** Set when the log service is connected. */
  logPort: LogPort | undefined;

  constructor(
    core: CoreContext,
    parts: {
      channels: Channels;
      deadLetters: DeadLetters;
      admission: Admission;
      dispatcher: Dispatcher;
      executor: Executor;
    },
  ) {
    this.#core = core;
    this.#executor = parts.executor;
    this.#channels = parts.channels;
    this.#deadLetters = parts.deadLetters;
    this.#admission = parts.admission;
    this.#dispatcher = parts.dispatcher;
  }

  send(
    messages: readonly OutgoingMessage[],
    options: SendOptions,
    form: Form,
  ): Promise<readonly SendOutcome[]> {
    const now = this.#core.clock.now();
    const source = options.acks?.[0]?.channel;
    const admitted = this.#admission.admit(form, sizeOf(messages), messages, source);
    const appended = this.#admitEvents(options, form);
    const outcomes = new Array<SendOutcome>(messages.length);
    this.#channels.outboxPort?.sortMessages(messages, outcomes, admitted);
    const followsPending = this.#decide(messages, admitted, outcomes, {
      now,
      mayDrop: options.mayDrop,
    });
    if (options.allOrNothing === true) refuseAllForOne(outcomes);
    // Acks and events are left out if the whole batch is rejected.
    const isRejected =
      outcomes[0]?.ok === false && (options.allOrNothing === true || hasNoTarget(outcomes, options));
    const removal = isRejected ? undefined : this.#sourceOf(options);
    const events = isRejected ? undefined : appended && this.logPort?.events(options.append ?? [], appended);
    const execution = this.#executor.begin(admitted, { outcomes, source: removal, storedBytes: 0 });
    if (events !== undefined) execution.addEvents(events);
    this.storeAll(messages, execution, now);
    // A fault may hold a message back when it is enqueued, which is too late for an early dispatch.
    const isPlain = removal === undefined && events === undefined && this.#core.faults === undefined;
    const early =
      options.early === true && isPlain && execution.isWritten
        ? this.#early(messages, outcomes, options)
        : NOBODY;
    if (early.length > 0) this.#appendEarly(execution, early, options);
    else execution.finish(options.call, outcomes);
    const done = execution.wait();
    if (!execution.isWritten) {
      // Non-durable messages need no write.
      if (!followsPending && !this.#awaitsDeletion(outcomes)) execution.commit();
      else if (this.#core.pipeline.writesAgain) this.#core.pipeline.whenDurable(execution);
      else this.#core.pipeline.afterPending(execution);
    }
    return done;
  }

  /** Returns what the send removes: the acknowledged messages, or a transfer's log positions. Throws `lease-lost`. */
  #sourceOf(options: SendOptions): TransactionalSource | undefined {
    const { acks, positions, form } = options;
    if (acks !== undefined && acks.length > 0) return new TransactionalAcks(this.#core, acks, form);
    return positions && this.logPort?.positions(positions);
  }

  /** Admits the log events of a send as a batch of their own. If a quota refuses any event, the whole send fails. */
  #admitEvents({ append, acks }: SendOptions, form: Form): AdmittedBatch | undefined {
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
    this.#channels.outboxPort?.sortMessages(messages, outcomes, admitted);
    this.#decide(messages, admitted, outcomes, { now: this.#core.clock.now(), mayDrop: undefined });
    for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    return outcomes;
  }

  /** The messages that may be dispatched before they are durable. */
  #early(
    messages: readonly OutgoingMessage[],
    outcomes: readonly SendOutcome[],
    { call }: SendOptions,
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
  #appendEarly(execution: Execution, early: readonly Acceptance[], { call }: SendOptions): void {
    const { pipeline, queues, calls } = this.#core;
    const synced = execution.needsSync;
    // Report the send now, so that the event for an early delivery does not come before the event for its message.
    execution.onDurable?.();
    execution.onDurable = undefined;
    calls.record(pipeline.main, call, execution.outcomes);
    const entry = call && Buffer.from(pipeline.main.view(0, pipeline.main.offset));
    const all = execution.outcomes.filter((outcome) => outcome instanceof Acceptance);
    const slots = all.filter((one) => !early.includes(one)).map(({ slot }) => slot);
    const patient =
      synced && mayBePatient(all, early)
        ? new PatientSend(execution, all, () => this.#sync(execution, slots, () => patient?.commit()))
        : undefined;
    let base = -1;
    pipeline.appendKept(pipeline.main, {
      synced: synced && patient === undefined,
      isPatient: patient !== undefined && call !== undefined,
      size: execution.size,
      slots,
      placed: (position) => {
        if (base < 0) execution.place(position);
        else
          for (const { slot, early: delivery } of all)
            if (delivery === undefined || queues.early.isOf(slot, delivery))
              queues.shift(slot, position - base);
        base = position;
      },
      commit: () => {
        if (patient === undefined) execution.commit();
        else patient.written(this.#core.journal.syncsEveryCommit === true);
      },
      refused: (error) => execution.refuse(error),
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
  #sync(execution: Execution, slots: readonly number[], durable: () => void): void {
    const { pipeline } = this.#core;
    try {
      pipeline.main.begin(0);
      pipeline.appendKept(pipeline.main, {
        size: execution.size,
        slots,
        commit: durable,
        refused: (error) => execution.refuse(error),
      });
    } catch (caught) {
      // The journal is closing, which syncs what was already written.
      execution.refuse(BrokerError.from(caught));
    }
  }

  /**
   * Marks each message as accepted, rejected or a duplicate. Returns whether the batch must follow the pending entries even if it writes
   * nothing: a duplicate is answered once its original is durable, and no message may overtake those that are on their way to its queue.
   */
  #decide(
    messages: readonly OutgoingMessage[],
    admitted: AdmittedBatch,
    outcomes: SendOutcome[],
    { now, mayDrop }: { readonly now: number; readonly mayDrop: readonly ChannelName[] | undefined },
  ): boolean {
    const { form } = admitted;
    const refusesAsIfFull = form.largeHolder === 'transient-only';
    let followsPending = false;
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
          if (last.arriving > 0) followsPending = true;
        }
        memoryRefusal = admitted.memoryRefusal(last.groupedQueue, keptBytes);
        if (memoryRefusal !== undefined && refusesAsIfFull) this.#deadLetters.refuse(last, message);
        if (memoryRefusal !== undefined) throw new BrokerError('limit', memoryRefusal);
        if (!last.groupedQueue.settings.durable && message.copyOf === undefined)
          keptBytes += message.body.length;
        if (!admitted.hasRoom(last, message, mayDrop)) {
          if (form.room !== 'dead-letter-only') {
            this.#deadLetters.refuse(last, message);
            throw queueIsFull(last.name);
          }
          if (this.#deadLetters.divert(last, message)) throw queueIsFull(last.name);
        }
        const known = this.#core.queues.dedupIds.recall(last.groupedQueue, message.dedupId, now);
        if (known !== undefined) followsPending = true;
        outcomes[i] = known === undefined ? admitted.accept(last, message) : duplicateOf(known);
      } catch (caught) {
        // Fail the whole send when memory is short, so that no topic confirms a message that one of its queues lacks.
        if (memoryRefusal !== undefined && !refusesAsIfFull)
          throw new BrokerError('unavailable', memoryRefusal, NOT_ADMITTED);
        const refused = BrokerError.from(caught);
        if (form.room === 'lossless' && (refused.kind === 'limit' || refused.errorCode === 'no-room'))
          throw refused;
        // Fail the whole send if a route's queue is full, as during an alarm. A topic goes on without an ordinary
        // subscriber's full queue, but must refuse a publish that a route would miss.
        if (refused.kind === 'limit' && isInternalSubscriptionName(message.channel))
          throw routeIsFull(refused);
        outcomes[i] = { ok: false, error: refused };
      }
    }
    return followsPending;
  }

  /** Stores the accepted messages. `execution.outcomes` must hold their outcomes, in the same order. */
  storeAll(messages: readonly OutgoingMessage[], execution: Execution, now: number): void {
    const { outcomes } = execution;
    const { outboxPort } = this.#channels;
    // The indexes of the last message that stored its own content in the journal, and of the last that kept it in memory.
    // Later messages may share that content.
    let stored = -1;
    let kept = -1;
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
      const { durable } = queue.groupedQueue.settings;
      const last = durable ? stored : kept;
      const original =
        last >= 0 && sharesContent(message, messages[last]) ? (outcomes[last] as Acceptance) : undefined;
      execution.store(outcome, outboxMessage ?? this.#record.next(queue, message, now), message, original);
      if (original === undefined && durable) stored = i;
      else if (original === undefined) kept = i;
      // Outbox messages are always synced, so that a crash cannot cause their sequence to be reused.
      if (outboxMessage !== undefined) execution.needsSync = true;
      else if (message.past !== undefined && message.past.deliveries > 0)
        execution.addDeliveries(outcome, message.past.deliveries, true);
    }
    const { faults } = this.#core;
    if (faults !== undefined) execution.onEnqueued = faults.sent.bind(faults, messages);
    if (isReporting(this.#core)) execution.onDurable = () => reportSent(this.#core, messages, outcomes);
  }
}

const NOBODY: readonly Acceptance[] = [];

/** See `SendOptions.allOrNothing`. */
function refuseAllForOne(outcomes: SendOutcome[]): void {
  const refusal = outcomes.findLast(({ ok }) => !ok);
  if (refusal === undefined) return;
  for (let i = 0; i < outcomes.length; i++) if (outcomes[i]?.ok === true) outcomes[i] = refusal;
}

/** Whether this is a worker's move whose target queues have all been deleted. The worker then routes the message again. */
function hasNoTarget(
  outcomes: readonly SendOutcome[],
  { onlyAsLeader, partOf, append = [] }: SendOptions,
): boolean {
  return (
    onlyAsLeader === true &&
    partOf === undefined &&
    append.length === 0 &&
    outcomes.every((one) => !one.ok && one.error.kind === 'not-found')
  );
}

function duplicateOf(known: DedupEntry): SendResult {
  const { id, channel, sequence, enqueuedAt, expiresAt, delayedTo } = known;
  return { ok: true, duplicate: true, id, channel, sequence, enqueuedAt, expiresAt, delayedTo };
}
