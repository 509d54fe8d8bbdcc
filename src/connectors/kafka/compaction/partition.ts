import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { Clock } from '../../../base/clock.ts';
import type { BatchSpan } from '../../../core/batch-types.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { TopicRules } from '../topics/topic-config.ts';
import { Pass } from './pass.ts';

/** Kafka never compacts its active segment, so applications expect to read what they have just written. This age stands in for it. */
const ACTIVE_AGE_MS_MAX = 5 * 60_000;
/** Even with `delete.retention.ms=0`, a fetch that has read a value or aborted records must find their tombstone or marker. */
const DELETE_RETENTION_MS_MIN = 1_000;
/** Tombstones expire in this many groups for each `delete.retention.ms`, because each group costs a pass. */
const HORIZONS_PER_RETENTION = 8;

export interface CompactionParts {
  readonly ownBroker: Pick<Broker, 'batches' | 'logStats'>;
  readonly clock: Clock;
  readonly events: MessageEvents;
  readonly keyBytesMax: number;
}

/** What the tombstones before an offset delete was removed between two times. */
interface Horizon {
  readonly before: number;
  readonly since: number;
  readonly until: number;
}

/** What this node has compacted of one log. Without it, the whole log counts as new, and its tombstones get their full time again. */
class Progress {
  readonly logId: number;
  /** The records before it have replaced the earlier ones with their key. It may lie inside a batch. */
  cleanEnd = 0;
  expiredBefore = 0;
  horizons: Horizon[] = [];
  readonly oversized = new Set<number>();

  constructor(logId: number) {
    this.logId = logId;
  }

  addHorizon(now: number, retentionMs: number): void {
    const last = this.horizons.at(-1);
    const joinsLast = last !== undefined && now - last.since < retentionMs / HORIZONS_PER_RETENTION;
    if (joinsLast) this.horizons.pop();
    this.horizons.push({ before: this.cleanEnd, since: joinsLast ? last.since : now, until: now });
  }
}

/** How old a record must be to be compacted, unless its partition has outgrown `segment.bytes`. */
export function compactionAgeOf(rules: TopicRules): number {
  return Math.max(
    rules.minCompactionLagMs,
    Math.min(ACTIVE_AGE_MS_MAX, rules.segmentMs, rules.maxCompactionLagMs),
  );
}

function retentionOf(rules: TopicRules): number {
  return Math.max(rules.deleteRetentionMs, DELETE_RETENTION_MS_MIN);
}

/** Decides from the log's index when one partition is compacted, and runs the passes. */
export class CompactedPartition {
  readonly channel: ChannelName;
  /** The next time at which something falls due even if nothing is written. */
  dueAt = Infinity;
  readonly #parts: CompactionParts;
  #progress = new Progress(-1);
  /** While the log and its rules are these, there is nothing to do until the time `until`. */
  #idle: { readonly stats: string; readonly rules: TopicRules; readonly until: number } | undefined;

  constructor(channel: ChannelName, parts: CompactionParts) {
    this.channel = channel;
    this.#parts = parts;
  }

  /** `check` throws if compaction must not go on. */
  async compactIfDue(rules: TopicRules, check: () => void): Promise<void> {
    const { clock, ownBroker } = this.#parts;
    const now = clock.now();
    const { lastSequence = 0, bytes = 0 } = ownBroker.logStats(this.channel) ?? {};
    const stats = `${lastSequence} ${bytes}`;
    if (this.#idle?.stats === stats && this.#idle.rules === rules && now < this.#idle.until) return;
    const dirty = await this.#measureDirty();
    const progress = this.#progress;
    const old = await this.#oldPartOf(dirty, rules, now);
    const cleanBytes = Math.max(bytes - dirty.bytes, 0);
    const isDirtyEnough = old.bytes >= (cleanBytes + old.bytes) * rules.minCleanableDirtyRatio;
    const isDue = old.bytes > 0 && (isDirtyEnough || old.firstStoredAt + rules.maxCompactionLagMs <= now);
    const expired = progress.horizons.findLast(({ until }) => until + retentionOf(rules) <= now);
    const hasWork = isDue || expired !== undefined;
    if (expired !== undefined) progress.expiredBefore = expired.before;
    if (hasWork) await this.#compact(isDue ? old.end : progress.cleanEnd, rules, check);
    const { firstStoredAt, lastStoredAt } = hasWork ? await this.#measureDirty() : dirty;
    const ageMs = compactionAgeOf(rules);
    const times = [
      lastStoredAt + ageMs,
      firstStoredAt + rules.maxCompactionLagMs,
      (progress.horizons[0]?.until ?? Infinity) + retentionOf(rules),
    ];
    this.dueAt = Math.min(...times.filter((time) => time > now));
    const waitMs = dirty.bytes > rules.segmentBytes ? rules.minCompactionLagMs : ageMs;
    const until = Math.min(this.dueAt, lastStoredAt + ageMs > now ? firstStoredAt + waitMs : Infinity);
    this.#idle = hasWork ? undefined : { stats, rules, until };
  }

  async #measureDirty(): Promise<BatchSpan> {
    const request = { channel: this.channel, offset: this.#progress.cleanEnd, committedOnly: false };
    const dirty = await this.#parts.ownBroker.batches.measure(request);
    if (dirty.logId === this.#progress.logId) return dirty;
    this.#progress = new Progress(dirty.logId);
    return request.offset === 0 ? dirty : this.#measureDirty();
  }

  /** The stable part of the dirty records that Kafka would have moved out of its active segment. */
  async #oldPartOf(dirty: BatchSpan, rules: TopicRules, now: number): Promise<BatchSpan> {
    const { batches } = this.#parts.ownBroker;
    const request = { channel: this.channel, offset: this.#progress.cleanEnd, committedOnly: true };
    const byAge = await batches.measure({ ...request, storedBy: now - compactionAgeOf(rules) });
    const maxBytes = dirty.bytes - rules.segmentBytes;
    if (maxBytes <= byAge.bytes) return byAge;
    return batches.measure({ ...request, storedBy: now - rules.minCompactionLagMs, maxBytes });
  }

  async #compact(to: number, rules: TopicRules, check: () => void): Promise<void> {
    const { ownBroker, clock, events, keyBytesMax } = this.#parts;
    const progress = this.#progress;
    const { logId, expiredBefore, oversized } = progress;
    const { batchBytesMax } = rules;
    const fixed = {
      batches: ownBroker.batches,
      channel: this.channel,
      logId,
      keyBytesMax,
      batchBytesMax,
      check,
      onRemoved: (records: number) => events.countDrops('compacted', records),
    };
    do {
      const pass = new Pass({ ...fixed, from: progress.cleanEnd, to, expiredBefore, oversized });
      const { end, hasExpiring } = await pass.run();
      progress.cleanEnd = end;
      progress.horizons = progress.horizons.filter(({ before }) => before > expiredBefore);
      if (hasExpiring) progress.addHorizon(clock.now(), retentionOf(rules));
    } while (progress.cleanEnd < to);
  }
}
