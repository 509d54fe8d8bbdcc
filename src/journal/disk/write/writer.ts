import type { Clock, Timer } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { BrokerError } from '../../../core/errors.ts';
import { ENTRY_HEADER_BYTES, type JournalListener, type Position } from '../../../core/ports/journal.ts';
import type { Arenas } from '../../recent/arenas.ts';
import { Batch } from './batch.ts';
import { BatchQueue } from './batch-queue.ts';
import { Committer, type BatchSource } from './committer.ts';
import {
  BEGIN,
  BEGIN_BYTES,
  beginEntry,
  DATA,
  END,
  END_BYTES,
  stampEntry,
  stampKind,
  type EntryKind,
} from '../entry.ts';
import { GATHER_CLOCK } from './gathering.ts';
import type { RecentBytes } from '../../recent/recent-bytes.ts';
import type { Segment, SegmentStore } from '../segments.ts';
import { assertPositionRises } from '../../../core/ports/invariants.ts';

/** How long writing pauses after a write failed for lack of space. */
const RETRY_DELAY_MS = 100;
/** Write errors that leave earlier bytes intact: no space, or too many open files. */
const HARMLESS: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG', 'EMFILE', 'ENFILE']);

export interface WriterOptions {
  readonly segments: SegmentStore;
  readonly recent: RecentBytes;
  readonly arenas: Arenas;
  readonly extentBytes: number;
  readonly epoch: number;
  /** First extent that was never used. */
  readonly nextExtent: number;
  /** The end of the existing log, all of which is durable. */
  readonly logEnd: Position;
  readonly sync: 'always' | 'interval';
  readonly syncIntervalMs: number;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when a write fails. */
  readonly onFailed: (error: unknown) => void;
}

/**
 * The store's only writer. It assigns positions to entries, fills segments, and reports failed entries as
 * lost. Their positions are never reused: writing continues in a new extent, whose first entry records where
 * the preceding log ends.
 */
export class Writer implements BatchSource {
  entries = 0;
  bytes = 0;
  readonly #options: WriterOptions;
  readonly #committer: Committer;
  readonly #batches: BatchQueue;
  #listener: JournalListener | undefined;
  #state: 'idle' | 'running' | 'failed' | 'closing' | 'closed' = 'idle';

  /** Where the next entry begins, unless it would pass `#limit`. */
  #next: Position;
  #limit: Position = 0;
  #nextExtent: number;
  /** Once the log passes this position, the next segment's file is created in advance. */
  #prepareAt: Position = Number.POSITIVE_INFINITY;
  /** The end of the last entry that was accepted and not lost. */
  #logEnd: Position;

  #segment: Segment | undefined;
  #newest: Batch | undefined;
  #syncTimer: Timer | undefined;

  /** The error that has paused or stopped writing, if any. */
  #stall: BrokerError | undefined;
  #refusal = new BrokerError('unavailable', 'Cannot write to the store');
  /** The first entry that was refused and not yet reported as lost. */
  #refusedFrom: Position | undefined;

