import type { ChannelName } from '../channel-name.ts';
import { BatchState } from './batches/batch-state.ts';
import { EventIndex } from './event-index.ts';
import type { Subscription } from './subscription.ts';
import { FORGET_POSITION, type FanOutTarget, type LogSettings } from '../log-types.ts';
import type { StoredPage } from './pages/stored-page.ts';
import { firstIndexWhere } from '../../base/binary-search.ts';
import { MeteredChannel } from '../storage-quotas/tally.ts';

/** A replayable log: its index, its durable positions and its readers. */
export class EventLog extends MeteredChannel {
  readonly id: number;
  /** See `mintIdOf`. */
  mintId: number;
  readonly name: ChannelName;
  settings: LogSettings;
  /** The tail of the index: the events after those of `pages`. */
  readonly index: EventIndex;
  /** The old part of the index, in the order of the keys. `IndexPages` keeps it. */
  readonly pages: StoredPage[] = [];
  /** The first sequence, while a log that is not a batch log has pages. */
  pagedFrom = 0;
  pagedEvents = 0;
  /** Present in a batch log. The sequences of its index then count batches, and readers do not see them. */
  readonly batches: BatchState | undefined;
  /** The last durable sequence of the index. */
  committed = 0;
  /** Timestamps never decrease within a log, which allows a binary search. */
  lastStoredAt = 0;
  deleted = false;
  readonly cursors = new Map<string, number>();
  /** The positions that a pending transfer advances. */
  advancing: Set<string> | undefined;
  readonly subscriptions = new Set<Subscription>();
  targets: readonly FanOutTarget[] = [];

  constructor(id: number, name: ChannelName, settings: LogSettings) {
    super();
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
    return this.sequenceOfKey(this.firstKey);
  }

  /** The last sequence that readers see. */
  get lastSequence(): number {
    return this.batches?.stable ?? this.committed;
  }

  /** The first retained key. A key is an offset in a batch log, and a sequence in any other. */
  get firstKey(): number {
    return this.batches?.start ?? (this.pages.length > 0 ? this.pagedFrom : this.index.first);
  }

  /** One past the last durable key. */
  get endKey(): number {
    return this.batches?.end ?? this.committed + 1;
  }

  /** Whether the log has no events. An event that is still being written counts. */
  get isEmpty(): boolean {
    return this.pages.length === 0 && this.index.size === 0;
  }

  /** The sequence that readers see for a key. */
  sequenceOfKey(key: number): number {
    return this.batches === undefined ? key : key + 1;
  }

  /** The place in `pages` of the first page that ends after `key`. */
  pageAt(key: number): number {
    return firstIndexWhere(this.pages, ({ end }) => end > key);
  }

  /** A name for an event of the index that stays the same when a batch log is renumbered. */
  keyOf(sequence: number): number {
    return this.batches === undefined ? sequence : this.index.endOffset(sequence) - 1;
  }

  /**
   * The sequence in the index for a result of `keyOf`. If that event is gone, the sequence is another event's or lies
   * outside the index.
   */
  sequenceOf(key: number): number {
    return this.batches === undefined ? key : this.index.atOffset(key);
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
