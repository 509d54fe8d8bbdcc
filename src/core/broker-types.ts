import type { Clock } from '../base/clock.ts';
import type { IdSource } from '../base/ids.ts';
import type { Log } from '../base/log.ts';
import type { MemoryAccount } from '../base/memory/account.ts';
import type { ChannelName } from './channel-name.ts';
import type { CoreLimits } from './core-context.ts';
import type { Journal } from './ports/journal.ts';
import type { LivePeers } from './ports/live-peers.ts';
import type { MessageEvents } from './ports/observer.ts';
import type { PeerPartitions } from './ports/peer-partitions.ts';
import type { Leadership } from './ports/leadership.ts';
import type { CountedEvent } from './queue/state/counted-events.ts';
import type { ResourceAlarm } from './queue-types.ts';
import type { Definitions } from './recovery/definitions.ts';
import type { Snapshot } from './recovery/snapshot.ts';
import type { RegistryEntry } from './registry/types.ts';
import type { Faults } from './faults/faults.ts';
import type { OwnBroker } from './own-broker.ts';
import type { SubscriberLag } from './log-types.ts';
import type { StorageQuotas } from './storage-quotas/storage-quotas.ts';
import type { NodeLeases } from './reclaim-types.ts';
import type { QueueGroups } from './group-types.ts';
import type { QueueSample, SubscriberSample } from './progress-types.ts';
import type { CallOutcomes } from './records/call-outcomes.ts';

export interface BrokerOptions {
  /** Opened but not started. The broker replays, starts and closes it. */
  readonly journal: Journal;
  readonly clock: Clock;
  readonly log: Log;
  readonly limits?: Partial<CoreLimits>;
  /** Receives the message events. Replay reports none. Default: nobody observes them. */
  readonly events?: MessageEvents | undefined;
  /** The node's account. Default: one of its own. */
  readonly memory?: MemoryAccount | undefined;
  /** Absent unless a storage quota is configured. */
  readonly storageQuotas?: StorageQuotas | undefined;
  /** Default: `SystemIds`. */
  readonly ids?: IdSource;
  /** The other nodes that exchange live events and requests. Default: none. */
  readonly peers?: LivePeers;
  /** Nothing is answered from memory without leadership. Default: always held. */
  readonly leadership?: Leadership;
  /** Default: none, so this partition holds all channels. */
  readonly peerPartitions?: PeerPartitions;
  /** Throws unless every node of the cluster has these store features. Default: there are no other nodes. */
  readonly requireOnAllNodes?: (features: readonly string[]) => void;
  /** Whether `close` writes a last checkpoint. Default: true. False when a caught-up follower is waiting. */
  readonly lastCheckpoint?: () => boolean;
  /** The caller calls `NodeLeases.requeueRest`. By default that happens when the broker opens. */
  readonly inheritsLeases?: boolean;
  /**
   * Resolves when the calls on this partition's leases that have reached any node so far are answered. A lease, or a lock, that is due
   * ends only then. It never rejects, and never resolves once the leadership has ended. Default: no call waits anywhere.
   */
  readonly arrivedCallsAnswered?: (() => Promise<void>) | undefined;
  /** The broker starts when this resolves. Until then it expires and moves nothing, so the state can be read over many turns. */
  readonly afterReplay?: ((state: ReplayedState) => Promise<void>) | undefined;
  /** Called before the replay, with a reader of the definitions that the journal has read so far. A follower has no other view of them. */
  readonly beforeReplay?: ((definitions: () => Definitions) => void) | undefined;
  /** What a broker on an empty journal in memory begins with. See `loadDefinitions`. */
  readonly definitions?: Definitions;
}

/** The channels, aliases and records of a broker that has replayed its journal. */
export type ReplayedState = Pick<
  OpenBroker,
  'channelNames' | 'queueStats' | 'logStats' | 'idOf' | 'aliases' | 'records' | 'registry'
>;

