import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { MemoryAccount } from '../base/memory/account.ts';
import type { Scheduler, Timeouts } from '../base/scheduler.ts';
import { DEFAULT_LOG_SETTINGS, type LogSettings } from './log-types.ts';
import type { Translator } from './message.ts';
import type { Pipeline } from './records/pipeline.ts';
import type { Journal } from './ports/journal.ts';
import type { MessageEvents } from './ports/observer.ts';
import type { PeerPartitions } from './ports/peer-partitions.ts';
import type { Leadership } from './ports/leadership.ts';
import type { QueueStore } from './queue/state/queue-store.ts';
import type { DeadLetterRouter } from './dead-letter-types.ts';
import type { FaultHooks } from './queue/fault-hooks.ts';
import type { OnViolation } from './ports/invariants.ts';
import type { ChannelName } from './channel-name.ts';
import type { StorageQuotas } from './storage-quotas/storage-quotas.ts';
import type { CallOutcomes } from './records/call-outcomes.ts';

/** What the parts of a partition share. */
export interface CoreContext {
  readonly clock: Clock;
  readonly log: Log;
  readonly events: MessageEvents;
  /** Shared with the node's other partitions and its connections. */
  readonly memory: MemoryAccount;
  /** Absent unless a storage quota is configured. */
  readonly storageQuotas?: StorageQuotas | undefined;
  readonly journal: Journal & { readonly violated: OnViolation };
  readonly leadership: Leadership;
  /** Undefined when this partition holds all channels. */
  readonly peerPartitions?: PeerPartitions | undefined;
  /** See `BrokerOptions`. */
  readonly arrivedCallsAnswered?: (() => Promise<void>) | undefined;
  readonly pipeline: Pipeline;
  readonly calls: CallOutcomes;
  readonly queues: QueueStore;
  readonly scheduler: Scheduler;
  readonly timeouts: Timeouts;
  readonly translators: Map<string, Translator>;
  readonly routers: Map<string, DeadLetterRouter>;
  readonly limits: CoreLimits;
  /** The store formats that are being introduced. Checkpoints have them before the registry does (see `raiseFormat`). */
  readonly pendingFormats: Set<{ readonly format: number }>;
  /** Hears of each queue and log that is created by its first use. */
  onChannelOpened?: (name: ChannelName) => void;
  /** Set when the test API gets its first fault. */
  faults?: FaultHooks;
}

/** How often paused work checks whether this node holds leadership again. */
export const NOT_HELD_RETRY_MS = 100;

/** All limits of the core. */
export interface CoreLimits {
  /** Body, tags, metadata and origin of one message together. */
  readonly messageBytesMax: number;
  /** Messages per send or append. */
  readonly batchMax: number;
  /** Bytes per send or append. An entry is atomic and must fit in memory. */
  readonly batchBytesMax: number;
  readonly queuesMax: number;
  /** Message groups of all queues together. */
  readonly messageGroupsMax: number;
  /** Locked message groups of all queues together. */
  readonly groupLocksMax: number;
  /** Message groups with a state, of all queues together. */
  readonly groupStatesMax: number;
  /**
   * Waiting receives of all queues together. The same number of further calls may wait for a free group, or in a locked
   * group.
   */
  readonly waitersMax: number;
  /** Consumers of all queues together. */
  readonly consumersMax: number;
  /** Memory for unjournaled bodies, the table, channels, dedup windows and registry. Sends fail above it. */
  readonly memoryBytesMax: number;
  /**
   * Memory for writes that wait for the journal. Above it, messages and changes are refused. Above twice as
   * much, dispatch stops too, because it is also journaled.
   */
  readonly backlogBytesMax: number;
  /** Deliveries handed to one consumer in one call. */
  readonly deliveriesPerTurnMax: number;
  /** Outbox messages waiting for one peer partition. At the limit, sends and appends to it are refused. */
  readonly outboxMessagesMax: number;
  /** Retention of logs that were created without settings. */
  readonly logRetention: LogSettings;
  /** With `DeadLetterSettings.inOrder` and a channel as the target: a dead letter from outside an ordered group keeps its enqueue time. */
  readonly redriveKeepsAge: boolean;
  /** In the same queues: a message is dead-lettered at its next dispatch, and not when its last delivery ends. */
  readonly redriveWaitsForDispatch: boolean;
  /** Events of all logs whose index entries stay in memory. Above it, the longest tails are written to the journal as pages. */
  readonly indexTailEventsMax: number;
  /** Events in a full index page. */
  readonly indexPageEvents: number;
  /** Memory for the index pages that readers have loaded. */
  readonly indexCacheBytesMax: number;
  /** Events and messages that a rewind scans or requeues in one tick. */
  readonly rewindSliceMax: number;
  /** Journal bytes after which a checkpoint is written (or one and a half times the size of the last one, if larger). */
  readonly checkpointEveryBytes: number;
  /** Commits between checkpoints (at least one per 2 KiB of the last), where replay costs time per commit. */
  readonly checkpointEveryCommits: number;
  /** An extent is compacted when its live bytes fall below this share of its size. */
  readonly cleanBelowShare: number;
  /** Bytes that compaction may copy after each checkpoint. */
  readonly cleanBytesPerRound: number;
}

export const DEFAULT_CORE_LIMITS: CoreLimits = {
  messageBytesMax: 128 * 1024 * 1024,
  batchMax: 10_000,
  batchBytesMax: 256 * 1024 * 1024,
  queuesMax: 1_000_000,
  messageGroupsMax: 5_000_000,
  groupLocksMax: 100_000,
  groupStatesMax: 1_000_000,
  waitersMax: 100_000,
  consumersMax: 100_000,
  memoryBytesMax: 4 * 1024 * 1024 * 1024,
  backlogBytesMax: 256 * 1024 * 1024,
  deliveriesPerTurnMax: 1_000,
  outboxMessagesMax: 100_000,
  logRetention: DEFAULT_LOG_SETTINGS,
  redriveKeepsAge: false,
  redriveWaitsForDispatch: false,
  indexTailEventsMax: 250_000,
  indexPageEvents: 8192,
  indexCacheBytesMax: 16 * 1024 * 1024,
  rewindSliceMax: 10_000,
  checkpointEveryBytes: 128 * 1024 * 1024,
  checkpointEveryCommits: Infinity,
  cleanBelowShare: 0.4,
  cleanBytesPerRound: 64 * 1024 * 1024,
};
