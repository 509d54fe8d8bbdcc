import { setTimeout as sleep } from 'node:timers/promises';
import { amqp } from '../uniform-clients/amqp.ts';
import type { Client } from '../uniform-clients/client.ts';
import { native } from '../uniform-clients/native.ts';
import type { BrokerNode, Deployment } from '../deployments/deployment.ts';
import { Backlog } from './backlog.ts';
import { runWorker } from './worker.ts';

/** A queue that has not confirmed a send in this time counts as away, and gets another. */
const ANSWER_MS = 1_000;
const AFTER_FAILURE_MS = 250;
const AFTER_SUCCESS_MS = 1_000;
/** A queue may work after a fault until a node lease of 2 seconds has ended, so all are watched for longer. */
const WATCH_MS = 3_000;

/** Sends to one queue, and notes when it last came back. */
class Watch {
  backAt: number | undefined;
  /** Why the queue counts as away, or undefined while it works. */
  trouble: string | undefined = 'no answer';
  /** The next node gets its turn only after a confirmation, so one node that fails keeps the queue away. */
  turn = 0;
  /** After this, it ends as soon as the queue works. */
  endsAt = Infinity;
  isDone = false;

  async run(backlog: Backlog, clients: readonly Client[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !this.isDone) {
      const { turn } = this;
      const answer = backlog.send(clients[turn % clients.length]!).then(() => this.#confirmed(turn), String);
      const trouble = await Promise.race([answer, sleep(ANSWER_MS, 'no answer')]);
      if (this.turn === turn) this.trouble = `${backlog.history.name}: ${trouble}`;
      await sleep(this.trouble === undefined ? AFTER_SUCCESS_MS : AFTER_FAILURE_MS);
      this.isDone =
        this.trouble === undefined && this.turn >= clients.length && performance.now() > this.endsAt;
    }
  }

  /** A late confirmation counts too, so a slow machine gets a longer pause and no failure. */
  #confirmed(turn: number): string {
    if (turn === this.turn) {
      if (this.trouble !== undefined) this.backAt = performance.now();
      this.trouble = undefined;
      this.turn++;
    }
    return 'confirmed';
  }
}

/**
 * One queue in each partition. They hold messages through a fault, when the workload's queues are nearly empty, and
 * they show when every partition serves again, without the time-outs and back-off of an application.
 */
export class Canaries {
  readonly #deployment: Deployment;
  readonly #backlogs = new Map<number, Backlog>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Puts a message into each queue. */
  async fill(): Promise<void> {
    await runWorker(this.#deployment, native, async ({ client }) => {
      await Promise.all([...this.#backlogs.values()].map((backlog) => backlog.send(client)));
    });
  }

  /** Waits until every queue confirms sends through each of the nodes. Returns the time at which the last came back. */
  async backAt(nodes: readonly BrokerNode[]): Promise<number> {
    const ended = new AbortController();
    const clients = await Promise.all(nodes.map((node) => native.connect(node, ended.signal)));
    const backlogs = [...this.#backlogs.values()];
    const watches = backlogs.map(() => new Watch());
    const runs = watches.map((watch, i) => watch.run(backlogs[i]!, clients, ended.signal));
    try {
      await this.#deployment.until('every queue to be back', () => watches.every(({ turn }) => turn > 0));
      for (const watch of watches) watch.endsAt = performance.now() + WATCH_MS;
      await this.#deployment.until('every queue to stay', () => watches.every(({ isDone }) => isDone));
      return Math.max(...watches.map(({ backAt }) => backAt!));
    } catch (error) {
      throw new Error([String(error), ...watches.flatMap(({ trouble }) => trouble ?? [])].join('\n'), {
        cause: error,
      });
    } finally {
      ended.abort();
      await Promise.all(runs);
    }
  }

  /** Throws unless every confirmed message arrives. */
  async drain(): Promise<void> {
    await Promise.all([...this.#backlogs.values()].map((backlog) => backlog.drain(this.#deployment)));
  }

  /** It needs the fewest tries while the cluster has no other queues. */
  async create(): Promise<void> {
    const deployment = this.#deployment;
    const status = await deployment.until('the partitions', () =>
      deployment.nodes[0]!.get<{ partitions?: unknown[] }>('/api/v1/cluster'),
    );
    let count = 0;
    await deployment.until('a canary in every partition', async () => {
      // A queue goes to the partition with the fewest, or with AMQP's prefix, to the controller. Only AMQP itself spreads those.
      const channel = (count === 0 ? amqp : native).channelOf(`canary-${count++}`);
      await runWorker<Client>(deployment, native, ({ client }) => client.create(channel));
      this.#backlogs.set(await deployment.partitionOf(channel), new Backlog(channel));
      return this.#backlogs.size >= (status.partitions?.length ?? 1);
    });
  }
}
