import type { ChannelName } from '../channel-name.js';
import { BatchState } from './batches/batch-state.js';
import { EventIndex } from './event-index.js';
import type { Subscription } from './subscription.js';
import { FORGET_POSITION, type FanOutTarget, type LogSettings } from '../log-types.js';

/** An allowance for the broker's own header of each batch, which its producer does not know of. */
const UNCOUNTED_HEADER_BYTES = 48;

/** A replayable log: its index, its durable positions and its readers. */
export class EventLog {
  readonly id: number;
  /** See `mintIdOf`. */
  mintId: number;
  readonly name: ChannelName;
  settings: LogSettings;
  readonly index: EventIndex;
  /** Present in a batch log. The sequences of its index then count batches, and readers do not see them. */
  readonly batches: BatchState | undefined;
  /** The last durable sequence of the index. */
  committed = 0;
  bytes = 0;
  /** Timestamps never decrease within a log, which allows a binary search. */
  lastStoredAt = 0;
  deleted = false;
  readonly cursors = new Map<string, number>();
  /** The positions that a pending transfer advances. */
  advancing: Set<string> | undefined;
  readonly subscriptions = new Set<Subscription>();
  targets: readonly FanOutTarget[] = [];

  constructor(id: number, name: ChannelName, settings: LogSettings) {
    this.id = id;
    this.mintId = id;
    this.name = name;
    this.settings = settings;
    const hasBatches = settings.batchFormat !== undefined;
    this.index = new EventIndex(hasBatches);
    this.batches = hasBatches ? new BatchState(this.index) : undefined;
  }

  /** The first sequence that readers see. */
  get firstSequence(): number {
    return this.batches === undefined ? this.index.first : this.batches.start + 1;
  }

  /** The last sequence that readers see. */
  get lastSequence(): number {
    return this.batches?.stable ?? this.committed;
  }

  /** See `Broker.sequenceAt`. */
  sequenceAt(time: number): number {
    const { index, batches } = this;
    const sequence = index.atTime(time);
    if (batches === undefined) return sequence;
    return sequence === index.first ? batches.start + 1 : index.endOffset(sequence - 1) + 1;
  }

  /** A name for an event of the index that stays the same when a batch log is renumbered. */
  keyOf(sequence: number): number {
    return this.batches === undefined ? sequence : this.index.endOffset(sequence) - 1;
  }

  /** The sequence in the index for a `keyOf`. If that event is gone, it is another one or outside the index. */
  sequenceOf(key: number): number {
    return this.batches === undefined ? key : this.index.atOffset(key);
  }

  /** The first sequence that retention keeps. Only the age limit can remove the last event. */
  retainFrom(now: number): number {
    const { retentionCount, retentionBytes, retentionMs } = this.settings;
    let first = this.index.first;
    const last = this.committed;
    if (retentionCount > 0) first = Math.max(first, last - retentionCount + 1);
    if (retentionMs > 0)
      first = Math.max(first, Math.min(this.index.atTime(now - retentionMs + 1), last + 1));
    if (retentionBytes > 0) {
      let bytes = this.bytes;
      for (let s = this.index.first; s < first; s++) bytes -= this.index.length(s);
      for (let s = last + 1; s < this.index.end && this.batches !== undefined; s++)
        bytes -= this.index.length(s);
      while (first < last && this.#isOverSize(bytes, first)) bytes -= this.index.length(first++);
    }
    return first;
  }

  /** Whether the event `first` goes, if the log has `bytes` from there on. In a batch log the limit is a floor for what remains. */
  #isOverSize(bytes: number, first: number): boolean {
    const { retentionBytes } = this.settings;
    if (this.batches === undefined) return bytes > retentionBytes;
    const rest = bytes - this.index.length(first);
    const headers = Math.min((this.committed - first) * UNCOUNTED_HEADER_BYTES, rest / 2);
    return rest - headers >= retentionBytes;
  }
}

export type BatchLog = EventLog & { readonly batches: BatchState };

export function isBatchLog(log: EventLog): log is BatchLog {
  return log.batches !== undefined;
}

/** Sets or removes a reader's durable position. */
export function setCursor({ cursors }: EventLog, name: string, sequence: number): void {
  if (sequence === FORGET_POSITION) cursors.delete(name);
  else cursors.set(name, sequence);
}
