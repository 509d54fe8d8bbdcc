import { setTimeout as sleep } from 'node:timers/promises';
import type { Consumer } from '../../support/uniform-clients/client.ts';
import { Violation } from '../compare.ts';
import type { Ledger } from './ledger.ts';
import { consumersOf, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';

/** These queues hold the broker's own state, such as deduplication ids. */
const STATE_QUEUES = /^sns\..*\.fifo$/;

export interface Pace {
  readonly keys: number;
  readonly take: number;
  readonly pauseMs?: number | undefined;
  /** Called when no consumer has had a message. */
  readonly hurry?: (() => Promise<void>) | undefined;
  /** Takes the sender's body out of an envelope. */
  readonly unwrap?: ((body: Buffer) => Buffer) | undefined;
}

/** Reads and acknowledges the queues that a ledger has as its destinations, in the same order. */
export class Drain {
  readonly #scene: Scene;
  readonly #ledger: Ledger;
  readonly #consumers: readonly (readonly Pick<Consumer, 'take' | 'ack'>[])[];
  readonly #pace: Pace;

  static async open(scene: Scene, ledger: Ledger, queues: readonly Queue[], pace: Pace): Promise<Drain> {
    const consumers = await Promise.all(
      queues.map(async (queue) =>
        consumersOf(await scene.connect(queue.protocol), queue, pace.keys, pace.take),
      ),
    );
    return new Drain(scene, ledger, consumers, pace);
  }

  constructor(
    scene: Scene,
    ledger: Ledger,
    consumers: readonly (readonly Pick<Consumer, 'take' | 'ack'>[])[],
    pace: Pace,
  ) {
    this.#scene = scene;
    this.#ledger = ledger;
    this.#consumers = consumers;
    this.#pace = pace;
  }

  /** Reads until the sender has finished and every confirmed message has come. */
  async complete(hasSenderFinished: () => boolean = () => true): Promise<void> {
    await this.#scene.advanceUntil(
      () => hasSenderFinished() && this.#ledger.isComplete,
      () => this.takeSome(),
      () => this.#ledger.loss(),
    );
  }

  /** Reads on until no queue of the flow has a message, so that a repeat or a copy of a refused message shows. */
  async empty(): Promise<void> {
    const scene = this.#scene;
    const { broker } = scene.world;
    let busy: [string, number][] = [];
    const isEmpty = async (): Promise<boolean> => {
      busy = [...(await scene.count())].filter(
        ([channel, count]) => count > 0 && channel.includes(scene.name) && !STATE_QUEUES.test(channel),
      );
      return busy.length === 0 && (await broker.countOutbox()) === 0;
    };
    await scene.advanceUntil(
      // A cluster's answers are not of one moment.
      async () => (await isEmpty()) && (!broker.setup.isCluster || (await isEmpty())),
      () => this.takeSome(),
      () => new Violation('restless', `Messages remain in ${JSON.stringify(busy)}`),
    );
  }

  /** Returns whether any consumer had a message. */
  async takeSome(): Promise<boolean> {
    const { take, pauseMs = 0, hurry, unwrap } = this.#pace;
    let hasTaken = false;
    for (const [index, consumers] of this.#consumers.entries())
      for (const consumer of consumers) {
        const deliveries = await consumer.take(take, 0);
        if (deliveries.length === 0) continue;
        hasTaken = true;
        this.#ledger.consume(
          index,
          unwrap ? deliveries.map(({ body }) => ({ body: unwrap(body) })) : deliveries,
        );
        await consumer.ack(deliveries);
      }
    if (!hasTaken) await hurry?.();
    else if (pauseMs > 0) await sleep(pauseMs);
    return hasTaken;
  }
}