  constructor(options: WriterOptions) {
    this.#options = options;
    this.#nextExtent = options.nextExtent;
    this.#next = options.nextExtent * options.extentBytes;
    this.#logEnd = options.logEnd;
    const { segments, extentBytes, epoch, sync, clock } = options;
    this.#committer = new Committer(
      { segments, extentBytes, epoch, syncsOnCommit: sync === 'always', harmless: HARMLESS },
      this,
      options.logEnd,
    );
    this.#batches = new BatchQueue({
      committer: this.#committer,
      clock,
      gatherClock: GATHER_CLOCK,
      onTickEnded: () => this.#reportRefused(),
    });
  }

  /** The end of the log. Accepted entries are below it, and later ones will be at or above it. */
  get position(): Position {
    return this.#logEnd;
  }

  /** Whether new entries are refused: writing has stalled, or a refusal has not been reported yet. */
  get refuses(): boolean {
    return this.#stall !== undefined || this.#refusedFrom !== undefined;
  }

  get synced(): Position {
    return this.#committer.synced;
  }

  get commits(): Committer['stats'] {
    return this.#committer.stats;
  }

  /** Bytes appended but not yet committed. */
  get pendingBytes(): number {
    return this.#batches.pendingBytes;
  }

  /** The writer has failed and writes nothing until the store is reopened. */
  get broken(): boolean {
    return this.#state === 'failed';
  }

  start(listener: JournalListener): void {
    if (this.#state !== 'idle') return;
    this.#listener = listener;
    this.#state = 'running';
    if (this.#options.sync === 'interval') this.#armSync();
  }

  append(entry: Uint8Array, needsSync: boolean): Position {
    if (this.#state !== 'running' && this.#state !== 'failed') {
      throw new BrokerError('unavailable', 'The journal is not open for writing');
    }
    // A pending loss report covers all later positions, so later entries must be refused too.
    if (this.refuses) return this.#refuse(entry);
    const length = entry.length;
    if (this.#segment === undefined || this.#next + length > this.#limit) this.#roll(length);
    const position = this.#next;
    // The committer stamps the first entry of a batch.
    if (this.#batches.open !== undefined)
      stampEntry(entry, position, this.#options.epoch, this.#committer.synced);
    this.#add(entry, DATA, needsSync);
    return position + ENTRY_HEADER_BYTES;
  }

  /** Resolves when everything appended before is durable. */
  async flush(): Promise<void> {
    if (this.refuses) throw this.#refusal;
    if (this.#state === 'idle') return;
    if (this.#state === 'closed') throw new BrokerError('unavailable', 'The journal is closed');
    this.#batches.hurry();
    try {
      await this.#committer.flush(this.#logEnd);
    } catch (error) {
      throw asUnavailable(error);
    }
  }

  /** Commits what is queued and marks the end as clean. */
  async close(): Promise<void> {
    if (this.#state === 'running' && this.#stall === undefined) {
      this.#state = 'closing';
      try {
        await this.flush();
        // Appended after the flush, so its header tells the next start that the whole log is durable.
        if (this.#segment !== undefined) {
          this.#appendEnd();
          await this.flush();
        }
      } catch (error) {
        this.#options.log.error('Failed to write the last journal entries while closing the store', {
          error: String(error),
        });
      }
    }
    this.#reportRefused();
    this.#state = 'closed';
    this.#batches.close();
    this.#syncTimer?.cancel();
    this.#listener = undefined;
  }

  /** Accepts entries again at once after a write failed for lack of space, because room has been made. */
  resume(): void {
    this.#endStall();
  }

  /** Makes the next entry begin a new segment. */
  endExtent(): void {
    if (this.#segment !== undefined) this.#limit = 0;
  }

  peek(busy: boolean): Batch | undefined {
    return this.#batches.peek(busy);
  }

  take(batch: Batch): void {
    this.#batches.take(batch);
  }

  committed(below: Position): void {
    this.#options.recent.trim(below);
    this.#batches.committed(() => this.#listener?.committed(below));
  }

  failed(error: Error, fatal: boolean, batches: readonly Batch[]): void {
    const lost = [...batches, ...this.#batches.clear()];
    const from = lost[0]?.start;
    const segments = new Set(lost.map((batch) => batch.segment));
    if (this.#segment !== undefined) segments.add(this.#segment);
    for (const segment of segments) {
      if (segment.end === segment.start) this.#options.segments.free(segment);
      else this.#options.segments.finish(segment);
    }
    this.#newest = undefined;
    this.#segment = undefined;
    this.#limit = 0;
    this.#logEnd = this.#committer.committed;
    if (from !== undefined) this.#options.recent.drop(from);

    const stall = asUnavailable(error);
    this.#stall = stall;
    this.#refusal = stall;
    this.#options.onFailed(error);
    if (fatal) {
      this.#state = 'failed';
      this.#options.log.error(
        'The store has failed and accepts no more writes. Check the disk, then restart the broker',
        {
          error: String(error),
        },
      );
    } else {
      this.#options.log.warn('Failed to write to the store; retrying', {
        error: String(error),
        afterMs: RETRY_DELAY_MS,
      });
      this.#options.clock.after(RETRY_DELAY_MS, () => this.#endStall());
    }
    if (from !== undefined) this.#listener?.lost(from, stall);
  }

  #add(entry: Uint8Array, kind: EntryKind, needsSync: boolean): void {
    let batch = this.#batches.open;
    if (batch === undefined) {
      batch = new Batch(this.#segment as Segment, this.#next, this.#options.recent);
      this.#begin(batch);
    }
    batch.add(entry, kind);
    this.#next = batch.end;
    this.#logEnd = batch.end;
    this.entries += 1;
    this.bytes += entry.length;
    if (this.#next > this.#prepareAt) {
      this.#prepareAt = Number.POSITIVE_INFINITY;
      this.#options.segments.prepare(this.#nextExtent);
    }
    this.#batches.added(batch, entry.length, needsSync);
  }

  /** Begins the next segment, for an entry of `length` bytes. */
  #roll(length: number): void {
    const { extentBytes, segments, epoch, recent } = this.#options;
    assertPositionRises(this.#nextExtent * extentBytes, this.#logEnd);
    this.#endSegment();
    const extents = Math.max(1, Math.ceil((BEGIN_BYTES + length) / extentBytes));
    const segment = segments.create(this.#nextExtent, extents, (error) => {
      // A failure to create a file is not fatal, because the other files are unaffected.
      if (error === null) this.#committer.pump();
      else this.#committer.fail(error, false);
    });
    this.#nextExtent += extents;
    this.#segment = segment;
    const batch = new Batch(segment, segment.start, recent);
    batch.add(
      beginEntry({ position: segment.start, epoch, syncedBelow: this.#committer.synced }, this.#logEnd),
      BEGIN,
    );
    this.#begin(batch);
    this.#next = batch.end;
    this.#prepareAt = segment.start + extentBytes / 2;
    // An entry larger than an extent gets its own segment, which can be freed with the entry.
    this.#limit = extents > 1 ? batch.end + length : segment.start + extentBytes;
  }

  #begin(batch: Batch): void {
    this.#batches.open = batch;
    this.#newest = batch;
  }

  /** Closes the segment to new entries. It is finished when its newest batch is committed. */
  #endSegment(): void {
    this.#batches.closeOpen();
    const newest = this.#newest;
    if (newest === undefined) return;
    newest.last = true;
    // Committed, not just written: an earlier batch may still need the file.
    if (newest.end <= this.#committer.committed) this.#options.segments.finish(newest.segment);
  }

  #appendEnd(): void {
    if (this.#next + END_BYTES > this.#limit) this.#roll(END_BYTES);
    const entry = new Uint8Array(END_BYTES);
    const { synced } = this.#committer;
    stampKind(entry, { position: this.#next, epoch: this.#options.epoch, syncedBelow: synced, kind: END });
    this.#add(entry, END, true);
  }

  #armSync(): void {
    this.#syncTimer = this.#options.clock.after(this.#options.syncIntervalMs, () => {
      this.#committer.syncSoon();
      this.#armSync();
    });
  }

  /** Refuses an entry. It still gets a unique position, and is reported as lost at the end of the tick. */
  #refuse(entry: Uint8Array): Position {
    const { extentBytes, arenas } = this.#options;
    const length = entry.length;
    // Never released, because the listener may read the entry again when it learns of the loss.
    arenas.hold(entry.buffer);
    if (this.#next + length > this.#limit) {
      const extents = Math.max(1, Math.ceil(length / extentBytes));
      this.#next = this.#nextExtent * extentBytes;
      this.#nextExtent += extents;
      this.#limit = this.#nextExtent * extentBytes;
    }
    const position = this.#next;
    this.#next += length;
    this.#refusedFrom ??= position;
    this.#batches.commitAtTickEnd();
    return position + ENTRY_HEADER_BYTES;
  }

  #reportRefused(): void {
    const from = this.#refusedFrom;
    if (from === undefined) return;
    this.#refusedFrom = undefined;
    this.#listener?.lost(from, this.#refusal);
  }

  #endStall(): void {
    if (this.#state === 'failed') return;
    this.#reportRefused();
    this.#stall = undefined;
  }
}

function asUnavailable(error: unknown): BrokerError {
  if (error instanceof BrokerError) return error;
  const code = (error as NodeJS.ErrnoException).code ?? 'unknown error';
  return new BrokerError('unavailable', `Cannot write to the store (${code})`, { cause: error });
}
