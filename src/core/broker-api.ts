import type { BatchLogs } from './batch-types.ts';
import type { BrowsePage, BrowseRequest, TakeOutcome, TakeRequest } from './browse-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { Commit, CommitResult, ParkedRequest } from './commit-types.ts';
import type { GroupLocks } from './lock-types.ts';
import type { LiveTraffic } from './live/types.ts';
import type { OutgoingMessage } from './message.ts';
import type { QueueStats, RefreshOptions } from './queue-stats-types.ts';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  LeaseToken,
  PeekedMessage,
  PeekOptions,
  PurgeResult,
  PurgeScope,
  ReceiveRequest,
  SendOutcome,
  SettleRequest,
  SettleResult,
  ResourceAlarm,
} from './queue-types.ts';
import type { AdmitRequest, AdmittedFanOut, SendOptions } from './send-types.ts';
import type {
  AppendOptions,
  AppendResult,
  LogEvent,
  LogReadRequest,
  LogStats,
  LogSubscription,
  PackedEvents,
  SubscribeRequest,
} from './log-types.ts';
import type { Change, RegistryView } from './registry/types.ts';
import type { Inspection, InspectRequest } from './waiting-types.ts';

/** A second name for a channel. */
export interface Alias {
  readonly alias: ChannelName;
  readonly channel: ChannelName;
}

/**
 * What a client may ask of the broker. Any channel name may be an alias; results carry the real name.
 * Methods reject with BrokerError: `not-found` for a missing channel, `invalid-argument`, `unavailable`
 * during a resource alarm (sends only) and `draining` at shutdown.
 *
 * In a cluster with several partitions, only the channel's leader (see `Placement`) answers `remembers`,
 * `holds` and `sequenceAt`; other nodes fail with `unavailable`. On those nodes,
 * `consume` and `subscribe` report every error except `not-found` later, through `onCancel` and `next`.
 */
export interface Broker {
  // Queues ---------------------------------------------------------------------------------------------------
  /** Stores a batch as one atomic entry, and resolves when it is durable. Outcomes are in batch order. */
  send(messages: readonly OutgoingMessage[], options: SendOptions): Promise<readonly SendOutcome[]>;
  /** Makes the checks of a send that takes several entries, once for all of them, and stores nothing. See the kit's `storeFanOut`. */
  admit(request: AdmitRequest): Promise<AdmittedFanOut>;
  /** The current resource alarms. Empty while sends are accepted. */
  resourceAlarms(): readonly ResourceAlarm[];
  /**
   * Why sends are refused, if they are. The alarm's kind does not tell the reason, because a store that is slow or has no
   * leader also raises `disk`.
   */
  resourceAlarm(): string | undefined;
  /**
   * The reason to keep these messages out of a `SharedBatch`: one is for a durable queue that holds too much of the memory.
   * In a cluster, it knows only the controller's queues.
   */
  memoryRefusal(messages: readonly OutgoingMessage[]): string | undefined;
  receive(request: ReceiveRequest): Promise<readonly Delivery[]>;
  /** Throws `not-found`, `forbidden` (exclusive). */
  consume(request: ConsumeRequest): Consumer;
  settle(request: SettleRequest): Promise<SettleResult>;
  /**
   * Resolves when durable. If a lease or lock has ended (`lease-lost`), a message to cancel is not delayed (`not-found`) or a send is
   * refused (its error), it rejects and changes nothing. After `unavailable` or `draining`, all of it may have happened, or none. It needs
   * the store feature `COMMITS`.
   */
  commit(commit: Commit): Promise<CommitResult>;
  /** Delivers parked messages, in the order of the request. Rejects with `not-found`, and takes none, if one is not parked now. */
  receiveParked(request: ParkedRequest): Promise<readonly Delivery[]>;
  readonly groupLocks: GroupLocks;
  /** Whether the id is in the queue's dedup window, so that a send with it would be a duplicate. */
  remembers(channel: ChannelName, dedupId: string): boolean;
  /** Whether the token's lease is still valid. */
  holds(token: LeaseToken): boolean;
  /** The first messages in one state, without leasing them. */
  peek(channel: ChannelName, max: number, options?: PeekOptions): Promise<readonly PeekedMessage[]>;
  /** A page of messages from anywhere in a queue, without changing them. */
  browse(request: BrowseRequest): Promise<BrowsePage>;
  /** Why messages are still in a queue, and who takes from it. It changes nothing. */
  inspect(request: InspectRequest): Promise<Inspection>;
  /**
   * Moves or deletes chosen messages, each atomically, and resolves when that is durable. A moved message has no
   * deliveries and is no longer a dead letter. Outcomes are in the order of the request.
   */
  take(request: TakeRequest): Promise<readonly TakeOutcome[]>;
  /** Removes all messages in the scope as one operation, however many there are. */
  purge(channel: ChannelName, scope: PurgeScope): Promise<PurgeResult>;
  /**
   * Resolves when the dead letters of earlier settlements, sends and expiries have reached the queue, or when
   * that fails or times out. Returns undefined if none are pending, which is the usual case.
   */
  pendingDeadLetters(channel: ChannelName): Promise<void> | undefined;
  /**
   * Resolves when `queueStats` and `logStats` show the effects of all confirmed calls on these names, including the dead letters and
   * moves that are being written. Undefined if they do already. Call it before reporting counts. For another node's channel, the stats
   * have exact settings and the last refreshed counts, if any.
   */
  refresh(channels: readonly ChannelName[], options?: RefreshOptions): Promise<void> | undefined;
  queueStats(channel: ChannelName, withActivity?: boolean): QueueStats | undefined;
  /** The sorted names of the queues that begin with `prefix`, without message groups. */
  queues(prefix: string): readonly ChannelName[];

