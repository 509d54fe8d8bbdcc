import { randomBytes } from 'node:crypto';
import type { Client } from '../uniform-clients/client.ts';
import { native } from '../uniform-clients/native.ts';
import type { Deployment } from '../deployments/deployment.ts';
import { History } from '../history/history.ts';
import { Violation } from '../history/violation.ts';
import { runWorker } from './worker.ts';

/** Longer than any round, and shorter than the error of a wrong clock. */
const TTL_MS = 3_600_000;
const TAKE_BYTES = 2 * 1024 ** 2;
const PART_MESSAGES = 64;
const TAKE_MS = 200;

/** Messages that wait in one queue until it is drained. It uses the native API. */
export class Backlog {
  readonly history: History;
  readonly #channel: string;
  /** Random, so that it cannot be compressed. An attribute tells the messages apart. */
  readonly #body: Buffer;

  constructor(channel: string, bodyBytes = 16) {
    this.history = new History(channel);
    this.#channel = channel;
    this.#body = randomBytes(bodyBytes);
  }

  async send(client: Client): Promise<void> {
    const number = this.history.send();
    const attributes = { label: this.history.bodyOf(number) };
    try {
      await client.send(this.#channel, [{ body: this.#body, attributes, ttlMs: TTL_MS }]);
    } catch (error) {
      this.history.abandon(number);
      throw error;
    }
    this.history.confirm(number);
  }

  /** Throws unless every confirmed message arrives, and the queue ends up empty. */
  async drain(deployment: Deployment): Promise<void> {
    let isEmpty = false;
    while (!isEmpty) isEmpty = await this.#drainSome(deployment);
    this.history.emptied();
    this.history.check();
  }

  /** Each part has its own time-out, so a large backlog only needs to make progress. Returns whether the queue is empty. */
  async #drainSome(deployment: Deployment): Promise<boolean> {
    const { history } = this;
    const goal = history.counts.received + PART_MESSAGES;
    let isEmpty = false;
    await runWorker(deployment, native, async ({ client, answered }) => {
      const consumer = await client.consume(this.#channel);
      while (history.counts.received < goal) {
        answered();
        const deliveries = await consumer.take(Math.ceil(TAKE_BYTES / this.#body.length), TAKE_MS);
        isEmpty = deliveries.length === 0 && (await deployment.isEmpty(this.#channel));
        if (isEmpty) return;
        if (deliveries.some(({ body }) => !this.#body.equals(body)))
          throw new Violation('altered', `${this.#channel}: a body has changed`);
        const numbers = deliveries.map(({ attributes }) =>
          history.deliver({ body: String(attributes['label']) }),
        );
        for (const number of numbers) history.acking(number);
        await consumer.ack(deliveries);
        for (const number of numbers) history.removed(number);
      }
    });
    return isEmpty;
  }
}
