import type { Clock } from '../../../base/clock.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import { isKeptByShovel } from '../model/shovels.ts';
import type { Queue } from '../model/types.ts';
import { IdleQueues, lastUseOf } from './idle-queues.ts';
import type { QueueDeletion, Topology } from './topology.ts';
import type { Vhost } from './vhost.ts';

export interface DeletionConditions extends Pick<
  QueueDeletion,
  'ifEmpty' | 'dropsLeased' | 'check' | 'onCounted'
> {
  readonly ifUnused: boolean;
}

/** Deletes queues depending on their use, which in a cluster includes the clients of other nodes. */
export interface QueueLifetimes {
  /** See `IdleQueuesOptions`. */
  lastUse(queue: Queue): number | Promise<number>;
  /** A client's deletion. It rejects like `Topology.deleteQueue`. */
  delete(vhost: Vhost, queue: Queue, conditions: DeletionConditions): Promise<void>;
  /** Deletes queues that a client has left. */
  deleteUnused(vhost: Vhost, names: readonly string[], where: QueueDeletion['where']): Promise<void>;
  /** Deletes an idle queue, unless a client uses it first. */
  expire(vhost: Vhost, queue: Queue): Promise<void>;
}

export function localLifetimes(broker: BrokerView, topology: Topology): QueueLifetimes {
  return {
    lastUse: (queue) => lastUseOf(broker, queue),
    delete: (vhost, queue, conditions) => topology.deleteQueue(vhost, queue, conditions),
    deleteUnused: (vhost, names, where) => topology.deleteQueues(vhost, names, { where }),
    expire: (vhost, queue) => topology.deleteQueue(vhost, queue),
  };
}

interface ExpiryParts {
  readonly broker: BrokerView;
  readonly clock: Clock;
  readonly topology: Topology;
  readonly lifetimes: QueueLifetimes;
  readonly supervise: (work: Promise<void>) => void;
}

/** Applies `x-expires` to all queues from now on. In a cluster, only the controller's leader does that. */
export function expireIdleQueues({ broker, clock, topology, lifetimes, supervise }: ExpiryParts): IdleQueues {
  const onQueueChanged = (queue: Queue): void => (queue.alive ? idle.add(queue) : idle.remove(queue));
  const idle = new IdleQueues({
    clock,
    lastUse: (queue) => (isKeptByShovel(broker.registry, queue.name) ? Infinity : lifetimes.lastUse(queue)),
    onIdle: (queue) => {
      const vhost = topology.vhosts.of(queue);
      if (vhost !== undefined) supervise(lifetimes.expire(vhost, queue).finally(() => onQueueChanged(queue)));
    },
  });
  topology.watch({ onQueueChanged });
  for (const { queues } of topology.vhosts.all) for (const queue of queues.values()) idle.add(queue);
  return idle;
}
