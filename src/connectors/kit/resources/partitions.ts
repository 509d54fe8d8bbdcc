// The contract of protocols whose topics are divided into batch logs, and whose readers store how far they have read.
import type { BatchLogs } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LogEvent, LogStats } from '../../../core/log-types.ts';
import type { Tags } from '../../../core/message.ts';
import type { Actor, Resource, ResourceCollection, ResourceLink } from './resources.ts';

/** How the records of a kind with `Resource.partitions` are shown. */
export interface RecordFormat {
  /** The name of its connector. */
  readonly protocol: string;
  show(event: LogEvent, partition: number): ShownRecord;
  /** The offset of the first record whose timestamp is at least `time`. Undefined if there is none. */
  offsetAt(batches: BatchLogs, log: ChannelName, time: number): Promise<number | undefined>;
}

/** A record as the clients of its protocol see it. */
export interface ShownRecord {
  readonly messageId: string;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  /** Null for a tombstone. */
  readonly value: Uint8Array | null;
  /** In order. Names may repeat. */
  readonly headers: readonly { readonly name: string; readonly value: Uint8Array | null }[];
  /** With these attributes and properties, `publish` sends a copy of it. */
  readonly attributes: Tags;
  readonly properties: Readonly<Record<string, string>>;
}

export interface TopicPartition extends Pick<ResourceLink, 'kind' | 'id'> {
  readonly partition: number;
}

/** A reader's stored position in one partition. */
export interface ReaderOffset extends TopicPartition {
  readonly log: ChannelName;
  /** The next record to read. */
  readonly offset: number;
  /** In message time. */
  readonly committedAt: number;
  /** The later offsets that it has finished out of order. */
  readonly finished?: number | undefined;
}

/** What the store knows of a reader. Its `source` links name the topics that it reads. */
export interface ReaderProgress {
  readonly offsets: readonly ReaderOffset[];
  readonly memberCount: number;
  /** When an operator paused it, in message time. */
  readonly pausedAt?: number | undefined;
}

export interface ReaderMember {
  readonly id: string;
  readonly clientId: string;
  readonly host: string;
  /** The name that it keeps across restarts, if it has one. */
  readonly instanceId?: string | undefined;
  readonly assignment: readonly TopicPartition[];
}

/** Consecutive records that one member holds. */
export interface ReaderLock extends TopicPartition {
  readonly member: string;
  readonly first: number;
  readonly last: number;
  readonly deliveries: number;
  readonly lockedUntil: number;
}

export interface ReaderState {
  /** In the protocol's words. */
  readonly state: string;
  readonly members: readonly ReaderMember[];
  /** Present if its members share partitions. */
  readonly locks?: readonly ReaderLock[];
}

/** Selects readers. Without any field, it selects all. */
export interface ReaderQuery {
  readonly id?: string;
  /** The id of a topic that they read. */
  readonly source?: string;
  /** They are only counted beside a list of something else. So they need no offsets, and those that cannot be reached are left out. */
  readonly isForCount?: boolean;
}

/** What a running connector can do with its readers, on any node. The methods reject with BrokerError. */
export interface ReaderOperations {
  /** Gets readers whose state is outside this node's registry. Undefined if the collection has them all. Checks no permissions. */
  fetch(query: ReaderQuery): Promise<Pick<ResourceCollection, 'list' | 'get'> | undefined>;
  /** Checks no permissions. */
  inspect(reader: Resource): Promise<ReaderState>;
  /** Pauses the reader, or without a time resumes it. A dry run makes the same checks and changes nothing. */
  setPausedAt(
    actor: Actor,
    reader: Resource,
    change: { readonly pausedAt: number | undefined; readonly dryRun: boolean },
  ): Promise<void>;
  /** Rejects with `precondition` while a member may hold a partition. A dry run makes the same checks and changes nothing. */
  setOffsets(
    actor: Actor,
    reader: Resource,
    change: {
      readonly offsets: readonly (TopicPartition & { readonly offset: number })[];
      readonly dryRun: boolean;
    },
  ): Promise<void>;
}

/** The offsets between a reader and the end of a log's committed records. Records that were deleted do not count. */
export function lagOf(
  offset: number,
  log: Pick<LogStats, 'firstSequence' | 'lastSequence'> | undefined,
  finished = 0,
): number {
  return log === undefined
    ? 0
    : Math.max(0, log.lastSequence - Math.max(offset, log.firstSequence - 1) - finished);
}
