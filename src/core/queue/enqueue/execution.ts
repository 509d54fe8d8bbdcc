import type { CallNumber } from '../../call-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { SendOutcome } from '../../queue-types.ts';
import type { PendingOperation } from '../../records/pipeline.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import { addEarlierDeliveries } from '../dead-letter/earlier-deliveries.ts';
import { Acceptance } from './acceptance.ts';
import type { AdmittedBatch } from './admitted-batch.ts';
import { setExtras } from './enqueue-record.ts';
import { EnqueueWriter } from './enqueue-writer.ts';
import { abandonArrival, landArrival, ORIGINS } from './landing.ts';
import type { Picked } from './picked-source.ts';
import { applyTransfer, writeTransfer } from './transfer-record.ts';
import type { PreparedEvents, ImmediateSource, Plan, TransactionalSource } from './plan.ts';

export type { Execution };

const QUEUE_GONE = new BrokerError('not-found', 'The queue was deleted');
/** Estimated bytes that an entry needs for each record, besides the content. */
const RECORD_BYTES = 128;

/**
 * Creates an `Execution` for each plan. Every send uses it, and so does every operation that removes a message in one place
 * and stores it in another.
 */
export class Executor {
  readonly #core: CoreContext;
  readonly #writer: EnqueueWriter;

  constructor(core: CoreContext) {
    this.#core = core;
    this.#writer = new EnqueueWriter(core);
  }

  begin(admitted: AdmittedBatch, plan: Plan): Execution {
    return new Execution(this.#core, this.#writer, plan, admitted.bytes + plan.storedBytes);
  }
}

/**
 * Carries out a plan in one journal entry: it stores messages and events, removes their source, and enqueues the messages when the entry is
 * durable (ADR-0099). Add the events and messages, and then call `finish` in the same tick.
 */
class Execution implements PendingOperation {
  position = -1;
  readonly outcomes: SendOutcome[];
  /** Called when the entry is durable, before its messages are in their queues. */
  onDurable: (() => void) | undefined;
  /** Called when the messages are in their queues, before any is dispatched. */
  onEnqueued: ((outcomes: readonly SendOutcome[]) => void) | undefined;
  /** Called when the write has failed, and has been undone. */
  onLost: ((error: BrokerError) => void) | undefined;
  /** False while nothing needs a journal entry. */
  isWritten = false;
  /** Whether the entry must be synced. False while it holds only what a crash is allowed to lose, such as transient messages. */
  needsSync = false;
  readonly #core: CoreContext;
  readonly #writer: EnqueueWriter;
  readonly #plan: Plan;
  /** The estimated size of the content. */
  readonly #bytes: number;
  #events: PreparedEvents[] | undefined;
  #done: PromiseWithResolvers<readonly SendOutcome[]> | undefined;
  #answered = false;
  #hasSource = false;

  constructor(core: CoreContext, writer: EnqueueWriter, plan: Plan, bytes: number) {
    this.#core = core;
    this.#writer = writer;
    this.#plan = plan;
    this.#bytes = bytes;
    this.outcomes = plan.outcomes;
    // The records that remove the source must follow the deferred records of its deliveries.
    if (plan.source !== undefined) core.pipeline.flushDeferred();
  }

  get size(): number {
    const { source } = this.#plan;
    return this.outcomes.length + (source?.takesEffect === 'at-once' ? source.size : 0);
  }

  get acks(): TransactionalSource | undefined {
    const { source } = this.#plan;
    return source?.takesEffect === 'when-durable' ? source : undefined;
  }

  get slots(): readonly number[] {
    const slots = this.#events?.flatMap((events) => events.slots) ?? [];
    for (const outcome of this.outcomes) if (outcome instanceof Acceptance) slots.push(outcome.slot);
    return slots;
  }

  #open(moreBytes: number): void {
    if (this.isWritten) return;
    this.isWritten = true;
    this.#core.pipeline.main.begin(this.#bytes + moreBytes + (this.size + 1) * RECORD_BYTES);
  }

