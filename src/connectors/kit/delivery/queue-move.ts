import type { Clock } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { HeldBatch, LONG_WAIT_MS } from './held-batch.ts';
import { MOVE_BATCH, MoveLoop } from './move-loop.ts';
import { RepeatedFailures } from './repeated-failures.ts';
import { TargetFailures, targetOfQueue } from './target-failures.ts';

/** One move takes no further message once it has this many copies. */
export const MOVE_COPIES_MAX = 2_000;

/** The result of one move. */
export interface Moved {
  /** How many of the first messages have left the queue. With 0, the rest is released. */
  readonly count: number;
  /** Why the target has refused the last of them, which became a dead letter. */
  readonly error?: string | undefined;
}

export interface QueueMoveOptions {
  readonly broker: Pick<Broker, 'receive' | 'settle'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly events: Pick<MessageEvents, 'setbacks'>;
  readonly channel: ChannelName;
  /** Names the worker among the queue's receivers. */
  readonly consumer: string;
  /** The warning that it logs, once for each reason, when it has to wait. */
  readonly waiting: string;
  /** Names the target in the list of problems. */
  targetName(): string;
  /** Replaces the first messages by their copies. It rejects if the first one must be tried again, and has then stored nothing. */
  move(deliveries: readonly Delivery[]): Promise<Moved>;
  /** Runs when the queue does not exist, and may create it. */
  onMissing?(): Promise<void>;
}

/** A worker that moves the messages of one queue to other places in the broker, in their order. It must run on the queue's leader. */
export class QueueMove {
  readonly #options: QueueMoveOptions;
  readonly #held: HeldBatch;
  readonly #loop: MoveLoop<HeldBatch>;
  readonly #failures: TargetFailures<undefined>;
  readonly #repeated: RepeatedFailures;

  constructor(options: QueueMoveOptions) {
    const { broker, clock, events, channel } = options;
    this.#options = options;
    this.#held = new HeldBatch(broker, options.consumer);
    this.#failures = new TargetFailures(
      {
        events,
        targetOf: () => targetOfQueue(channel, options.targetName()),
      },
      clock,
    );
    this.#repeated = new RepeatedFailures(clock);
    this.#loop = new MoveLoop(clock, {
      take: (closing, max) => this.#take(closing, max, LONG_WAIT_MS),
      takeReady: (closing, max) => this.#take(closing, max, 0),
      move: (held, closing) => this.#move(held, closing),
      onRefused: (error) => this.#report(error),
    });
    this.#failures.open();
    this.#loop.start();
  }

  /** Resolves when the running move has ended, and the other messages are back in the queue. */
  async stop(): Promise<void> {
    this.#failures.close();
    await this.#loop.stop();
    // If this fails, the leases end with this node's leadership.
    await this.#held.release().catch(() => undefined);
  }

  async #take(signal: AbortSignal, max: number, waitMs: number): Promise<HeldBatch | undefined> {
    const options = this.#options;
    try {
      await this.#held.take(options.channel, { signal, max, maxBytes: MOVE_BATCH.bytesMax, waitMs });
    } catch (error) {
      if (BrokerError.from(error).kind !== 'not-found') throw error;
      await options.onMissing?.();
    }
    return this.#held.deliveries.length > 0 ? this.#held : undefined;
  }

  async #move(held: HeldBatch, closing: AbortSignal): Promise<void> {
    try {
      while (held.deliveries.length > 0 && !closing.aborted) {
        const { count, error } = await this.#options.move(held.deliveries);
        if (count === 0) throw new BrokerError('draining', 'The queue is no longer the source of this move');
        held.moved(count);
        this.#failures.noteOutcome(undefined, { kind: 'settled', error });
      }
    } catch (error) {
      // A lease is lost when its message is purged or cancelled. That is no refusal, so the others are taken again at once.
      if (BrokerError.from(error).kind === 'lease-lost') return;
      this.#failures.noteError(undefined, error);
      throw error;
    } finally {
      await held.release();
    }
  }

  #report(caught: unknown): void {
    const { kind, message: reason, cause } = BrokerError.from(caught);
    if (kind === 'draining' || !this.#repeated.isNew(reason)) return;
    const { log, waiting, channel } = this.#options;
    log.warn(waiting, { channel, reason, ...(kind === 'internal' && { error: cause }) });
  }
}
