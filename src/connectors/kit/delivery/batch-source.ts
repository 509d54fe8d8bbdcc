import { realTime, type Clock } from '../../../base/clock.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { RECOVERY_MS, type Intake, type Source } from './delivery-loop.ts';
import { pause } from './pause.ts';
import { Slots } from './slots.ts';

/** Collects the messages of one attempt. */
export interface MessageBatch {
  readonly deliveries: readonly Delivery[];
  /** Receives messages until the batch is complete or the signal fires. It may stay empty. */
  fill(signal: AbortSignal): Promise<void>;
  /** Requeues the messages that the destination has not seen, without counting an attempt. */
  release(): Promise<void>;
}

export interface BatchJob<Batch> {
  readonly batch: Batch;
  /** Fires when the queue is deleted or the loop drains. */
  readonly polling: AbortSignal;
  /** True once the queue has been deleted. The batch's leases must not be used on a new queue of the same name. */
  isStale(): boolean;
}

export interface BatchSourceOptions<Batch> {
  readonly clock: Clock;
  /** How many batches may be taken and not yet settled. */
  readonly concurrency: number;
  /** The destination's limit on attempts, which other sources may share. An attempt holds one slot. */
  readonly destinationSlots: Pick<Slots, 'take' | 'release'>;
  /** Waits until the destination is available, and returns an empty batch. Undefined: the queue does not exist. */
  nextBatch(signal: AbortSignal): Promise<Batch | undefined>;
  /** Reports that the broker refused a call. The source tries again. */
  onError(error: BrokerError): void;
}

/** Takes batches by polling. It fills one batch at a time, and only while the concurrency allows another attempt. */
export class BatchSource<Batch extends MessageBatch> implements Source<BatchJob<Batch>> {
  readonly #options: BatchSourceOptions<Batch>;
  readonly #slots: Slots;
  #intake: Intake<BatchJob<Batch>> | undefined;
  /** Undefined while the queue does not exist. */
  #polling: AbortController | undefined;
  #deletions = 0;

  constructor(options: BatchSourceOptions<Batch>) {
    this.#options = options;
    this.#slots = new Slots(options.concurrency);
  }

  open(intake: Intake<BatchJob<Batch>>): void {
    this.#intake = intake;
    intake.closing.addEventListener('abort', () => this.#polling?.abort());
  }

  /** Starts polling, unless it has started already. Call it after the loop's `start`. */
  queueExists(): void {
    const intake = this.#intake;
    if (intake === undefined || intake.closing.aborted || this.#polling !== undefined) return;
    this.#polling = new AbortController();
    intake.supervise(this.#poll(intake, this.#polling.signal));
  }

  /** Stops polling until `queueExists`, and makes the batches that were taken stale. */
  queueDeleted(): void {
    this.#deletions++;
    this.#polling?.abort();
    this.#polling = undefined;
  }

  deliveriesOf(job: BatchJob<Batch>): readonly Delivery[] {
    return job.isStale() ? [] : job.batch.deliveries;
  }

  recover(job: BatchJob<Batch>, error: unknown): Promise<void> {
    this.#report(error);
    return this.#release(job);
  }

  finished(): void {
    this.#options.destinationSlots.release();
    this.#slots.release();
  }

  async #poll(intake: Intake<BatchJob<Batch>>, polling: AbortSignal): Promise<void> {
    const deletions = this.#deletions;
    const isStale = (): boolean => this.#deletions !== deletions;
    while (await this.#slots.take(polling)) {
      const batch = await this.#options.nextBatch(polling);
      if (batch === undefined) {
        this.#slots.release();
        await this.#waitForRecovery(polling);
        continue;
      }
      const job = { batch, polling, isStale };
      const isFilled = await this.#succeeds(() => batch.fill(polling));
      const hasSlot =
        isFilled && batch.deliveries.length > 0 && (await this.#options.destinationSlots.take(polling));
      if (!hasSlot) intake.supervise(this.#release(job).finally(() => this.#slots.release()));
      else if (isStale()) this.finished();
      else intake.start(job);
      if (!isFilled) await this.#waitForRecovery(polling);
    }
  }

  /** The leases of a batch that waits may have no end, so this tries until they are released or polling ends. */
  async #release(job: BatchJob<Batch>): Promise<void> {
    while (!job.isStale() && !(await this.#succeeds(() => job.batch.release())) && !job.polling.aborted)
      await this.#waitForRecovery(job.polling);
  }

  async #succeeds(work: () => Promise<void>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.#report(error);
      return false;
    }
  }

  #report(caught: unknown): void {
    const error = BrokerError.from(caught);
    if (error.kind !== 'draining' && error.kind !== 'not-found') this.#options.onError(error);
  }

  /** A failover takes real time, so a jump of the test clock does not shorten this wait. */
  #waitForRecovery(signal: AbortSignal): Promise<void> {
    return pause(realTime(this.#options.clock), RECOVERY_MS, signal);
  }
}
