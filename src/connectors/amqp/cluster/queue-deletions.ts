import { BrokerError } from '../../../core/errors.ts';
import type { DeletionHold } from '../../../core/ports/deletion-holds.ts';
import { exchangeLock, queueLock } from '../topology/lock-names.ts';
import type { QueueDeletion } from '../topology/topology.ts';
import { consumerCount, type Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { unanswered, type QueueParts, type QueueUses } from './queue-uses.ts';
import type { DeletionConditions, QueueLifetimes } from '../topology/queue-lifetimes.ts';
import { lastUseOf } from '../topology/idle-queues.ts';
import { changeInParts, CONSUMED, inParts, REDECLARED, type NodeRecord } from '../topology/transient.ts';
import { isDurable } from '../topology/channel-settings.ts';

type Where = QueueDeletion['where'];

interface Conditional extends Omit<QueueDeletion, 'prepare'> {
  /** Fetches from the other nodes what `where` and `check` read. */
  readonly refresh: () => Promise<void>;
  /** Whether new uses of the queue must wait, so that its condition stays true. The broker does that for new messages. */
  readonly needsHold: (queue: Queue) => boolean;
}

/** Deletes queues under a condition that the clients of other nodes could make false. See docs/adr/0092. */
export class QueueDeletions implements QueueLifetimes {
  readonly #parts: QueueParts;
  readonly #uses: QueueUses;

  constructor(parts: QueueParts, uses: QueueUses) {
    this.#parts = parts;
    this.#uses = uses;
  }

  async lastUse(queue: Queue): Promise<number> {
    const { broker, topology } = this.#parts;
    const vhost = topology.vhosts.of(queue);
    const isComplete = vhost !== undefined && (await this.#uses.recount(vhost, [queue]));
    return isComplete && consumerCount(queue) === 0 ? lastUseOf(broker, queue) : Infinity;
  }

  delete(vhost: Vhost, queue: Queue, { ifUnused, ...conditions }: DeletionConditions): Promise<void> {
    const { broker, topology } = this.#parts;
    if (!ifUnused && conditions.ifEmpty !== true) return topology.deleteQueue(vhost, queue, conditions);
    return this.#delete(vhost, [queue.name], {
      ...conditions,
      where: (found) => found === queue,
      needsHold: () => ifUnused,
      refresh: async () => {
        await broker.refresh([queue.channel]);
        if (ifUnused && !(await this.#uses.recount(vhost, [queue]))) throw unanswered();
      },
    });
  }

  /** After a failure the client goes on, and the deletion is repeated. */
  async deleteUnused(vhost: Vhost, names: readonly string[], where: Where): Promise<void> {
    const attempt = (): Promise<void> => this.#deleteWhere(vhost, names, where);
    await attempt().catch(() => void this.#parts.retries.inBackground(attempt));
  }

  /** Deletes what the clients of unlisted nodes have left behind. Only the controller's leader calls it. */
  async sweep(): Promise<void> {
    const { nodes, broker, topology } = this.#parts;
    const { listed } = nodes;
    // A node that is unlisted meanwhile gets a sweep of its own, which needs its records.
    const isGone = (node: string): boolean => !listed.includes(node) && !nodes.listed.includes(node);
    const isRedeclared = (lock: string): boolean => this.#uses.redeclaredWithout(lock).some(isGone);
    for (const vhost of topology.vhosts.all) {
      const isAffected = (queue: Queue): boolean => this.#uses.nodesOf(vhost, queue).some(isGone);
      const isUnused = (queue: Queue): boolean =>
        consumerCount(queue) === 0 &&
        !topology.hasRoute(queue) &&
        !isRedeclared(queueLock(vhost, queue.name));
      const where: Where = (queue) =>
        isAffected(queue) && (queue.exclusiveTo !== undefined || isUnused(queue));
      const affected = [...vhost.queues.values()].filter((queue) => !isDurable(queue) && isAffected(queue));
      for (const names of inParts(affected.map(({ name }) => name)))
        await this.#deleteWhere(vhost, names, where, (name) => isRedeclared(exchangeLock(vhost, name)));
    }
    const stale = [CONSUMED, REDECLARED]
      .flatMap((kind) => broker.registry.list<NodeRecord>(kind))
      .filter(({ value }) => isGone(value.node));
    await changeInParts(
      broker,
      stale.map(({ kind, key }) => ({ do: 'remove', kind, key })),
    );
  }

  /** Rejects if a queue was kept only because a node, which may have consumers, did not answer. */
  async #deleteWhere(
    vhost: Vhost,
    names: readonly string[],
    where: Where,
    keepsExchange?: (name: string) => boolean,
  ): Promise<void> {
    const isOpenToAll = (queue: Queue): boolean => queue.autoDelete && queue.exclusiveTo === undefined;
    const doubtful = new Set<Queue>();
    await this.#delete(vhost, names, {
      where: (queue) => where(queue) && !doubtful.has(queue),
      keepsExchange,
      needsHold: isOpenToAll,
      refresh: async () => {
        const open = names.flatMap((name) => vhost.queues.get(name) ?? []).filter(isOpenToAll);
        if (open.length > 0 && !(await this.#uses.recount(vhost, open)))
          for (const queue of open) doubtful.add(queue);
      },
    });
    if ([...doubtful].some(where)) throw unanswered();
  }

  expire(vhost: Vhost, queue: Queue): Promise<void> {
    const idleSince = queue.usedAt;
    let lastUse = idleSince;
    return this.#delete(vhost, [queue.name], {
      where: (found) => found === queue && Math.max(lastUse, queue.usedAt) <= idleSince,
      needsHold: () => true,
      refresh: async () => {
        lastUse = await this.lastUse(queue);
      },
    });
  }

  /** Checks the condition, blocks new uses on all nodes, and checks again. Thanks to the first check, a queue in use is never blocked. */
  async #delete(
    vhost: Vhost,
    names: readonly string[],
    { refresh, needsHold, ...deletion }: Conditional,
  ): Promise<void> {
    const { nodes, topology } = this.#parts;
    const holds: DeletionHold[] = [];
    const spared = new Set<Queue>();
    const where: Where = (queue) => !spared.has(queue) && deletion.where(queue);
    const prepare: QueueDeletion['prepare'] = async () => {
      for (const earlier of holds.splice(0)) await earlier.release();
      await refresh();
      const queues = names.flatMap((name) => vhost.queues.get(name) ?? []);
      for (const queue of queues) if (!where(queue)) spared.add(queue);
      const held = queues
        .filter((one) => where(one) && needsHold(one))
        .map(({ name }) => queueLock(vhost, name));
      if (held.length === 0) return [];
      deletion.check?.();
      holds.push(await nodes.peers.holds.take(held));
      await refresh();
      return holds.map(({ end }) => end);
    };
    try {
      await topology.deleteQueues(vhost, names, { ...deletion, where, prepare });
    } catch (caught) {
      if (!(caught instanceof BrokerError) || caught.errorCode !== 'version-conflict') throw caught;
      throw new BrokerError('unavailable', 'The check before deleting the queue took too long. Try again', {
        cause: caught,
      });
    } finally {
      await Promise.all(holds.map((hold) => hold.release()));
    }
  }
}
