import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Endpoint, Message } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import type { Ledger } from './ledger.ts';
import type { Inlet } from './queues.ts';
import type { Scene } from './scene.ts';

/** How the protocols say that a quota, a full queue or an alarm has refused a send. */
const REFUSAL =
  /quota|OverLimit|Throttling|RESOURCE_EXHAUSTED|nacked|was rejected|resource.limit|is full|policy|memory|ServiceBusy|Implementation specific|disk error/i;
/** An alarm closes a Kafka producer's connection, and kafkajs may see that before the answer. */
const NO_ANSWER = /^KafkaJS.*Closed connection/;
/** These store a request's messages together or not at all. The others answer for each message. */
const ATOMIC = /^(pubsub|Service Bus|Kafka|sns)/;
/** A refusal ends these clients' connections. */
const FRAGILE = /^(stomp|Kafka)/;
const RETRY_MS = 5;

export function isRefusal(error: unknown): boolean {
  const { name, code } = error as { name?: string; code?: unknown };
  return REFUSAL.test(`${String(error)} ${name ?? ''} ${String(code)}`);
}

export interface Entry extends Inlet {
  /** Adds what the way needs, such as a delay. */
  readonly dress?: ((message: Message) => Message) | undefined;
}

/** A client that waits for each answer, and sends new messages in place of refused ones. */
export class Sender {
  refusals = 0;
  readonly #scene: Scene;
  readonly #entry: Entry;
  readonly #ledger: Ledger;
  readonly #endpoint: Endpoint;
  #client: Client | undefined;

  constructor(scene: Scene, entry: Entry, ledger: Ledger, endpoint: Endpoint = scene.world.broker) {
    this.#scene = scene;
    this.#entry = entry;
    this.#ledger = ledger;
    this.#endpoint = endpoint;
  }

  /** Sends one batch, and returns the reason if it was refused. */
  async attempt(count: number): Promise<string | undefined> {
    const { protocol, address, dress } = this.#entry;
    const client = (this.#client ??= await this.#scene.connect(protocol, this.#endpoint));
    const messages = this.#ledger.begin(count);
    try {
      await client.send(address, dress ? messages.map(dress) : messages);
    } catch (error) {
      const isAnswered = isRefusal(error);
      if (!isAnswered && !NO_ANSWER.test(String(error))) throw error;
      this.refusals++;
      if (isAnswered && (count === 1 || ATOMIC.test(protocol.name))) this.#ledger.refuse(messages);
      if (FRAGILE.test(protocol.name)) {
        client.cut();
        this.#client = undefined;
      }
      return String(error);
    }
    this.#ledger.confirm(messages);
    return undefined;
  }

  /** Sends until the ledger has `total` confirmed messages. After a refusal it sends single messages, whose fate is certain. */
  async sendUpTo(total: number, batch: number): Promise<void> {
    const ledger = this.#ledger;
    let refusal: string | undefined;
    await this.#scene.advanceUntil(
      () => ledger.confirmed >= total,
      async () => {
        const isSingle = refusal !== undefined && !ATOMIC.test(this.#entry.protocol.name);
        refusal = await this.attempt(isSingle ? 1 : Math.min(batch, total - ledger.confirmed));
        if (refusal !== undefined) await sleep(RETRY_MS);
        return refusal === undefined;
      },
      () => new Violation('refused', `${this.#entry.address} keeps refusing messages: ${refusal!}`),
    );
  }
}
