import type { MessageRef } from './browse-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { OutgoingMessage, StoredMessage } from './message.ts';
import type { ConsumerConnection } from './waiting-types.ts';
import type { Numbered } from './call-types.ts';

export interface LogSettings {
  /** Limits on age, number and total size, beyond which the oldest events are dropped; 0 = unlimited. */
  readonly retentionMs: number;
  readonly retentionCount: number;
  /** A batch log keeps at least this much, and any other log at most. */
  readonly retentionBytes: number;
  /** The log has no settings of its own and uses the broker's `logRetention`, read at each start. */
  readonly inherited?: true;
  /** Makes it a batch log (see `BatchLogs`), and names the protocol whose translator unpacks its batches. It cannot be changed. */
  readonly batchFormat?: string;
  /** The log is a part of this one, such as a further partition of a topic. Access rules use that name. */
  readonly partOf?: ChannelName;
  /** Unix ms when an operator paused its deliveries. Until this is removed, its subscriptions return no events. */
  readonly pausedAt?: number | undefined;
}

export const DEFAULT_LOG_SETTINGS: LogSettings = { retentionMs: 0, retentionCount: 0, retentionBytes: 0 };
export const INHERITED_LOG_SETTINGS: LogSettings = { ...DEFAULT_LOG_SETTINGS, inherited: true };

export interface LogEvent {
  readonly channel: ChannelName;
  /** Per channel, from 1, never reused. Only a batch log has gaps, where records were aborted or compacted, or markers stand. */
  readonly sequence: number;
  /** Unix ms. */
  readonly storedAt: number;
  readonly message: StoredMessage;
}

/** Where a subscription begins. Sequences and times before the retained window mean its first event. */
export type StartPosition =
  | { readonly from: 'new' }
  | { readonly from: 'first' }
  | { readonly from: 'last' }
  | { readonly from: 'sequence'; readonly sequence: number }
  | { readonly from: 'time'; readonly time: number }
  | { readonly from: 'delta'; readonly deltaMs: number };

export interface SubscribeRequest {
  readonly channel: ChannelName;
  readonly start: StartPosition;
  /**
   * The name of a stored position, such as a client or group id. If it exists, reading resumes after it and
   * `start` is ignored. A second live subscription with the same name fails with `already-exists`.
   */
  readonly durable?: string | undefined;
  /** If `durable` is new and a position of this name exists, it begins there. */
  readonly copiedFrom?: string | undefined;
  readonly createMissing?: boolean;
  /** The reader's name in message events. Absent: reading is not reported as a delivery. */
  readonly consumer?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
  /** For the test API: how many of the events that it has read its client has not acknowledged. */
  readonly unacknowledged?: (() => number) | undefined;
}

/** The events that a named subscription has not read, or not acknowledged. */
export interface SubscriberLag {
  readonly consumer: string;
  readonly events: number;
}

/** Advancing to this sequence removes a durable position. An older release reads its record as a position that nobody uses. */
export const FORGET_POSITION = Number.MAX_SAFE_INTEGER;

/** A pull-based reader, so a slow one is never dropped. */
export interface LogSubscription {
  /** The sequence that it reads next, once `next` has resolved. It may be absent in a cluster. */
  readonly nextSequence?: number;
  /** Waits for up to `max` events, or resolves with [] on `close`. With 0, it waits without reading. Calls must not overlap. */
  next(max: number): Promise<readonly LogEvent[]>;
  /** Advances the durable position past all events up to `sequence`. */
  advance(sequence: number): void;
  /** Ends the subscription and keeps its durable position. Idempotent. */
  close(): void;
}

export interface LogReadRequest {
  readonly channel: ChannelName;
  readonly fromSequence: number;
  readonly max: number;
  readonly maxBytes?: number;
  /** The reader's name in message events. Absent: reading is not reported as a delivery. */
  readonly consumer?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
}

/** Describes the new content of a queue; see `Broker.rewind`. */
export interface RewindRequest {
  readonly queue: ChannelName;
  /** The log to restore events from. Absent: only the queue's current messages are considered. */
  readonly log: ChannelName | undefined;
  /** Whether the queue should hold an event. `held`: it has a copy now. Must be pure; calls may repeat. */
  readonly wants: (sequence: number, storedAt: number, held: boolean) => boolean;
  /** Whether to keep a message that is not a copy of one of the log's events. */
  readonly keeps: (enqueuedAt: number) => boolean;
  /** Chooses the channel for a restored event, as for a fan-out target. Absent: the queue itself. */
  readonly route?: FanOutTarget['route'];
  /** Most events to restore. If there are more, the rewind rejects with `rewind-too-large`, and changes nothing. */
  readonly restoreMax: number;
}

export interface RewindResult {
  /** Events that the queue did not hold before. */
  readonly restored: number;
  readonly kept: number;
  readonly removed: number;
}

/** The events of a log whose copies are still in a queue. */
export interface CopiesLeft {
  /** The log's last durable event at that moment. */
  readonly upTo: number;
  /** Runs of consecutive events, as flat pairs of first sequence and length. */
  readonly runs: readonly number[];
  /** The queue's messages that are not copies of events, such as redriven ones, in order. Absent: there are none. */
  readonly others?: readonly MessageRef[];
}

export interface AppendResult {
  readonly sequence: number;
  readonly id: string;
  /** Unix ms. */
  readonly storedAt: number;
}

export interface LogStats {
  readonly channel: ChannelName;
  readonly settings: LogSettings;
  readonly firstSequence: number;
  /** 0 = nothing was ever appended. */
  readonly lastSequence: number;
  /** Of a batch log: its offsets, some of which may have no committed record. */
  readonly events: number;
  /** Of a batch log: a counter of committed records, for rates. It starts again with each leader. */
  readonly committedRecords?: number;
  readonly bytes: number;
  readonly subscriptions: number;
}

/**
 * A queue that gets a copy of each event appended to a log, in the same entry. Targets are not stored: the
 * connector sets them at startup and whenever its registry entries change.
 */
export interface FanOutTarget {
  /** A queue, never one of its message groups. */
  readonly queue: ChannelName;
  /**
   * Returns the queue or one of its message groups for this event, or undefined to filter it out. Must be
   * pure. `sequence` is the event's sequence in the log. Absent: every event goes to the queue itself.
   */
  readonly route?: (message: StoredMessage, sequence: number) => ChannelName | undefined;
  /** Says why `route` filtered a message out. Called only for message events. */
  readonly explain?: ((message: StoredMessage) => string | undefined) | undefined;
}

/** Events for one log that are still in their request's buffer. Each has only origin bytes and a body. */
export interface PackedEvents {
  readonly channel: ChannelName;
  /** Of the origin bytes. */
  readonly protocol: string;
  readonly originLengths: readonly number[];
  readonly bodyLengths: readonly number[];
  /** Writes an event's origin bytes to `target`, and its body behind them. */
  copyTo(index: number, target: Buffer, at: number): void;
  /** The same events as objects, for whatever needs more than their bytes. */
  unpack(): readonly OutgoingMessage[];
}

export interface AppendOptions extends Numbered {
  readonly createMissing?: boolean;
}
