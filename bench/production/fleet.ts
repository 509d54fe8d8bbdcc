import { Ledger, type LedgerCounts } from '../client/ledger.ts';
import { percentile } from '../harness/stats.ts';
import { paced, sleep, waitUntil } from '../load/job.ts';
import {
  FIXED_RATE,
  PREFIX,
  QUEUES,
  type Connection,
  type Endpoint,
  type Protocol,
  type Publisher,
  type Receiver,
} from './shape.ts';

export const NAMES: readonly string[] = Array.from({ length: QUEUES }, (_, at) => `${PREFIX}${String(at)}`);

/** The smallest listen backlog of all servers, Kafka's. More would measure the kernel's pause before it repeats a SYN. */
const LOGINS_AT_ONCE = 50;

/** The publishers and consumers of one server. */
export class Fleet {
  #ledger = new Ledger(true);
  readonly #publishers: Publisher[] = [];
  readonly #consumers: Connection[] = [];
  #acknowledging = 0;
  #failure: Error | undefined;
  readonly #drainSecondsMax: number;

  /** A message that has not arrived this long after the last send is lost. */
  constructor(drainSecondsMax: number) {
    this.#drainSecondsMax = drainSecondsMax;
  }

  /** Resolves when every client is logged in and ready. */
  async connect(protocol: Protocol, endpoint: Endpoint): Promise<void> {
    const receiver: Receiver = {
      receive: (sequence) => this.#ledger.receive(sequence),
      acknowledging: () => {
        this.#acknowledging++;
        return () => this.#acknowledging--;
      },
      fail: this.#fail,
    };
    const waiting = NAMES.values();
    const connectNext = async (): Promise<void> => {
      for (const name of waiting) {
        this.#consumers.push(await protocol.consumer(endpoint, name, receiver));
        this.#publishers.push(await protocol.publisher(endpoint, name));
      }
    };
    await Promise.all(Array.from({ length: LOGINS_AT_ONCE }, connectNext));
  }

  /** Each publisher sends its next message when the last one is confirmed. Returns the number of messages, once all have arrived. */
  async sendAtFullRate(seconds: number): Promise<number> {
    const before = this.#ledger.sent;
    const end = performance.now() + seconds * 1000;
    const keepSending = async (publisher: Publisher): Promise<void> => {
      do await this.#publish(publisher, this.#ledger.send());
      while (performance.now() < end);
    };
    // The publishers are not awaited, because a confirm may never come.
    Promise.all(this.#publishers.map(keepSending)).catch(this.#fail);
    await sleep(seconds * 1000);
    await this.#drain();
    return this.#ledger.sent - before;
  }

  /** The publishers send in turn. A message's latency runs until its receipt, and includes any wait for the confirm of the one before. */
  async sendAtFixedRate(seconds: number): Promise<{ messages: number; p50: number; p99: number }> {
    const before = this.#ledger.latenciesMs.length;
    const confirms = this.#publishers.map(() => Promise.resolve());
    await paced(FIXED_RATE, seconds, () => {
      const sequence = this.#ledger.send();
      const at = sequence % confirms.length;
      confirms[at] = confirms[at]!.then(() => this.#publish(this.#publishers[at]!, sequence)).catch(
        this.#fail,
      );
    });
    await this.#drain();
    const latencies = this.#ledger.latenciesMs.slice(before);
    return { messages: latencies.length, p50: percentile(latencies, 0.5), p99: percentile(latencies, 0.99) };
  }

  /** Throws if a message was lost, repeated or never sent. */
  endTurn(): LedgerCounts {
    const ledger = this.#ledger;
    this.#ledger = new Ledger(true);
    ledger.check();
    return ledger.counts();
  }

  async close(): Promise<void> {
    await Promise.all(
      [...this.#publishers.splice(0), ...this.#consumers.splice(0)].map(async (client) => client.close()),
    );
  }

  /** Frees the connections after a failure, which has been reported. */
  abandon(): void {
    this.close().catch(this.#fail);
  }

  readonly #fail = (error: unknown): void => {
    this.#failure ??= error instanceof Error ? error : new Error(String(error));
  };

  async #publish(publisher: Publisher, sequence: number): Promise<void> {
    await publisher.publish(sequence);
    this.#ledger.confirm(sequence);
  }

  async #drain(): Promise<void> {
    const ledger = this.#ledger;
    const isDone = (): boolean =>
      ledger.complete && ledger.confirmed === ledger.sent && this.#acknowledging === 0;
    await waitUntil(() => this.#failure !== undefined || isDone(), this.#drainSecondsMax);
    if (this.#failure !== undefined) throw this.#failure;
    if (isDone()) return;
    const { sent, confirmed, lost } = ledger.counts();
    throw new Error(`of ${sent} messages, ${confirmed} were confirmed, and ${lost} of those did not arrive`);
  }
}
