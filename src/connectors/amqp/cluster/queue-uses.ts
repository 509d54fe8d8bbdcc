import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { BrokerError } from '../../../core/errors.js';
import { lastUseOf } from '../topology/idle-queues.js';
import { queueLock } from '../topology/lock-names.js';
import { resourceKey, type QueueRecord } from '../topology/records.js';
import { ON_ANOTHER_NODE } from '../topology/sharing.js';
import type { Locks } from '../topology/name-locks.js';
import { consumerCount, type Queue } from '../model/types.js';
import type { Vhost } from '../topology/vhost.js';
import type { Nodes, Call } from './nodes.js';
import { CONSUMED, consumedChange, consumedKey, TRANSIENT_QUEUES } from '../topology/transient.js';

interface Question {
  readonly vhost: string;
  readonly names: readonly string[];
  /** The node first finishes its own changes of these queues. Whoever holds their locks must not ask for that. */
  readonly waits: boolean;
}

type Use = readonly [consumers: number, usedAt: number];
type Suffice = (answers: readonly (readonly Use[])[]) => boolean;

/** Finds out who uses a queue. Each node knows only its own consumers, so they are asked when an answer depends on them. */
export class QueueUses {
  readonly #nodes: Nodes;
  readonly #locks: Locks;
  readonly #uses: Call<Question, readonly Use[]>;
  readonly #noting = new WeakSet<Queue>();

  constructor(nodes: Nodes, locks: Locks) {
    this.#nodes = nodes;
    this.#locks = locks;
    this.#uses = nodes.define('uses', (question: Question) => this.#answer(question));
  }

  /** The node of an exclusive queue's connection. */
  ownerOf(vhost: Vhost, { name }: Queue): string | undefined {
    return this.#nodes.context.broker.registry.get<QueueRecord>(
      TRANSIENT_QUEUES,
      resourceKey(vhost.name, name),
    )?.value.exclusiveTo?.node;
  }

  /** Updates the counts. If the queue is exclusive to a connection on another node that has just closed, it waits for the deletion. */
  async beforeDeclare(vhost: Vhost, queue: Queue): Promise<void> {
    const { broker } = this.#nodes.context;
    const isForeign = queue.exclusiveTo === ON_ANOTHER_NODE;
    if (isForeign) await this.#awaitOwner(vhost, queue);
    await broker.pendingDeadLetters(queue.channel);
    // The queue's leader does not count a paused consumer, so all nodes are asked, but a silent one is awaited only if a consumer is missing.
    const counted = broker.queueStats(queue.channel)?.consumers ?? Infinity;
    const hasAll: Suffice = (answers) =>
      answers.flat().reduce((sum, [consumers]) => sum + consumers, queue.consumers) >= counted;
    if (isForeign || queue.exclusiveTo === undefined)
      await this.#count(vhost, [queue], true, isForeign || queue.autoDelete ? undefined : hasAll);
    else queue.consumersElsewhere = 0;
  }

  async #awaitOwner(vhost: Vhost, queue: Queue): Promise<void> {
    const question = { vhost: vhost.name, names: [queue.name], waits: true };
    await this.#nodes.retryOnFailover(async () => {
      const owner = queue.alive ? this.ownerOf(vhost, queue) : undefined;
      if (owner !== undefined && (await this.#uses.one(owner, question)) === undefined) throw unanswered();
    });
  }

  /** Fetches the other nodes' uses of queues whose locks the caller holds. Resolves with whether every node has answered. */
  recount(vhost: Vhost, queues: readonly Queue[]): Promise<boolean> {
    return this.#count(vhost, queues, false);
  }

  /** Records the first consumer of a transient auto-delete queue, which must go even if this node fails. A durable one survives a crash. */
  noteConsumer(vhost: Vhost, queue: Queue): void {
    const { context, listed, self: node } = this.#nodes;
    if (
      listed === undefined ||
      !queue.autoDelete ||
      queue.durable ||
      queue.exclusiveTo !== undefined ||
      this.#noting.has(queue)
    )
      return;
    if (context.broker.registry.get(CONSUMED, consumedKey(vhost.name, queue.name, node)) !== undefined)
      return;
    this.#noting.add(queue);
    this.#nodes.inBackground(() =>
      this.#locks.run({ exclusive: [], shared: [queueLock(vhost, queue.name)] }, async () => {
        if (queue.alive)
          await ownBrokerOf(context).change([consumedChange({ vhost: vhost.name, name: queue.name, node })]);
        this.#noting.delete(queue);
      }),
    );
  }

  async lastUse(vhost: Vhost, queue: Queue): Promise<number> {
    const isComplete = await this.#count(vhost, [queue], false);
    return isComplete && consumerCount(queue) === 0 ? lastUseOf(this.#nodes.context.broker, queue) : Infinity;
  }

  /** Resolves with whether every node has answered. */
  async #count(vhost: Vhost, queues: readonly Queue[], waits: boolean, suffice?: Suffice): Promise<boolean> {
    const question = { vhost: vhost.name, names: queues.map(({ name }) => name), waits };
    const { answers, isComplete } = await this.#uses.all(question, suffice);
    for (const [i, queue] of queues.entries()) {
      const uses = Array.from(answers.values(), (all): Use => all[i] ?? [0, 0]);
      queue.consumersElsewhere = uses.reduce((sum, [consumers]) => sum + consumers, 0);
      queue.usedAt = Math.max(queue.usedAt, ...uses.map(([, usedAt]) => usedAt));
    }
    return isComplete;
  }

  async #answer({ vhost: vhostName, names, waits }: Question): Promise<readonly Use[]> {
    const { topology } = this.#nodes.context;
    const vhost = topology.vhosts.known(vhostName);
    if (vhost === undefined) return [];
    if (waits) await Promise.all(names.flatMap((name) => topology.settles(queueLock(vhost, name)) ?? []));
    return names.map((name) => {
      const { consumers = 0, usedAt = 0 } = vhost.queues.get(name) ?? {};
      return [consumers, usedAt];
    });
  }
}

export function unanswered(): BrokerError {
  return new BrokerError('unavailable', 'A node whose clients may use the queue does not answer. Try again');
}
