import type { Delivery, SendOutcome, Ack } from '../../core/queue-types.ts';
import { MOVE_BATCH } from '../../connectors/kit/delivery/move-loop.ts';
import type { Result, RouteBatch, RouteSource, Store } from './endpoints.ts';
import { readTaken, type Reading } from './message.ts';
import { estimateBatch, measureBatch, type Reservation } from './batch-memory.ts';
import { HeldBatch, LONG_WAIT_MS } from '../../connectors/kit/delivery/held-batch.ts';

/** A receive that waits can reserve no memory, so it takes only this much, or one message. */
const WAITING_BYTES_MAX = 256 * 1024;

/** Takes a queue's messages in batches. They stay in the queue until the route has finished them. */
export class QueueReader implements RouteSource {
  readonly #reading: Reading;
  readonly #held: HeldBatch;
  #reservation: Reservation | undefined;

  constructor(reading: Reading, consumer: string) {
    this.#reading = reading;
    this.#held = new HeldBatch(reading.parts.broker, consumer);
  }

  async take(signal: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    await this.#release();
    try {
      await this.#lease(signal, max);
      return this.#held.deliveries.length === 0 ? undefined : this.#batch();
    } catch (error) {
      await this.#release();
      throw error;
    }
  }

  async #lease(signal: AbortSignal, max: number): Promise<void> {
    const { parts, resource } = this.#reading;
    const stats = parts.broker.queueStats(resource.channel);
    // The counts of another node's queue may be old.
    if (!parts.placement.isHere({ queue: resource.channel }) || stats?.ready !== 0)
      await this.#leaseReserved(
        signal,
        max,
        estimateBatch(stats?.bytes, stats && stats.ready + stats.delayed + stats.inFlight),
      );
    if (this.#held.deliveries.length > 0) return;
    await this.#held.take(this.#reading.resource.channel, {
      signal,
      max,
      maxBytes: WAITING_BYTES_MAX,
      waitMs: LONG_WAIT_MS,
    });
    const bytes = measureBatch(this.#held.deliveries);
    this.#reservation = parts.batchMemory.tryReserve(bytes);
    if (this.#reservation !== undefined) return;
    await this.#release();
    await this.#leaseReserved(signal, max, estimateBatch(bytes));
  }

  async #leaseReserved(signal: AbortSignal, max: number, bytes: number): Promise<void> {
    this.#reservation = await this.#reading.parts.batchMemory.reserve(bytes, signal);
    await this.#held.take(this.#reading.resource.channel, {
      signal,
      max,
      maxBytes: MOVE_BATCH.bytesMax,
      waitMs: 0,
    });
    this.#reservation?.resize(measureBatch(this.#held.deliveries));
  }

  #batch(): RouteBatch {
    return {
      messages: this.#held.deliveries.map(
        ({ channel, sequence, enqueuedAt: storedAt, message, reRoutedFrom, attempt }) =>
          readTaken(this.#reading, { channel, sequence, storedAt, message, reRoutedFrom, attempt }),
      ),
      finish: (results, store) => this.#finish(results, store),
      release: () => this.#release(),
    };
  }

  backlog(): number {
    const stats = this.#reading.parts.broker.queueStats(this.#reading.resource.channel);
    return stats === undefined ? 0 : stats.ready + stats.inFlight;
  }

  close(): Promise<void> {
    return this.#release();
  }

  async #finish(results: readonly Result[], store: Store): Promise<readonly SendOutcome[]> {
    const { isObserved } = this.#reading.parts.events;
    const deliveries = results.map((result, i): Ack => {
      const { channel, sequence, attempt } = this.#held.deliveries[i] as Delivery;
      if (!isObserved && result.event === 'moved') return { channel, sequence, attempt };
      const { copyId, ...report } = result;
      return {
        channel,
        sequence,
        attempt,
        report: copyId ? { ...report, copyIds: { [sequence]: copyId } } : report,
      };
    });
    const outcomes = await store({ form: 'queue-transfer', acks: deliveries });
    this.#held.moved(results.length);
    return outcomes;
  }

  async #release(): Promise<void> {
    this.#reservation?.release();
    await this.#held.release();
  }
}
