import type { RoutingTarget } from '../../../core/ports/placement.js';
import type { Change } from '../../../core/registry/types.js';
import type { Binding, Queue, QueueDefinition } from '../model/types.js';
import type { Vhost } from './vhost.js';
import type { Identity, Occupant, Wants, Suffice, ListedClient } from '../model/clients.js';
import type { ReplyConsumer } from './direct-replies.js';
import type { BrokerView } from '../../../core/broker-api.js';
import type { Clock } from '../../../base/clock.js';
import type { MessageEvents } from '../../../core/ports/observer.js';
import type { Holder } from '../../../base/memory/holder.js';
import type { PublishGrant } from '../../../core/access/grants.js';
import type {
  ConsumeRequest,
  LeaseToken,
  MessageSelector,
  ResourceAlarm,
} from '../../../core/queue-types.js';
import type { OutgoingMessage } from '../../../core/message.js';
import type { Locks } from './name-locks.js';
import type { BrokerError } from '../../../core/errors.js';
import type { ShovelRecord, ShovelStatus } from '../model/shovels.js';

/** The start of the registry kinds that a restart of the whole broker empties. Only a finalized cluster writes them. */
export const TRANSIENT = 'amqp.transient.';

/** The entry that lists the nodes which may serve clients. While it exists, the registry has all transient definitions. */
export const MEMBERSHIP = { kind: `${TRANSIENT}nodes`, key: 'all' } as const;

/** `exclusiveTo` of a queue whose connection is on another node. */
export const ON_ANOTHER_NODE = -1;

export function transientKind(kind: string): string {
  return TRANSIENT + kind.slice('amqp.'.length);
}

export type LoginResult = Identity | undefined | Promise<Identity | undefined>;

/** The requesters of direct replies that are connected to other nodes. */
export interface RemoteRequesters {
  /** Ends the reply names of this node's requesters. */
  readonly suffix: string;
  /** A requester counts as present until its node has said otherwise. */
  find(vhost: Vhost, name: string): ReplyConsumer | undefined;
  /** Asks the requester's node, which makes `find` exact. Never rejects. */
  verify(vhost: Vhost, name: string): Promise<void> | undefined;
}

/** The connection whose publishes are being stored. */
export interface SendingClient {
  readonly broker: BrokerView;
  readonly clock: Clock;
  readonly events: MessageEvents;
  /** Charged for the publishes that wait while it is blocked. */
  readonly memory?: Holder;
  /** A stop is closing its connection. What it has sent passes a resource alarm, because it may have acknowledged the originals. */
  readonly isLeaving?: boolean;
  /** Gets the reason when the broker stops accepting publishes, and undefined when it accepts them again. */
  onBlocked?(reason: string | undefined): void;
  /** Called when the bytes of its pending publishes have gone down. */
  updateReading?(): void;
}

/** Stores one connection's publishes in several partitions, and keeps their order across a failover. */
export interface PartitionedSender extends Pick<PublishGrant, 'send'> {
  /** The memory of the publishes that wait, which pile up while a partition has no leader. */
  readonly pendingBytes: number;
  /** Whether a partition has no room. */
  readonly isBlocked: boolean;
  /** Call it when the client has left. What it has published still waits for a failover, but not for room. */
  stop(): void;
}

export interface DeletionConditions {
  readonly ifUnused: boolean;
  readonly ifEmpty: boolean;
  /** Throws if a condition does not hold. */
  readonly check: () => void;
  /** See `QueueDeletion`. */
  readonly onCounted: (count: number) => void;
}

export type QueueLease = LeaseToken & { readonly queue: Queue };

export interface UncommittedPublish {
  readonly messages: readonly OutgoingMessage[];
}

/** The rules for `tx.commit`, which a failover can interrupt. */
export interface Commits {
  /** Rejects with 406 for a transaction that could take effect only in part. */
  prepare(acks: readonly QueueLease[], publishes: readonly UncommittedPublish[]): Promise<void> | undefined;
  /** Whether a commit fails if a message that it acknowledges has been requeued. */
  readonly needsValidAcks: boolean;
  /** Whether a commit that failed with this error may have been stored, so that it must not be repeated. */
  isInDoubt(error: BrokerError): boolean;
  /** The error for the client of a failed commit. `outcome` says what became of the transaction. */
  errorFor(caught: unknown, outcome: string): unknown;
}

export type ShovelAction = 'settled' | 'restart';

/** What nodes tell each other unasked: the connections that count against limits, alarms, and the status of shovels. */
export interface NodeReports {
  /** Call it when a connection or a channel opens or closes. */
  sendSoon(): void;
  /** The connections that count against limits, as last reported. */
  occupants(): Iterable<Occupant>;
  /** Call it before checking a limit, because what a client has just opened or closed on another node may not be reported yet. */
  refresh(): Promise<unknown> | undefined;
  /** The alarms of all partitions, each kind once. */
  alarms(): readonly ResourceAlarm[];
  /** The last reported status of a shovel on another node. */
  shovelStatus(key: string): ShovelStatus | undefined;
  /** Has the other nodes wait for a shovel or restart it, and fetches the status of all their shovels. */
  afterShovel(action: ShovelAction, key: string): Promise<void> | undefined;
}

/**
 * What the AMQP connectors of several nodes share. `localSharing` implements it for one node, and `ClusterSharing` for a cluster with
 * several partitions (docs/adr/0086). A method that may return undefined in place of a promise does so when there is nothing to wait for.
 */
