import type { Clock, Timer } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Consumer, ConsumeRequest, ConsumerProfile, Delivery } from '../../../core/queue-types.ts';
import { RECOVERY_MS, type Intake, type Source } from './delivery-loop.ts';
import { RepeatedFailures } from './repeated-failures.ts';
import type { PauseState } from './run-as-user.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** Limits the number of attempts that run at once. */
export interface ConcurrencyWindow {
  /** How many more attempts may start, while `running` are not yet settled. */
  room(running: number): number;
  /** The Unix time in ms before which no messages are taken. */
  pausedUntil?(): number;
}

export function fixedWindow(size: number): ConcurrencyWindow {
  return { room: (running) => size - running };
}

export interface ConsumerSourceOptions {
  readonly broker: Pick<Broker, 'consume' | 'settle'>;
  readonly clock: Clock;
  readonly window: ConcurrencyWindow;
  /** The limit on the bodies of all running attempts. One larger message still passes. Absent: no limit. */
  readonly bytesMax?: number;
  /** While it has a reason, no messages are taken. Call `applyWindow` when that changes. */
  readonly pause?: PauseState;
  readonly heldFor?: ConsumerProfile['heldFor'];
  /** Says what to consume. It is called for each new consumer, so it can follow changed settings. */
  request(): Pick<ConsumeRequest, 'channel' | 'dispatchMode' | 'consumer' | 'perSubChannelMax'>;
  /** Runs before the first consumer, and again after the queue was deleted or an error. It may create the queue. */
  prepare?(): Promise<void>;
  /** Reports that the queue could not be consumed. The source tries again. */
  onConsumeError(error: BrokerError): void;
  /** Reports that an attempt failed inside the broker. Its message is delivered again. A reason that repeats is reported once. */
  onAttemptError(error: BrokerError): void;
}

/**
 * Takes single messages through a consumer, whose credit is the room in a concurrency window. Each is retried by itself, so others overtake
 * it. A move that must keep the order uses `QueueMove`.
 */
export class ConsumerSource implements Source<Delivery> {
  readonly #options: ConsumerSourceOptions;
  /** Undefined before the loop starts and after it closes. */
  #intake: Intake<Delivery> | undefined;
  #consumer: Consumer | undefined;
  /** The credit that the consumer has not used yet. */
  #credit = 0;
  #running = 0;
  #runningBytes = 0;
  #needsPreparing: boolean;
  #timer: Timer | undefined;
  readonly #profile: ConsumerProfile;
  readonly #repeated: RepeatedFailures;

  constructor(options: ConsumerSourceOptions) {
    this.#options = options;
    this.#needsPreparing = options.prepare !== undefined;
    const { window, clock } = options;
    this.#repeated = new RepeatedFailures(clock);
    const size = (): number => this.#running + Math.max(window.room(this.#running), 0);
    this.#profile = {
      get prefetch() {
        return Math.max(size(), 1);
      },
      heldFor: options.heldFor,
      pause: () => {
        const reason = this.#intake && options.pause?.reason;
        if (reason !== undefined) return { reason };
        const until = window.pausedUntil?.() ?? 0;
        const isPaused = this.#intake !== undefined && until > clock.now();
        return isPaused ? { reason: 'deliveries back off after a failure', until } : undefined;
      },
    };
  }

  open(intake: Intake<Delivery>): void {
    if (intake.closing.aborted) return;
    this.#intake = intake;
    intake.closing.addEventListener('abort', () => {
      this.#intake = undefined;
      this.#timer?.cancel();
      this.#cancelConsumer();
    });
    this.#resume();
  }

  deliveriesOf(delivery: Delivery): readonly Delivery[] {
    return [delivery];
  }

  async recover(delivery: Delivery, caught: unknown): Promise<void> {
    const error = BrokerError.from(caught);
    // A broker that shuts down ends the lease itself. After a lost lease, the message has been purged or is delivered again.
    if (error.kind === 'draining' || error.kind === 'lease-lost') return;
    if (this.#repeated.isNew(error.message)) this.#options.onAttemptError(error);
    try {
      await this.#options.broker.settle({ tokens: [delivery], settlement: requeue('recalled', RECOVERY_MS) });
    } catch (refusal) {
      // The message still returns, because its lease ends with this node's leadership or membership.
      const { kind } = BrokerError.from(refusal);
      if (kind !== 'unavailable' && kind !== 'draining' && kind !== 'lease-lost') throw refusal;
    }
  }

  finished({ message }: Delivery): void {
    this.#running--;
    this.#runningBytes -= message.body.length;
    if (this.#options.bytesMax !== undefined) this.#consumer?.grant(0, message.body.length);
    this.applyWindow();
  }

  /** Grants the credit that the window has room for, or cancels the consumer during a pause. It runs after every attempt. */
  applyWindow(): void {
    const { clock, window } = this.#options;
    if (this.#intake === undefined || this.#needsPreparing) return;
    if (this.#options.pause?.reason !== undefined) {
      // A consumer without credit stays, so that the queue can say why its messages wait.
      if (this.#credit > 0) this.#cancelConsumer();
      if (this.#consumer === undefined) this.#consume(this.#intake);
      return;
    }
    const pauseMs = (window.pausedUntil?.() ?? 0) - clock.now();
    if (pauseMs > 0) {
      this.#cancelConsumer();
      this.#resumeAfter(pauseMs);
      return;
    }
    const more = window.room(this.#running) - this.#credit;
    if (more <= 0) return;
    this.#credit += more;
    if (this.#consumer === undefined) this.#consume(this.#intake);
    else this.#consumer.grant(more);
  }

  #resume(): void {
    if (this.#needsPreparing) this.#intake?.supervise(this.#prepare());
    else this.applyWindow();
  }

  async #prepare(): Promise<void> {
    try {
      await this.#options.prepare?.();
    } catch (error) {
      this.#consumeFailed(error);
      return;
    }
    this.#needsPreparing = false;
    this.applyWindow();
  }

  #consume(intake: Intake<Delivery>): void {
    const { broker, bytesMax } = this.#options;
    try {
      this.#consumer = broker.consume({
        ...this.#options.request(),
        credit: this.#credit,
        ...(bytesMax !== undefined && { creditBytes: Math.max(bytesMax - this.#runningBytes, 1) }),
        isIntermediary: true,
        profile: this.#profile,
        onDeliveries: (deliveries) => {
          for (const delivery of deliveries) {
            this.#credit--;
            this.#running++;
            this.#runningBytes += delivery.message.body.length;
            intake.start(delivery);
          }
        },
        // The queue was deleted. Either the loop is about to be stopped, or the queue will be created again.
        onCancel: () => {
          this.#consumerLost();
          this.#resumeAfter(RECOVERY_MS);
        },
      });
    } catch (error) {
      this.#consumeFailed(error);
    }
  }

  #consumeFailed(caught: unknown): void {
    this.#consumerLost();
    const error = BrokerError.from(caught);
    if (error.kind === 'draining') return;
    if (this.#repeated.isNew(error.message)) this.#options.onConsumeError(error);
    this.#resumeAfter(RECOVERY_MS);
  }

  #consumerLost(): void {
    this.#consumer = undefined;
    this.#credit = 0;
    this.#needsPreparing = this.#options.prepare !== undefined;
  }

  #cancelConsumer(): void {
    const consumer = this.#consumer;
    this.#consumer = undefined;
    this.#credit = 0;
    consumer?.cancel();
  }

  #resumeAfter(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#intake !== undefined) this.#timer = this.#options.clock.after(delayMs, () => this.#resume());
  }
}
