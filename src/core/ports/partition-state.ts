// State that changes with traffic is stored in the partitions, because the catalog is copied to every node. See docs/adr/0084.
import type { RecordChange, RegistryView } from './registry-view.ts';

export type { RecordChange };

/** The records of a partition that this node leads. Each leadership has its own object. */
export interface PartitionStore {
  readonly partition: number;
  /** Reads never fail, so check `isHeld` before a client acts on one. */
  readonly registry: RegistryView;
  /** False while the leadership is in doubt, and after it has ended. */
  readonly isHeld: boolean;
  /** As `Broker.change`. The journal refuses it once another node leads. */
  change(changes: readonly RecordChange[]): Promise<readonly number[]>;
}

export interface KeyedKind {
  readonly kind: string;
  /** A record's routing key is its whole key, or the part before the first `/`, in which `%` and `/` are percent-encoded. */
  readonly routedBy: 'key' | 'prefix';
  /** `derive` computes these records from the others, so an export leaves them out. */
  readonly isDerived?: boolean;
}

/** Records that are in the partitions of their routing keys. An import or a migration finds them in the catalog, from where they move. */
export interface KeyedState {
  /** The name is stored, so it must never change. */
  readonly name: string;
  readonly kinds: readonly KeyedKind[];
  /** The changes to make in the catalog before the records move. Called on the controller's leader, perhaps repeatedly. */
  derive(): readonly RecordChange[];
  /** Called on a partition's leader once the partition has all its records. The result is called when the leadership ends. */
  open(store: PartitionStore): () => void;
}

export interface PartitionRecords {
  /** The partitions that keys select. They never change. */
  keyedPartitions(): readonly number[];
  /** Undefined unless this node leads the partition. The controller's records are the catalog's. An export merges those of all. */
  storeOf(partition: number): PartitionStore | undefined;
  /** Moves the state out of the catalog, and opens it where it is led. Call it on every node. Returns a function that closes it. */
  keep(state: KeyedState): () => void;
  /** Resolves when this node's catalog has every change that any node has seen. That may need the controller. */
  caughtUp(): Promise<void>;
}
