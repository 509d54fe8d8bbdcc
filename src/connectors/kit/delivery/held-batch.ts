import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { requeue } from '../../../core/lease-ends.ts';
import type { Delivery, ReceiveRequest } from '../../../core/queue-types.ts';

/** The wait of a receive that has no deadline of its own. */
export const LONG_WAIT_MS = 24 * 3_600_000;

/** The messages that a move has taken from a queue. Their leases have no end, so they must be moved or released before more are taken. */
export class HeldBatch {
  readonly #broker: Pick<Broker, 'receive' | 'settle'>;
  readonly #consumer: string;
  #deliveries: readonly Delivery[] = [];

  constructor(broker: Pick<Broker, 'receive' | 'settle'>, consumer: string) {
    this.#broker = broker;
    this.#consumer = consumer;
  }

  /** Those that have not moved yet, in the queue's order. */
  get deliveries(): readonly Delivery[] {
    return this.#deliveries;
  }

  /** Releases what is held, and takes the next messages. */
  async take(
    channel: ChannelName,
    limits: Pick<ReceiveRequest, 'signal' | 'max' | 'maxBytes' | 'waitMs'>,
  ): Promise<void> {
    if (this.#deliveries.length > 0) await this.release();
    if (limits.signal?.aborted === true) return;
    this.#deliveries = await this.#broker.receive({
      ...limits,
      channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      isIntermediary: true,
      consumer: this.#consumer,
    });
  }

  /** The first `count` messages have left the queue. */
  moved(count: number): void {
    this.#deliveries = this.#deliveries.slice(count);
  }

  /** Puts the messages back in their places. It does not count as a delivery. If it rejects, they are still held. */
  async release(): Promise<void> {
    if (this.#deliveries.length === 0) return;
    await this.#broker.settle({ tokens: this.#deliveries, settlement: requeue('recalled') });
    this.#deliveries = [];
  }
}
