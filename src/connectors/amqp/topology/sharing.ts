import type { Change } from '../../../core/registry/types.ts';
import { NO_LOCKS, type Locks } from './name-locks.ts';

/** The start of the registry kinds that a restart of the whole broker empties. Only a cluster with several partitions writes them. */
export const TRANSIENT = 'amqp.transient.';

/** The entry that lists the nodes which may serve clients. */
export const MEMBERSHIP = { kind: `${TRANSIENT}nodes`, key: 'all' } as const;

/** `exclusiveTo` of a queue whose connection is on another node. */
export const ON_ANOTHER_NODE = -1;

export function transientKind(kind: string): string {
  return TRANSIENT + kind.slice('amqp.'.length);
}

/** What the topology needs of the other nodes that change it too. See ../cluster/README.md. */
export interface Sharing {
  /** Whether there can be such nodes. The transient definitions are then in the registry too, and their queues in the journal. */
  readonly isShared: boolean;
  /** This node's id in the records of exclusive queues. */
  readonly node: string;
  /** Locks that hold on all nodes. */
  readonly locks: Locks;
  /** Whether the new queues of a virtual host are spread over the partitions. */
  spreads(vhost: string): boolean;
  /** Like `Topology.settles`, for any node's deletion that holds this lock or channel. It may resolve early, so ask again. */
  holdEnded(name: string): Promise<void> | undefined;
  /** See `Placement.confirmed`. */
  confirmed(key: string): Promise<void> | undefined;
  /** Runs an idempotent request, and begins it again if it loses its locks or its answer with a leader. */
  repeat(attempt: (isRepeated: boolean) => Promise<void>): Promise<void>;
}

/** For a single node, and for the leader of a cluster with one partition. */
export const UNSHARED: Sharing = {
  isShared: false,
  node: '',
  locks: NO_LOCKS,
  spreads: () => false,
  holdEnded: () => undefined,
  confirmed: () => undefined,
  repeat: (attempt) => attempt(false),
};

type RegistryChange = Extract<Change, { kind: string }>;

/** The change of a durable definition as it is. That of a transient one goes to its own kind, or nowhere. */
export function recorded(sharing: Sharing, durable: boolean, change: RegistryChange): readonly Change[] {
  if (durable) return [change];
  return sharing.isShared ? [{ ...change, kind: transientKind(change.kind) }] : [];
}
