import type { Client, Consumer, Endpoint, Protocol } from '../uniform-clients/client.ts';
import { History } from '../history/history.ts';
import { Patience } from '../harness/patience.ts';
import { nameOf } from './flow.ts';

const TAKE_MS = 1_000;

/** One queue and its history, for a test that sends and receives step by step. No message may come twice in one run of the broker. */
export class Probe {
  readonly name: string;
  readonly protocol: Protocol;
  readonly history: History;
  #sender: Client | undefined;
  /** The broker may stop reading from a connection that sends. */
  #receiver: Client | undefined;
  #consumer: Consumer | undefined;

  constructor(protocol: Protocol, bodyBytes = 1_024) {
    this.name = nameOf({ protocol });
    this.protocol = protocol;
    this.history = new History(this.name, { bodyBytes });
  }

  /** Call it once after each start of the broker. */
  async connect(broker: Endpoint, { creates = true } = {}): Promise<void> {
    this.cut();
    this.history.restarted();
    this.#consumer = undefined;
    this.#sender = await this.protocol.connect(broker);
    this.#receiver = await this.protocol.connect(broker);
    if (creates) await this.#sender.create(this.name);
  }

  get sender(): Client {
    return this.#sender!;
  }

  async send(): Promise<void> {
    const number = this.history.send();
    await this.#sender!.send(this.name, [{ body: this.history.bodyOf(number) }]);
    this.history.confirm(number);
  }

  /** Receives and acknowledges up to `max` messages. Returns their numbers, or none after about a second. */
  async receive(max = 1): Promise<number[]> {
    this.#consumer ??= await this.#receiver!.consume(this.name, { prefetch: 0 });
    const deliveries = await this.#consumer.take(max, TAKE_MS);
    const numbers = deliveries.map(({ body }) => this.history.deliver({ body, heldUntil: Infinity }));
    this.history.check();
    for (const number of numbers) this.history.acking(number);
    if (numbers.length > 0) await this.#consumer.ack(deliveries);
    return numbers;
  }

  /** Throws unless every confirmed message arrives. */
  async receiveAll(): Promise<void> {
    const patience = new Patience();
    while (this.history.missing.length > 0 && !patience.isOver)
      await this.receive(this.history.missing.length);
    this.history.emptied();
    this.history.check();
  }

  cut(): void {
    this.#sender?.cut();
    this.#receiver?.cut();
  }
}
