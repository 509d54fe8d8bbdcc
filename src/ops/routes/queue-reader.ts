import type { Delivery, SendOutcome, SettleReport } from '../../core/queue-types.js';
import { requeue } from '../../connectors/kit/delivery/outcome.js';
import { BATCH, type Result, type RouteBatch, type RouteSource, type Store } from './ends.js';
import { readTaken, type Reading } from './message.js';

/** The wait of one receive. It is in message time, so a short one would make a long jump of the test clock slow. */
const WAIT_MS = 24 * 3_600_000;

/** Takes a queue's messages in batches. They stay in the queue until the route has finished them. */
export class QueueReader implements RouteSource {
  readonly #reading: Reading;
  readonly #consumer: string;
  /** Their leases have no end, so they must be settled or released before anything else is taken. */
  #held: readonly Delivery[] = [];

  constructor(reading: Reading, consumer: string) {
    this.#reading = reading;
    this.#consumer = consumer;
  }

  async take(signal: AbortSignal): Promise<RouteBatch | undefined> {
    await this.#release();
    const deliveries = await this.#reading.parts.broker.receive({
      channel: this.#reading.resource.channel,
      max: BATCH.messagesMax,
      maxBytes: BATCH.bytesMax,
      waitMs: WAIT_MS,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
      isIntermediary: true,
      consumer: this.#consumer,
      signal,
    });
    if (deliveries.length === 0) return undefined;
    this.#held = deliveries;
    return {
      messages: deliveries.map(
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
    const acks = this.#held.slice(0, results.length);
    const reports = results.map((result, i): SettleReport | undefined => {
      if (!isObserved && result.event === 'moved') return undefined;
      const { copyId, ...report } = result;
      return copyId ? { ...report, copyIds: { [(acks[i] as Delivery).sequence]: copyId } } : report;
    });
    const outcomes = await store({ acks, transfer: { positions: [], reports } });
    this.#held = this.#held.slice(results.length);
    return outcomes;
  }

  async #release(): Promise<void> {
    if (this.#held.length === 0) return;
    await this.#reading.parts.broker.settle({ tokens: this.#held, settlement: requeue(false) });
    this.#held = [];
  }
}