  // Logs -----------------------------------------------------------------------------------------------------
  /** Atomically appends events to their logs and fan-out targets, and resolves when they are durable. */
  append(events: readonly OutgoingMessage[], options?: AppendOptions): Promise<readonly AppendResult[]>;
  /** Like `append` of the unpacked events, but it need not make an object for each. */
  appendPacked(events: PackedEvents): Promise<unknown>;
  subscribe(request: SubscribeRequest): LogSubscription;
  readLog(request: LogReadRequest): Promise<readonly LogEvent[]>;
  /** Sequence of the first event stored at or after `time`; last + 1 when there is none. A promise if the store must be read. */
  sequenceAt(channel: ChannelName, time: number): number | Promise<number>;
  logStats(channel: ChannelName): LogStats | undefined;
  logs(prefix: string): readonly ChannelName[];
  readonly batches: BatchLogs;

  // Live events and requests ---------------------------------------------------------------------------------
  readonly live: LiveTraffic;

  // Registry and names ---------------------------------------------------------------------------------------
  readonly registry: RegistryView;
  /** Applies all changes atomically. Resolves when durable, with each put's version, the count of a deletion that `isCounted`, and 0 for others. */
  change(changes: readonly Change[]): Promise<readonly number[]>;
  /** The names of all queues or logs, unsorted. Channels may be created and deleted during the iteration. */
  channelNames(kind: 'queue' | 'log'): Iterable<ChannelName>;
  /** The channel behind a name: itself when it is no alias. */
  resolve(name: ChannelName): ChannelName;
  /** Like `resolve`, but the name of a message group resolves to its queue. */
  baseOf(name: ChannelName): ChannelName;
  /** All aliases, or only those that are called `name` or point to it. */
  aliases(name?: ChannelName): readonly Alias[];
  /** Increases whenever an alias is set or deleted. */
  aliasVersion(): number;
}

/** Names, counts and the registry. It reaches no message and changes nothing. */
export type BrokerView = Pick<
  Broker,
  | 'registry'
  | 'resolve'
  | 'baseOf'
  | 'aliases'
  | 'channelNames'
  | 'queues'
  | 'logs'
  | 'queueStats'
  | 'logStats'
  | 'refresh'
  | 'holds'
  | 'pendingDeadLetters'
  | 'resourceAlarms'
  | 'resourceAlarm'
  | 'memoryRefusal'
>;
