import type { ChannelName } from '../channel-name.ts';
import type { DeletionHolds } from './deletion-holds.ts';
import type { PartitionRecords, PartitionStore } from './partition-state.ts';
import { CONTROLLER } from './peer-partitions.ts';
import type { LeaseHolder } from '../reclaim-types.ts';
import { IMMEDIATE_CALLS, type LeaseCalls } from './lease-calls.ts';

/** The routing target of the controller partition. Nodes send this value to each other, so it cannot change. */
export const ON_CONTROLLER = 'home';

/**
 * Selects a partition: the one that stores a channel, or `ON_CONTROLLER`, the controller partition. A channel is named as clients name it, so
 * it may be an alias or a message group. A channel that does not exist selects the controller.
 */
export type ChannelTarget =
  | typeof ON_CONTROLLER
  | { readonly queue: ChannelName }
  | { readonly log: ChannelName };

/** A key always selects the same partition, which is never the controller if there are others. */
export type RoutingTarget = ChannelTarget | { readonly key: string } | { readonly partition: number };

/**
 * A registry kind without entries. A batch that removes a key of it is applied only if the node with that id leads the controller. Otherwise it
 * fails without effect, with the code `fenced`. The removal has no entry in the batch's results.
 */
export const CONTROLLER_FENCE = 'polymq.controller-fence';

/** A registry entry of a cluster that was created to grow. There, connectors also spread the channels that they otherwise keep in the controller. */
export const SPREADS_BY_DEFAULT = { kind: 'cluster.placement', key: 'spreads' } as const;

export function spreadsByDefault(registry: { get(kind: string, key: string): unknown }): boolean {
  return registry.get(SPREADS_BY_DEFAULT.kind, SPREADS_BY_DEFAULT.key) !== undefined;
}

/** A two-way stream of chunks between two nodes, with credit-based flow control in each direction. */
export interface NodeStream {
  /** The id of the serving node, on a stream that `Placement.open` has returned. */
  readonly leader?: string;
  /** Resolves when the peer has credit for the chunk. Boundaries are kept, and a chunk is at most 16 MiB. */
  write(chunk: Uint8Array): Promise<void>;
  /** Resolves to undefined when the peer has ended the stream. Rejects if the stream broke. */
  read(): Promise<Uint8Array | undefined>;
  end(): void;
  /** Ends both directions at once, so the peer's `read` and `write` reject. Chunks in transit may be lost. */
  abort(): void;
}

/** Serves requests from the same connector on other nodes, while this node serves their routing target. `caller` is for `noteForwarded`. */
export interface TargetHandlers {
  /**
   * Set it if the answers carry deliveries. The calling node cannot reclaim such deliveries, so an answer about a queue
   * waits until the queue's deliveries are stored.
   */
  readonly deliversMessages?: true;
  /** `signal` fires when the caller cancels or is gone. A BrokerError reaches it with its kind and text. */
  call?(body: Uint8Array, signal: AbortSignal, caller: LeaseHolder): Promise<Uint8Array>;
  /** Resolves when the handler has finished with the stream. */
  stream?(stream: NodeStream, caller: LeaseHolder): Promise<void>;
}

/**
 * Locates partition leaders for a connector that runs on every node. The broker reaches every channel from
 * any node, so this is only for a connector's in-memory state about a channel, and for leader-only reads.
 */
export interface Placement {
  /** This node's id. Undefined without partitions. */
  readonly node: string | undefined;
  /** Whether channels are in several partitions, which other nodes may lead. */
  readonly isPartitioned: boolean;
  readonly state: PartitionRecords;
  readonly leaseCalls: LeaseCalls;
  /** Absent on a single node, where no message is on its way for long. */
  readonly holds?: Pick<DeletionHolds, 'hasMessagesOnTheirWay'>;
  /** Where the broker's own work on a source stores its progress (ADR-0085). Undefined: in the registry. */
  progressStore(source: RoutingTarget): PartitionStore | undefined;
  partitionOf(target: RoutingTarget): number;
  /** Whether this node serves the target now. While it does, all of `Broker` works as on a single node. */
  isHere(target: RoutingTarget): boolean;
  /**
   * Whether this node leads the target's partition, even if it briefly cannot serve it. In-memory state for a
   * target is dropped when this becomes false.
   */
  owns(target: RoutingTarget): boolean;
  /** Calls `seen` whenever `isHere` or `owns` may have changed. Returns a function that stops watching. */
  watch(seen: () => void): () => void;
  /**
   * Call this before answering from this node's registry, aliases or names. Returns undefined if they include
   * every confirmed change, as is usual. Otherwise resolves when they do, or rejects with `unavailable`.
   */
  current(): Promise<void> | undefined;
  /**
   * Call this before telling a client that what it asks for is so already. Returns undefined if every node has the registry entries
   * with this key, or all entries without a key, as this node has them. Otherwise resolves when they do, or rejects with `unavailable`.
   */
  confirmed(key?: string): Promise<void> | undefined;
  /** Registers the handlers of a service. Returns a function that removes them. */
  serve(service: string, handlers: TargetHandlers): () => void;
  /**
   * Calls the node that serves the target, or returns `here` if that is this node. Rejects with `unavailable`
   * when no leader comes in time, or if the connection breaks, in which case the call may have run.
   * A function encodes the body only if it is sent.
   */
  call(
    service: string,
    target: RoutingTarget,
    body: Uint8Array | (() => Uint8Array),
    signal?: AbortSignal,
  ): Promise<Uint8Array | 'here'>;
  /** Like `call`, for a stream. It stays open when the target moves, so the serving node must end it. */
  open(service: string, target: RoutingTarget): Promise<NodeStream | 'here'>;
}

const doNothing = (): void => undefined;

/** The placement of a single node, and of the leader of a cluster with one partition. Everything is here, and stays here. */
export const LOCAL_PLACEMENT: Placement = {
  node: undefined,
  isPartitioned: false,
  state: {
    keyedPartitions: () => [],
    storeOf: () => undefined,
    keep: () => doNothing,
    caughtUp: async () => undefined,
  },
  leaseCalls: IMMEDIATE_CALLS,
  progressStore: () => undefined,
  partitionOf: () => CONTROLLER,
  isHere: () => true,
  owns: () => true,
  watch: () => doNothing,
  current: () => undefined,
  confirmed: () => undefined,
  serve: () => doNothing,
  call: async () => 'here',
  open: async () => 'here',
};