/** Stats of the whole broker, read at scrape time. */
export interface BrokerStats {
  readonly queues: number;
  readonly subChannels: number;
  readonly logs: number;
  readonly messages: number;
  /** Outbox messages that wait for peer partitions. */
  readonly outboxMessages: number;
  readonly memoryBytes: number;
  /** Bytes that messages and events refer to. Shared bytes count once per reference. */
  readonly liveBytes: number;
  readonly checkpoints: number;
  readonly cleanedBytes: number;
  /** Messages and events set aside since the start because their stored bytes are damaged. Default: 0. */
  readonly damagedMessages?: number;
  /** For each partition, the dead letters of its logs' windows since the start, by log. */
  readonly logDeadLetters?: readonly ReadonlyMap<string, number>[];
  /** The message counts of the queues and logs that were deleted since the start. */
  readonly deletedQueueEvents?: Readonly<Record<CountedEvent, number>>;
  /** The resource alarm that makes sends fail, or undefined if there is none. */
  readonly resourceAlarm: string | undefined;
  /** The kinds of the active resource alarms. Default: none. */
  readonly alarms?: readonly ResourceAlarm[];
  /** Why consumers cannot be served now; undefined when they can, as during a disk or memory alarm. */
  readonly outage?: string | undefined;
}

/** A broker with its life cycle methods. Connectors see only `OwnBroker`. */
export interface OpenBroker extends OwnBroker {
  readonly nodeLeases: NodeLeases;
  readonly calls: Pick<CallOutcomes, 'of' | 'takeTurn' | 'failed'>;
  stats(): BrokerStats;
  /** The same value as in the stats, but cheap enough to read on every send. */
  readonly memoryBytes: number;
  /** The number of waiting outbox messages, also cheap to read. */
  readonly outboxMessages: number;
  /** Stores outbox messages from a partition, ignoring duplicates. Resolves when they are durable. */
  acceptOutboxMessages(outboxMessages: Uint8Array): Promise<void>;
  /** Resolves when the current outbox messages are delivered, or on a timeout. Undefined if none wait. */
  outboxesDelivered(): Promise<void> | undefined;
  /** Whether an outbox has a message for the queue or log with this real name. */
  hasOutboxMessageFor(channel: ChannelName): Promise<boolean>;
  /** Every entry of the registry, of all kinds. */
  records(): Iterable<RegistryEntry>;
  /** The id of a channel, by its real name. A channel that is created again gets a new id. */
  idOf(kind: 'queue' | 'log', name: ChannelName): number | undefined;
  /** The progress of a queue's consumers, by its real name. Undefined without the queue or the leadership. */
  sampleQueue(name: ChannelName): QueueSample | undefined;
  /** The progress of the clients that subscribe to a log, by its real name. Empty without the leadership. */
  sampleSubscribers(log: ChannelName): readonly SubscriberSample[];
  /** For tests: throws if a queue breaks a rule of `queue/invariants.ts`. */
  checkInvariants(): void;
  /** A queue's message groups, by its real name. Undefined without the queue or the leadership. */
  groupsOf(name: ChannelName): QueueGroups | undefined;
  /** One for each client that subscribes to the log. */
  subscriberLags(log: ChannelName): readonly SubscriberLag[];
  /** Removes the messages of all queues and logs, all deduplication ids and all cached answers. Resolves when that is durable. */
  empty(): Promise<void>;
  /** Resolves when everything that was written so far is durable. */
  flush(): Promise<void>;
  /** Gives the receives that wait now an empty answer. */
  endWaits(): void;
  /** Ends waits and refuses changes of definitions. Messages are still stored and settled. */
  beginStop(): void;
  /** Like `beginStop`, and refuses new messages too. Operations in progress continue. */
  drain(): void;
  /** Loads the test API's fault injection. Call it at most once. */
  loadFaults(): Promise<Faults>;
  /** Begins a snapshot for a backup. The caller must close it. */
  snapshot(): Snapshot;
  /** Writes a checkpoint now. */
  checkpoint(): Promise<void>;
  /**
   * Stops automatic checkpoints and resolves when the running one is written. Call it before a hand-over,
   * while still serving. Otherwise `close`, and so the next leader, would wait for that checkpoint.
   */
  rest(): Promise<void>;
  /** Drains, commits, writes a last checkpoint and closes the journal. Idempotent. */
  close(): Promise<void>;
}
