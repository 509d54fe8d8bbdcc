import type { Change } from '../../../core/registry/types.js';
import type { Names } from './name-locks.js';
import type { Binding, Queue } from './types.js';
import type { Vhost } from './vhost.js';

/** The start of the registry kinds that a restart of the whole broker empties. Only a finalized cluster writes them. */
export const TRANSIENT = 'amqp.transient.';

/** `exclusiveTo` of a queue whose connection is on another node. */
export const ON_ANOTHER_NODE = -1;

export function transientKind(kind: string): string {
  return TRANSIENT + kind.slice('amqp.'.length);
}

export interface Locks {
  run<T>(names: Names, change: () => Promise<T>): Promise<T>;
}

/** What the topology needs in a cluster with several partitions. See docs/adr/0086. */
export interface Sharing {
  readonly node: string;
  /** Whether transient definitions are in the registry, so that every node may change the topology. */
  readonly isShared: boolean;
  /** They hold in the whole cluster. */
  readonly locks: Locks;
  spreads(vhost: string): boolean;
  /** Tells the other nodes of a virtual host that a client has named, with the changes that belong to a new one. */
  announce(vhost: Vhost, changes: () => readonly Change[]): Promise<void>;
  /** The changes that remove what else the cluster has recorded about a queue. */
  forget(vhost: Vhost, queue: Queue): readonly Change[];
  /** Like `lastUseOf`, for the clients of all nodes. */
  lastUse(vhost: Vhost, queue: Queue): Promise<number>;
  /** Deletes an idle queue, unless a client of any node uses it first. */
  expire(vhost: Vhost, queue: Queue): Promise<void>;
  /** Like `Topology.settles`, for any node's deletion that has a condition. It may resolve early, so ask again. */
  holdEnded(lock: string): Promise<void> | undefined;
  /** Runs `Topology.onBound` on the controller's leader. */
  bound(vhost: Vhost, binding: Binding): Promise<void>;
}

/** The change of a durable definition as it is. That of a transient one goes to its own kind, or nowhere. */
export function recorded(
  sharing: Sharing | undefined,
  durable: boolean,
  change: Extract<Change, { kind: string }>,
): readonly Change[] {
  if (durable) return [change];
  return sharing?.isShared === true ? [{ ...change, kind: transientKind(change.kind) }] : [];
}
