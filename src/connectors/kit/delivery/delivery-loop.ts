import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../base/clock.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { applyOutcome, type Outcome, type SettlingBroker } from './outcome.ts';
import { TargetFailures, type TargetReport } from './target-failures.ts';

/** How long a source waits after the broker has refused a call, for example during a failover. */
export const RECOVERY_MS = 1_000;

export interface LoopSignals {
  /** Fires when the loop drains. No attempt may start afterwards. */
  readonly closing: AbortSignal;
  /** Fires when the loop stops. Running attempts must end at once. */
  readonly stopping: AbortSignal;
}

/** Takes messages from a queue. A job holds the messages of one attempt: a single delivery, or a batch. */
export interface Source<Job> {
  /** Starts to pass jobs to the loop. The source takes no more messages once `closing` has fired. */
  open(intake: Intake<Job>): void;
  deliveriesOf(job: Job): readonly Delivery[];
  /** Requeues a job whose attempt or settlement has thrown. The error is not the destination's, so the attempt must not count. */
  recover(job: Job, error: unknown): Promise<void>;
  /** Frees the capacity that the job held. It is called once for each job, last. */
  finished(job: Job): void;
}

/** The loop as its source sees it. */
export interface Intake<Job> {
  readonly closing: AbortSignal;
  /** Starts an attempt. The destination is called before this returns. */
  start(job: Job): void;
  /** Makes `drain` wait for other work of the source, and reports its failure as an internal error. */
  supervise(work: Promise<void>): void;
}

export interface DeliveryLoopOptions<Job> {
  readonly broker: SettlingBroker;
  readonly clock: Clock;
  readonly source: Source<Job>;
  /** Makes one attempt. A failure of the destination is an outcome. A rejection means that something failed inside the broker. */
  deliver(job: Job, signals: LoopSignals): Promise<Outcome>;
  /** Names its targets, so that one that keeps failing is in the list of problems. */
  readonly failures: TargetReport<Job>;
  /** Whether an acknowledgement must be on disk before the next message of its group is delivered. Default: false. */
  isAckDurable?(): boolean;
  /** Makes a jump of the test clock wait for each attempt. `deliver` must then never wait for that clock. */
  readonly holdsClockJumps?: boolean;
  onInternalError(error: unknown): void;
}

/**
 * Takes messages from a source, delivers them, and settles them by the outcome: it acknowledges, retries, drops or dead-letters them.
 * A message stays in its queue until then, so delivery is at least once. ADR-0048 explains the parts.
 */
export class DeliveryLoop<Job> {
  readonly #options: DeliveryLoopOptions<Job>;
  readonly #failures: TargetFailures<Job>;
  readonly #running = new Set<Promise<void>>();
  readonly #closing = new AbortController();
  readonly #stopping = new AbortController();
  readonly #signals: LoopSignals = { closing: this.#closing.signal, stopping: this.#stopping.signal };

  constructor(options: DeliveryLoopOptions<Job>) {
    this.#options = options;
    this.#failures = new TargetFailures(options.failures, options.clock);
    // Every running attempt listens to the signals, and the source limits the number of attempts.
    setMaxListeners(0, this.#closing.signal, this.#stopping.signal);
  }

  /** Starts to take messages. Call it once. */
  start(): void {
    const { source, clock, holdsClockJumps } = this.#options;
    if (!this.#closing.signal.aborted) this.#failures.open();
    source.open({
      closing: this.#closing.signal,
      supervise: (work) => void this.#supervise(work),
      start: (job) => {
        const attempt = this.#supervise(this.#attempt(job));
        if (holdsClockJumps === true) clock.track?.(attempt);
      },
    });
  }

  /** Takes no more messages, and waits until those already taken are settled. Idempotent. */
  async drain(): Promise<void> {
    this.#closing.abort();
    this.#failures.close();
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  /** Drains, and tells the running attempts to end at once. Idempotent. */
  stop(): Promise<void> {
    this.#stopping.abort();
    return this.drain();
  }

  async #attempt(job: Job): Promise<void> {
    const options = this.#options;
    const { broker, source } = options;
    try {
      const outcome = await options.deliver(job, this.#signals);
      this.#failures.noteOutcome(job, outcome);
      await applyOutcome(broker, source.deliveriesOf(job), outcome, options.isAckDurable?.() ?? false);
    } catch (error) {
      await source.recover(job, error);
      this.#failures.noteError(job, error);
    } finally {
      source.finished(job);
    }
  }

  #supervise(work: Promise<void>): Promise<void> {
    const supervised = work
      .catch((error: unknown) => this.#options.onInternalError(error))
      .finally(() => this.#running.delete(supervised));
    this.#running.add(supervised);
    return supervised;
  }
}