  /**
   * Writes log events into the entry. Throws if they are rejected, and the caller must then call `undo`, unless nothing else
   * was added before them.
   */
  addEvents(events: PreparedEvents): void {
    this.#open(events.bytes);
    this.needsSync = true;
    events.write();
    (this.#events ??= []).push(events);
  }

  /** Writes the removal of the source. `finish` does that, unless the caller wants it earlier in the entry. */
  addSource(): void {
    const { source } = this.#plan;
    if (source?.durable !== true || this.#hasSource) return;
    this.#open(0);
    this.#hasSource = true;
    this.needsSync = true;
    source.write(this.#core.pipeline.main);
  }

  /**
   * Stores the message of one of the plan's outcomes. With `original`, it shares the content of that earlier message. The
   * two messages' queues must be both durable or both transient.
   */
  store(
    arrival: Acceptance,
    enqueued: EnqueueRecord,
    message: OutgoingMessage,
    original: Acceptance | undefined,
  ): void {
    const { queue } = arrival;
    const writer = this.#writer;
    if (queue.groupedQueue.settings.durable || ORIGINS[arrival.origin].staysInJournal) {
      this.#open(0);
      if (message.transient !== true) this.needsSync = true;
      arrival.original = original;
      arrival.slot =
        original === undefined
          ? writer.store(queue, enqueued, message)
          : writer.refer(queue, enqueued, original.slot);
    } else
      arrival.slot =
        original === undefined
          ? writer.keep(queue, enqueued, message)
          : writer.keepCopy(queue, enqueued, original.slot);
    setExtras(this.#core, arrival.slot, enqueued);
    arrival.accept(enqueued);
    if (arrival.dedupId !== undefined) this.#remember(arrival, arrival.dedupId);
  }

  #remember(
    { queue, id, channel, sequence, enqueuedAt, expiresAt, delayedTo }: Acceptance,
    dedupId: string,
  ): void {
    if (queue.groupedQueue.settings.dedupWindowMs === 0) return;
    const entry = { at: enqueuedAt, id, channel, sequence, enqueuedAt, expiresAt, delayedTo };
    this.#core.queues.dedupIds.remember(queue.groupedQueue, dedupId, entry);
  }

  /** Records the earlier deliveries of a message that has just been stored. See `addEarlierDeliveries`. */
  addDeliveries({ queue, slot }: Acceptance, count: number, isCounted: boolean): void {
    const { queues, pipeline } = this.#core;
    addEarlierDeliveries(queues.table, pipeline.main, { queue, slot, count }, isCounted);
  }

  /**
   * Moves one message from a durable queue to another, with a record in the deferred batch that does not repeat its body.
   * Use it in place of `store` and `finish`, for a plan without a source. The move takes effect at once. If the write fails,
   * the move stands in memory, and `onDoubt` is called.
   */
  transfer(
    from: Picked,
    arrival: Acceptance,
    enqueued: EnqueueRecord,
    after: { deliveries: number; onDoubt: () => void },
  ): void {
    const { pipeline, queues } = this.#core;
    const { slot } = from;
    const transfer = { queue: from.queue, slot, target: arrival.queue, enqueued };
    const w = pipeline.deferred(RECORD_BYTES);
    writeTransfer(this.#core, w, transfer);
    applyTransfer(this.#core, transfer);
    addEarlierDeliveries(queues.table, w, { queue: arrival.queue, slot, count: after.deliveries }, false);
    arrival.slot = slot;
    const lose = (): void => {
      after.onDoubt();
      this.commit();
    };
    pipeline.syncDeferred({ position: -1, slots: [slot], commit: () => this.commit(), lose });
  }

  /** Adds the removal of the source, and appends the entry with the call's result. Without an entry, the caller chooses when to `commit`. */
  finish(call: CallNumber | undefined, result: unknown): void {
    const { pipeline, calls } = this.#core;
    const { source } = this.#plan;
    this.addSource();
    if (source?.takesEffect === 'at-once') {
      if (this.isWritten) calls.record(pipeline.main, call, result);
      source.apply(this.isWritten ? this.#appendKept(source) : -1);
      return;
    }
    source?.begin();
    if (this.isWritten) this.place(calls.append(call, result, this, this.needsSync));
  }

  /**
   * Appends the entry so that it is written again until it is durable, because it may hold the only copy of its messages.
   * Returns its position.
   */
  #appendKept(source: ImmediateSource): number {
    const { pipeline, queues } = this.#core;
    const { slots, size } = this;
    let base = -1;
    pipeline.appendKept(pipeline.main, {
      slots,
      size,
      placed: (position) => {
        if (base < 0) this.place(position);
        else {
          for (const slot of slots) queues.shift(slot, position - base);
          source.shift(position - base);
        }
        base = position;
      },
      commit: () => this.commit(),
      refused: (error) => this.refuse(error),
    });
    return base;
  }

  /** Makes the positions of the messages and events final, given that their entry starts at `base`. */
  place(base: number): void {
    const { queues } = this.#core;
    if (this.#events !== undefined) for (const events of this.#events) events.place(base);
    for (const outcome of this.outcomes) {
      if (!(outcome instanceof Acceptance)) continue;
      queues.place(outcome.slot, base);
      if (outcome.original !== undefined) queues.live.share(queues.table.position(outcome.slot));
    }
  }

  /** The caller's promise. Call it only once nothing can throw, or a rejection would go unhandled. */
  wait(): Promise<readonly SendOutcome[]> {
    this.#done ??= Promise.withResolvers<readonly SendOutcome[]>();
    if (this.#answered) this.answer();
    return this.#done.promise;
  }

  /** Answers the caller, which may happen before the commit. */
  answer(): void {
    this.#answered = true;
    this.#done?.resolve(this.outcomes);
  }

  commit(): void {
    const { outcomes } = this;
    const { source } = this.#plan;
    const isSourceLast = this.acks?.isReportedLast === true;
    if (!isSourceLast) source?.commit();
    if (this.#events !== undefined) for (const events of this.#events) events.commit();
    this.onDurable?.();
    if (isSourceLast) source?.commit();
    const deliveries = this.#core.queues.early;
    for (let i = 0; i < outcomes.length; i++) {
      const outcome = outcomes[i];
      if (!(outcome instanceof Acceptance)) continue;
      const { queue, slot, early } = outcome;
      if (early !== undefined) {
        if (deliveries.isOf(slot, early)) deliveries.end(slot);
      } else if (!landArrival(this.#core, queue, slot, outcome.origin))
        outcomes[i] = { ok: false, error: QUEUE_GONE };
    }
    this.onEnqueued?.(outcomes);
    this.answer();
  }

  /**
   * Rejects the caller's promise, although the messages may still be stored. Operations that wait for them to be durable are
   * woken, and must check whether they can go on.
   */
  refuse(error: BrokerError): void {
    for (const outcome of this.outcomes) if (outcome instanceof Acceptance) outcome.early?.end();
    this.#done?.reject(error);
  }

  /** Discards everything that was added. Call it in place of `finish`, or after `finish` has thrown. */
  undo(error: BrokerError): void {
    const { main } = this.#core.pipeline;
    if (main.open) main.abandon();
    // With a dummy position, releasing the messages leaves the byte counts balanced.
    this.place(0);
    this.lose(error);
  }

  /** Handles a failed write: the new messages are discarded, and the source keeps its messages. */
  lose(error: BrokerError): void {
    const { queues } = this.#core;
    for (const outcome of this.outcomes.toReversed()) {
      if (!(outcome instanceof Acceptance)) continue;
      const { queue, slot, dedupId, sequence } = outcome;
      // Use the outcome's sequence, because a rewind may have changed the sequence in the slot.
      if (dedupId !== undefined) queues.dedupIds.forget(queue.groupedQueue, dedupId, sequence);
      abandonArrival(this.#core, queue, slot);
    }
    for (const events of this.#events?.toReversed() ?? []) events.lose(error);
    this.acks?.lose();
    this.onLost?.(error);
    this.#done?.reject(error);
  }
}
