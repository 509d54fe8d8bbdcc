import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Protocol } from '../uniform-clients/client.ts';
import type { BrokerNode, Deployment } from '../deployments/deployment.ts';
import { Violation } from '../history/violation.ts';

/** A client leaves a node after six silent seconds, although its request may still wait there for a leader. Ticks take longer while this process is busy. */
const ANSWER_TICKS = 60;
const TICK_MS = 100;
const AFTER_FAILURE_MS = 250;
/** Clients that went on retrying quickly would take the cores from the starting nodes. */
const AFTER_ALL_FAILED_MS = 1_000;
const LOST_MESSAGES = /(lost|out of) contact with the(ir)? queue's leader/;

export interface Connection<C extends Client = Client> {
  readonly client: C;
  readonly node: BrokerNode;
  /** It is aborted when the connection is given up. */
  readonly signal: AbortSignal;
  /** Restarts the time within which the node must answer. */
  readonly answered: () => void;
}

/** What has gone wrong for the workers of one protocol. */
export class Troubles {
  /** How often they tried again after each error, by its text. */
  readonly retried = new Map<string, number>();
  /** The first error after which an application would not try again. */
  failure: Error | undefined;

  toString(): string {
    return [...this.retried].map(([text, count]) => `${count} × ${text}`).join('; ');
  }
}

export interface WorkerContext<C extends Client = Client> {
  readonly deployment: Deployment;
  readonly protocol: Protocol<C>;
  readonly troubles: Troubles;
}

/**
 * Does its work on one connection. After a retryable error, or if a node of a cluster does not answer, it starts again
 * on the next node. It ends with its work, or when no node runs.
 */
export class Worker<C extends Client = Client> {
  isDone = false;
  readonly #done: Promise<void>;
  #isStopped = false;
  #attempt = new AbortController();

  constructor(
    context: WorkerContext<C>,
    firstNode: number,
    work: (connection: Connection<C>) => Promise<void>,
  ) {
    this.#done = this.#run(context, firstNode, work).finally(() => (this.isDone = true));
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#attempt.abort();
    return this.#done;
  }

  async #run(
    context: WorkerContext<C>,
    firstNode: number,
    work: (connection: Connection<C>) => Promise<void>,
  ): Promise<void> {
    const { deployment, protocol, troubles } = context;
    const isOver = (): boolean => this.#isStopped || deployment.isDown || troubles.failure !== undefined;
    let quickFailures = 0;
    for (let turn = firstNode; !isOver(); turn++) {
      const node = deployment.nodes[turn % deployment.nodes.length]!;
      this.#attempt = new AbortController();
      const { signal } = this.#attempt;
      const startedAt = performance.now();
      let ticks = 0;
      const deadline = setInterval(() => {
        if (deployment.isCluster && ++ticks > ANSWER_TICKS) this.#attempt.abort();
      }, TICK_MS);
      const answered = (): void => {
        ticks = 0;
      };
      try {
        const client = await protocol.connect(node, signal);
        answered();
        await work({ client, node, signal, answered });
        return;
      } catch (error) {
        if (error instanceof Violation) troubles.failure ??= error;
        // A node whose messages a leader has requeued must close their channels, and log that too. Its line may arrive later.
        const wasGivenUp =
          LOST_MESSAGES.test(String(error)) &&
          (await sleep(AFTER_ALL_FAILED_MS, true)) &&
          (deployment.disturbances.givenUpAt.get(node) ?? 0) > startedAt;
        if (isOver()) return;
        if (!signal.aborted && !protocol.isRetryable(error) && !wasGivenUp) {
          troubles.failure ??= new Error(`${protocol.name}: not retryable: ${String(error)}`, {
            cause: error,
          });
          return;
        }
        const text = signal.aborted
          ? 'no answer'
          : String(error).replaceAll(/\d+(\.\d+){3}(:\d+)?/g, 'a node');
        troubles.retried.set(text, (troubles.retried.get(text) ?? 0) + 1);
      } finally {
        clearInterval(deadline);
        this.#attempt.abort();
      }
      quickFailures = performance.now() - startedAt < AFTER_ALL_FAILED_MS ? quickFailures + 1 : 0;
      const haveAllFailed = deployment.isCluster && quickFailures >= deployment.nodes.length;
      await sleep(haveAllFailed ? AFTER_ALL_FAILED_MS : AFTER_FAILURE_MS);
    }
  }
}

/** Does some work, and repeats it after retryable errors. `check` may throw to end the wait. */
export async function runWorker<C extends Client>(
  deployment: Deployment,
  protocol: Protocol<C>,
  work: (connection: Connection<C>) => Promise<void>,
  check?: () => void,
): Promise<void> {
  const troubles = new Troubles();
  const worker = new Worker({ deployment, protocol, troubles }, 0, work);
  try {
    await deployment.until(`a client of ${protocol.name}`, () => {
      check?.();
      return worker.isDone;
    });
  } catch (error) {
    throw new Error(`${String(error)}. ${String(troubles)}`, { cause: error });
  } finally {
    await worker.stop();
  }
  if (troubles.failure !== undefined) throw troubles.failure;
}
