import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Endpoint, Protocol } from '../../support/uniform-clients/client.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { Patience, type Poll } from '../../support/harness/patience.ts';

/** The rounds that every actor must complete between two faults. */
const ROUNDS = 3;
const BACKOFF_MS = 30;
/** An actor that is ahead rests between rounds, which leaves the processors to the others and to a node that starts. */
const REST_MS = 400;
/** Nobody rests for this long after `progress`, so that a fault or a backup meets requests of every kind. */
const RUSH_MS = 1_500;
/** A frozen node accepts connections and answers nothing. */
export const ANSWER_MS = 5_000;
const ANSWER_MS_MAX = 15_000;

interface Actor {
  readonly name: string;
  /** The rounds that it has still to complete. */
  owed: number;
  isRunning: boolean;
}

/** The clients of one deployment, which work in rounds. The first one that fails ends them all. */
export class Actors {
  readonly #deployment: Deployment;
  readonly #actors: Actor[] = [];
  readonly #over = new AbortController();
  readonly signal = this.#over.signal;
  #isFinishing = false;
  #rushUntil = 0;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    setMaxListeners(0, this.signal);
  }

  node(index: number): Endpoint {
    const { nodes } = this.#deployment;
    return nodes[index % nodes.length]!;
  }

  /** Repeats `round` until `finish`, and after that while `hasWork`. */
  start(name: string, round: () => Promise<void>, hasWork = () => false): void {
    const actor = { name, owed: 0, isRunning: true };
    const run = async (): Promise<void> => {
      while (!this.signal.aborted && (!this.#isFinishing || hasWork())) {
        await round();
        if (--actor.owed <= 0 && performance.now() > this.#rushUntil) await sleep(REST_MS);
      }
      actor.isRunning = false;
    };
    this.#actors.push(actor);
    run().catch((cause: unknown) =>
      this.#over.abort(new Error(`${name} failed: ${String(cause)}`, { cause })),
    );
  }

  async progress(): Promise<void> {
    this.#rushUntil = 0;
    for (const actor of this.#actors) actor.owed = ROUNDS;
    for (const actor of this.#actors) await this.until(`${actor.name} to go on`, () => actor.owed <= 0);
    this.#rushUntil = performance.now() + RUSH_MS;
    await sleep(REST_MS);
  }

  /** Waits for the last round of the actors whose names begin with `prefix`. */
  async finish(prefix = ''): Promise<void> {
    this.#isFinishing = true;
    for (const actor of this.#actors)
      if (actor.name.startsWith(prefix)) await this.until(`${actor.name} to finish`, () => !actor.isRunning);
  }

  until<T>(what: string, poll: Poll<T>): Promise<T> {
    return this.#deployment.until(what, () => {
      this.signal.throwIfAborted();
      return poll();
    });
  }

  /** Repeats `attempt` while it fails with a retryable error. */
  async retry<T>(
    attempt: () => Promise<T>,
    isRetryable: (error: unknown) => boolean = () => true,
  ): Promise<T> {
    const patience = new Patience();
    for (;;) {
      this.signal.throwIfAborted();
      try {
        return await attempt();
      } catch (error) {
        if (!isRetryable(error) || patience.isOver) throw error;
      }
      await sleep(BACKOFF_MS);
    }
  }

  cut(): void {
    this.#over.abort();
  }
}

/** A client that moves to the next node after a failure, and tries again there. It makes one attempt at a time. */
export class Reconnecting<C extends Client> {
  retries = 0;
  readonly #actors: Actors;
  readonly #protocol: Protocol<C>;
  readonly #firstNode: number;
  #connection = new AbortController();
  #client: C | undefined;

  constructor(actors: Actors, protocol: Protocol<C>, firstNode = 0) {
    this.#actors = actors;
    this.#protocol = protocol;
    this.#firstNode = firstNode;
    actors.signal.addEventListener('abort', () => this.#cut());
  }

  run<T>(attempt: (client: C) => Promise<T>): Promise<T> {
    const { connect, isRetryable } = this.#protocol;
    let answerMs = ANSWER_MS;
    return this.#actors.retry(async () => {
      const deadline = setTimeout(() => {
        // On a busy machine, connecting and making several requests may take longer every time.
        answerMs = Math.min(answerMs + ANSWER_MS, ANSWER_MS_MAX);
        this.#cut();
      }, answerMs);
      try {
        this.#client ??= await connect(
          this.#actors.node(this.#firstNode + this.retries),
          this.#connection.signal,
        );
        return await attempt(this.#client);
      } catch (error) {
        if (isRetryable(error)) {
          this.retries++;
          this.#cut();
        }
        throw error;
      } finally {
        clearTimeout(deadline);
      }
    }, isRetryable);
  }

  #cut(): void {
    this.#connection.abort();
    this.#connection = new AbortController();
    this.#client = undefined;
  }
}
