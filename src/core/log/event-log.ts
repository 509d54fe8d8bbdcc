import type { ChannelName } from '../channel-name.js';
import { EventIndex } from './event-index.js';
import type { Subscription } from './subscription.js';
import type { FanOutTarget, LogSettings } from '../log-types.js';

/** A replayable log: its index, its durable positions and its readers. */
export class EventLog {
  readonly id: number;
  /** See `mintIdOf`. */
  mintId: number;
  readonly name: ChannelName;
  settings: LogSettings;
  readonly index = new EventIndex();
  /** Last durable sequence: readers see up to here. */
  committed = 0;
  bytes = 0;
  /** Timestamps never decrease within a log, which allows a binary search. */
  lastStoredAt = 0;
  deleted = false;
  readonly cursors = new Map<string, number>();
  readonly subscriptions = new Set<Subscription>();
  targets: readonly FanOutTarget[] = [];

  constructor(id: number, name: ChannelName, settings: LogSettings) {
    this.id = id;
    this.mintId = id;
    this.name = name;
    this.settings = settings;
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
      while (bytes > retentionBytes && first < last) bytes -= this.index.length(first++);
    }
    return first;
  }
}
