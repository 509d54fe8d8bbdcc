import { setTimeout as sleep } from 'node:timers/promises';
import type { Clients, Send } from './clients.ts';

const BETWEEN_SENDS_MS = 100;

export interface QueueFigures {
  readonly pauseMs: number;
  readonly repeated: number;
}

/** Sends one message at a time to a queue, and waits until it is delivered. */
export class QueueUser {
  #sent = 0;
  #sentAt: number | undefined;
  #awaited: PromiseWithResolvers<void> | undefined;
  #pauseMs = 0;
  #repeated = 0;
  #isStopped = false;

  async start(clients: Clients, queue: number): Promise<void> {
    void this.#run(await clients.use(queue, (number) => this.#received(number)));
  }

  /** The figures since the last call. A pause is the time until a message is both confirmed and delivered. */
  take(): QueueFigures {
    const waitingMs = performance.now() - (this.#sentAt ?? Infinity);
    const figures = { pauseMs: Math.max(this.#pauseMs, waitingMs), repeated: this.#repeated };
    this.#pauseMs = 0;
    this.#repeated = 0;
    return figures;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #received(number: number): void {
    if (number === this.#sent && this.#awaited !== undefined) {
      this.#awaited.resolve();
      this.#awaited = undefined;
    } else this.#repeated++;
  }

  async #run(send: Send): Promise<void> {
    const isSent = async (): Promise<boolean> => this.#isStopped || send(this.#sent);
    while (!this.#isStopped) {
      this.#sent++;
      const delivered: PromiseWithResolvers<void> = Promise.withResolvers();
      this.#awaited = delivered;
      this.#sentAt = performance.now();
      while (!(await isSent())) await sleep(BETWEEN_SENDS_MS);
      await delivered.promise;
      this.#pauseMs = Math.max(this.#pauseMs, performance.now() - this.#sentAt);
      this.#sentAt = undefined;
      await sleep(BETWEEN_SENDS_MS);
    }
  }
}