export interface Sharing {
  /** This node's id in the records of exclusive queues. */
  readonly node: string;
  /** Whether every node serves clients and may change the topology, as in a finalized cluster. */
  readonly isShared: boolean;
  /** Whether this node serves its own connections, and does not forward them. */
  readonly servesHere: boolean;
  /** Whether this node knows the transient definitions too. */
  readonly hasTopology: boolean;

  // The connector's life, in the order of the calls. Only the controller's leader gets those from `takeOver` to `lead`.

  restore(): Promise<void> | undefined;
  start(): Promise<void> | undefined;
  /** Deals with the transient definitions of an earlier run, before the configuration's resources are declared. */
  takeOver(): Promise<void>;
  prepareToLead(): Promise<unknown> | undefined;
  lead(): Promise<void> | undefined;
  stop(): void;

  // Definitions

  /** Locks that hold on all nodes. */
  readonly locks: Locks;
  /** Whether a definition of this durability is in the registry, and a queue's messages in the journal. */
  stores(durable: boolean): boolean;
  /** Whether the new queues of a virtual host are spread over the partitions. */
  spreads(vhost: string): boolean;
  /** The change that records a new queue. */
  queueChange(vhost: Vhost, queue: QueueDefinition): RegistryChange;
  /** Makes known a virtual host that a client has named. `changes` belong to a new one. */
  announce(vhost: Vhost, changes: () => readonly Change[]): Promise<unknown> | undefined;
  /** Tells the other nodes whether the firehose is on. */
  shareTracing(vhost: Vhost): Promise<unknown> | undefined;
  /** Runs `Topology.onBound` on the controller's leader, if that is another node. */
  bound(vhost: Vhost, binding: Binding): Promise<void> | undefined;
  /** Runs `Delays.review` on the controller's leader, if that is another node. */
  reviewDelays(vhost: Vhost, isDeleted: boolean): Promise<void> | undefined;
  /** Waits until the routes, which may run on another node, have subscribed to a new exchange. */
  untilRoutesSubscribe(vhost: Vhost, exchange: string): Promise<void> | undefined;
  /** Waits until this node has all confirmed definitions. One that was frozen or cut off must neither route nor check rights before. */
  catchUp(): Promise<void> | undefined;

  // The use and the deletion of queues

  /** Like `lastUseOf`, for the clients of all nodes. */
  lastUse(queue: Queue): number | Promise<number>;
  noteConsumer(vhost: Vhost, queue: Queue): void;
  /** A consumer's filter: compiled here, or as its source for the queue's leader. */
  select(source: string, compile: () => MessageSelector): Pick<ConsumeRequest, 'selector' | 'selectorSource'>;
  /** Fetches the counts with which `queue.declare` is answered. */
  beforeDeclare(vhost: Vhost, queue: Queue): Promise<void> | undefined;
  /** Waits until the queues' leaders know that consumers have ended. */
  afterCancel(queues: readonly Queue[]): Promise<void> | undefined;
  /** Waits until the deletion that has ended a consumer is complete, so that its client can declare the queue again on any node. */
  beforeCancelNotice(vhost: Vhost, queue: Queue): Promise<void> | undefined;
  /** A client's deletion. It rejects like `Topology.deleteQueue`. */
  deleteQueue(vhost: Vhost, queue: Queue, conditions: DeletionConditions): Promise<void>;
  /** Deletes queues that a client has left. */
  deleteUnused(vhost: Vhost, names: readonly string[], where: (queue: Queue) => boolean): Promise<void>;
  /** Deletes an idle queue, unless a client of any node uses it first. */
  expire(vhost: Vhost, queue: Queue): Promise<void>;
  /** The changes that remove what else is recorded about a queue. */
  forget(vhost: Vhost, queue: Queue): readonly Change[];
  /** Like `Topology.settles`, for any node's deletion that holds this lock or channel. It may resolve early, so ask again. */
  holdEnded(name: string): Promise<void> | undefined;

  // Requests that a failover can interrupt

  /** Returns `work` if the client's next request could overtake it, by going through another node. */
  mayBeOvertaken<T>(work: Promise<T> | undefined): Promise<T> | undefined;
  repeatAfterFailover(first: Promise<void>, again: () => Promise<void>): Promise<void>;
  /** Whether a settlement that found its queues unavailable can succeed after a failover. */
  mayFailOver(tokens: readonly LeaseToken[]): boolean;
  /** Undefined if publishes can go straight to the broker. */
  openSender(client: SendingClient, grant: PublishGrant): PartitionedSender | undefined;
  readonly commits: Commits;

  // The clients and shovels of other nodes

  readonly replies: RemoteRequesters;
  /** Runs the check of a login against the current users and limits. */
  login(check: () => LoginResult): LoginResult;
  readonly reports: NodeReports;
  /** Also adds their counters and consumers to this node's. A node that does not answer is left out, and soon if the others' clients `suffice`. */
  clients(query: URLSearchParams, wants: Wants, suffice?: Suffice): Promise<readonly ListedClient[]>;
  /** Fetches all counters and message counts, for a sample of the management API's history. */
  refreshStats(): Promise<unknown> | undefined;
  /** The shovel runs on the leader of this target. Undefined: not on this node. */
  placeOfShovel(record: ShovelRecord): RoutingTarget | undefined;
}

export type RegistryChange = Extract<Change, { kind: string }>;

/** The change of a durable definition as it is. That of a transient one goes to its own kind, or nowhere. */
export function recorded(sharing: Sharing, durable: boolean, change: RegistryChange): readonly Change[] {
  if (durable) return [change];
  return sharing.stores(durable) ? [{ ...change, kind: transientKind(change.kind) }] : [];
}
