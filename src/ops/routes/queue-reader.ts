import type { Delivery, ReceiveRequest, SendOutcome, Ack } from '../../core/queue-types.ts';
import { BATCH, type Result, type RouteBatch, type RouteSource, type Store } from './endpoints.ts';
import { readTaken, type Reading } from './message.ts';
import { estimateBatch, measureBatch, type Reservation } from './batch-memory.ts';
import { requeue } from '../../core/lease-ends.ts';

/** The wait of one receive. It is in message time, so a short one would make a long jump of the test clock slow. */
const WAIT_MS = 24 * 3_600_000;
/** A receive that waits can reserve no memory, so it takes only this much, or one message. */
const WAITING_BYTES_MAX = 256 * 1024;

/** Takes a queue's messages in batches. They stay in the queue until the route has finished them. */
export class QueueReader implements RouteSource {
  readonly #reading: Reading;
  readonly #consumer: string;
  /** Their leases have no end, so they must be settled or released before anything else is taken. */
  #held: readonly Delivery[] = [];
  #reservation: Reservation | undefined;

  constructor(reading: Reading, consumer: string) {
    this.#reading = reading;
    this.#consumer = consumer;
  }

  async take(signal: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    await this.#release();
    try {
      await this.#lease(signal, max);
      return this.#held.length === 0 ? undefined : this.#batch();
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
    if (this.#held.length > 0) return;
    await this.#receive({ signal, max, maxBytes: WAITING_BYTES_MAX, waitMs: WAIT_MS });
    const bytes = measureBatch(this.#held);
    this.#reservation = parts.batchMemory.tryReserve(bytes);
    if (this.#reservation !== undefined) return;
    await this.#release();
    await this.#leaseReserved(signal, max, estimateBatch(bytes));
  }

  async #leaseReserved(signal: AbortSignal, max: number, bytes: number): Promise<void> {
    this.#reservation = await this.#reading.parts.batchMemory.reserve(bytes, signal);
    await this.#receive({ signal, max, maxBytes: BATCH.bytesMax, waitMs: 0 });
    this.#reservation?.resize(measureBatch(this.#held));
  }

  async #receive(limits: Pick<ReceiveRequest, 'signal' | 'max' | 'maxBytes' | 'waitMs'>): Promise<void> {
    if (limits.signal?.aborted === true) return;
    this.#held = await this.#reading.parts.broker.receive({
      ...limits,
      channel: this.#reading.resource.channel,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      isIntermediary: true,
      consumer: this.#consumer,
    });
  }

  #batch(): RouteBatch {
    return {
      messages: this.#held.map(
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
      const { channel, sequence, attempt } = this.#held[i] as Delivery;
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
    this.#held = this.#held.slice(results.length);
    return outcomes;
  }

  async #release(): Promise<void> {
    this.#reservation?.release();
    if (this.#held.length === 0) return;
    await this.#reading.parts.broker.settle({ tokens: this.#held, settlement: requeue('recalled') });
    this.#held = [];
  }
}
