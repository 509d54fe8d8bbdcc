import { BrokerError } from '../../../core/errors.js';
import type { DeletionHold } from '../../../core/ports/deletion-holds.js';
import { queueLock } from '../topology/lock-names.js';
import type { QueueDeletion } from '../topology/topology.js';
import type { Queue } from '../model/types.js';
import type { Vhost } from '../topology/vhost.js';
import type { Nodes } from './nodes.js';
import { unanswered, type QueueUses } from './queue-uses.js';
import type { DeletionConditions } from '../topology/sharing.js';

type Where = QueueDeletion['where'];

interface Conditional extends Omit<QueueDeletion, 'prepare'> {
  /** Fetches from the other nodes what `where` and `check` read. */
  readonly refresh: () => Promise<void>;
  /** Whether new uses of the queue must wait, so that its condition stays true. The broker does that for new messages. */
  readonly needsHold: (queue: Queue) => boolean;
}

/** Deletes queues under a condition that the clients of other nodes could make false. See docs/adr/0092. */
export class QueueDeletions {
  readonly #nodes: Nodes;
  readonly #uses: QueueUses;

  constructor(nodes: Nodes, uses: QueueUses) {
    this.#nodes = nodes;
    this.#uses = uses;
  }

  /** A client's deletion with `if-unused` or `if-empty`. It rejects like `Topology.deleteQueue`. */
  deleteIf(vhost: Vhost, queue: Queue, { ifUnused, ...conditions }: DeletionConditions): Promise<void> {
    return this.#delete(vhost, [queue.name], {
      ...conditions,
      where: (found) => found === queue,
      needsHold: () => ifUnused,
      refresh: async () => {
        await this.#nodes.context.broker.refresh([queue.channel]);
        if (ifUnused && !(await this.#uses.recount(vhost, [queue]))) throw unanswered();
      },
    });
  }

  /** Deletes queues that a client has left. After a failure the client goes on, and the deletion is repeated. */
  async deleteUnused(vhost: Vhost, names: readonly string[], where: Where): Promise<void> {
    const attempt = (): Promise<void> => this.deleteWhere(vhost, names, where);
    await attempt().catch(() => this.#nodes.inBackground(attempt));
  }

  /** Rejects if a queue was kept only because a node, which may have consumers, did not answer. */
  async deleteWhere(vhost: Vhost, names: readonly string[], where: Where): Promise<void> {
    const isOpenToAll = (queue: Queue): boolean => queue.autoDelete && queue.exclusiveTo === undefined;
    const doubtful = new Set<Queue>();
    await this.#delete(vhost, names, {
      where: (queue) => where(queue) && !doubtful.has(queue),
      needsHold: isOpenToAll,
      refresh: async () => {
        const open = names.flatMap((name) => vhost.queues.get(name) ?? []).filter(isOpenToAll);
        if (open.length > 0 && !(await this.#uses.recount(vhost, open)))
          for (const queue of open) doubtful.add(queue);
      },
    });
    if ([...doubtful].some(where)) throw unanswered();
  }

  /** See `Sharing.expire`. */
  expire(vhost: Vhost, queue: Queue): Promise<void> {
    const idleSince = queue.usedAt;
    let lastUse = idleSince;
    return this.#delete(vhost, [queue.name], {
      where: (found) => found === queue && Math.max(lastUse, queue.usedAt) <= idleSince,
      needsHold: () => true,
      refresh: async () => {
        lastUse = await this.#uses.lastUse(vhost, queue);
      },
    });
  }

  /** Checks the condition, blocks new uses on all nodes, and checks again. Thanks to the first check, a queue in use is never blocked. */
  async #delete(
    vhost: Vhost,
    names: readonly string[],
    { refresh, needsHold, ...deletion }: Conditional,
  ): Promise<void> {
    const { context, peers } = this.#nodes;
    const holds: DeletionHold[] = [];
    const spared = new Set<Queue>();
    const where: Where = (queue) => !spared.has(queue) && deletion.where(queue);
    const prepare: QueueDeletion['prepare'] = async () => {
      await refresh();
      const queues = names.flatMap((name) => vhost.queues.get(name) ?? []);
      for (const queue of queues) if (!where(queue)) spared.add(queue);
      const held = queues
        .filter((one) => where(one) && needsHold(one))
        .map(({ name }) => queueLock(vhost, name));
      if (held.length === 0 || this.#nodes.listed === undefined) return [];
      deletion.check?.();
      holds.push(await peers.holds.take(held));
      await refresh();
      return holds.map(({ end }) => end);
    };
    try {
      await context.topology.deleteQueues(vhost, names, { ...deletion, where, prepare });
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
