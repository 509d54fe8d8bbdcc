import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Protocol } from '../uniform-clients/client.ts';
import { History } from '../history/history.ts';
import { Transaction } from '../history/types.ts';
import { Reader, type ReaderContext } from './reader.ts';
import { Troubles, Worker } from './worker.ts';

const BODY_BYTES = 1_024;

export interface FlowOptions {
  readonly protocol: Protocol;
  /** The name of its queue. Default: that of the protocol. */
  readonly name?: string;
  /** One sender for each entry, with a key of its own and batches of that size. */
  readonly batches: readonly number[];
  /** The pause of each sender and consumer after a batch. */
  readonly pauseMs: number;
  readonly leaseMs: number;
  /** Further queues on the same topic, without an order. A batch must be in all queues or in none. */
  readonly copies?: readonly string[];
}

/** The traffic of one protocol: senders, a queue and its consumer. */
export class Flow {
  readonly name: string;
  readonly options: FlowOptions;
  readonly readers: readonly Reader[];
  /** That of the first queue. */
  readonly history: History;
  readonly troubles = new Troubles();
  readonly #context: ReaderContext;
  readonly #firstNode: number;
  #senders: Worker[] = [];
  #isEnding = false;

  constructor(options: FlowOptions, shared: Pick<ReaderContext, 'deployment' | 'seals'>, firstNode: number) {
    const { protocol, copies = [] } = options;
    this.name = nameOf(options);
    this.options = options;
    this.#context = { ...options, ...shared, troubles: this.troubles };
    this.#firstNode = firstNode;
    const bodies = { source: this.name, bodyBytes: BODY_BYTES };
    const { order, outlivesLeaders } = protocol.guarantees;
    const channel = protocol.channelOf(this.name);
    const disturbedAt = outlivesLeaders && (() => shared.seals.disturbedAt(channel));
    this.history = new History(this.name, { ...bodies, order, disturbedAt });
    const histories = [this.history, ...copies.map((name) => new History(name, bodies))];
    this.readers = histories.map((history) => new Reader(this.#context, history));
  }

  get isSending(): boolean {
    return this.#senders.some(({ isDone }) => !isDone);
  }

  async create(client: Client): Promise<void> {
    const { leaseMs, copies = [] } = this.options;
    await client.create(this.name, { isOrdered: true, leaseMs });
    for (const name of copies) await client.create(name, { topic: this.name, leaseMs });
  }

  startSending(): void {
    this.#isEnding = false;
    this.#senders = this.options.batches.map((size, index) => this.#startSender(size, index));
  }

  /** Each sender ends after its next confirmation. A log always gets a last message, which shows its reader the end. */
  endSending(): void {
    this.#isEnding = true;
    if (!this.isSending && this.options.protocol.guarantees.isLog) this.#senders = [this.#startSender(1, 0)];
  }

  startReceiving(): void {
    for (const reader of this.readers) reader.start(this.#firstNode);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#senders, ...this.readers].map((one) => one.stop()));
  }

  /** Throws the first violation or failure. */
  check(): void {
    for (const { history } of this.readers) history.check();
    if (this.troubles.failure !== undefined) throw this.troubles.failure;
  }

  /** Each batch is confirmed or abandoned before the next is sent. */
  #startSender(size: number, index: number): Worker {
    const { protocol, deployment, pauseMs } = this.#context;
    const key = `key-${index}`;
    let batch: { readonly numbers: number[]; readonly since: number } | undefined;
    return new Worker(this.#context, this.#firstNode + index, async ({ client, answered }) => {
      do {
        answered();
        batch ??= { numbers: this.#number(size, key), since: performance.now() };
        const { numbers, since } = batch;
        try {
          await client.send(
            this.name,
            numbers.map((one) => ({ body: this.history.bodyOf(one), key, id: String(one) })),
          );
        } catch (error) {
          // A deduplicating queue gets the batch again until it confirms. A dead process stores nothing late.
          if (performance.now() - since < protocol.guarantees.deduplicatesMs / 2 || deployment.isDown)
            throw error;
          for (const { history } of this.readers) for (const one of numbers) history.abandon(one);
          batch = undefined;
          throw error;
        }
        for (const { history } of this.readers) for (const one of numbers) history.confirm(one);
        batch = undefined;
        // The senders would otherwise stay in step, and a fault could find them all idle.
        await sleep(2 * pauseMs * Math.random());
      } while (!this.#isEnding);
    });
  }

  #number(count: number, key: string): number[] {
    const transaction = this.readers.length > 1 ? new Transaction() : undefined;
    return Array.from(
      { length: count },
      () => this.readers.map(({ history }) => history.send(key, transaction))[0]!,
    );
  }
}

export function nameOf({ name, protocol }: Pick<FlowOptions, 'name' | 'protocol'>): string {
  return name ?? protocol.name.toLowerCase().replaceAll(/\W+/g, '-');
}
