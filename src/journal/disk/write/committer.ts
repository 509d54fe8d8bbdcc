import { DurationHistogram } from '../../../base/duration-histogram.ts';
import { performance } from 'node:perf_hooks';
import type { Position } from '../../../core/ports/journal.ts';
import type { Batch } from './batch.ts';
import { stampKind } from '../entry.ts';
import type { Done } from '../files/file-layer.ts';
import { Preallocator } from './preallocator.ts';
import type { Segment, SegmentStore } from '../segments.ts';

/** Concurrent batch writes. One of libuv's four threads is left for reads. */
const IN_FLIGHT_MAX = 3;
/** With this many writes in progress, only a full batch starts another. */
const IN_FLIGHT_USUAL = 2;
/** An unsynced batch of up to this size is synced anyway when it follows a synced one. */
const EXTRA_SYNC_BYTES_MAX = 64 * 1024;

/** Supplies batches and is told their outcome. */
export interface BatchSource {
  /** The next batch to write, if one is due. `busy` is true while others are being written. */
  peek(busy: boolean): Batch | undefined;
  /** Called when the write of the batch from `peek` begins. */
  take(batch: Batch): void;
  committed(below: Position): void;
  /** `batches` failed, and no write is in progress. With `fatal`, only synced bytes can be trusted. */
  failed(error: Error, fatal: boolean, batches: readonly Batch[]): void;
}

export interface CommitterOptions {
  readonly segments: SegmentStore;
  readonly extentBytes: number;
  readonly epoch: number;
  /** Whether a batch that needs a sync gets it before it counts as committed. False with `sync: 'interval'`. */
  readonly syncsOnCommit: boolean;
  /** Error codes of a write (not of a sync) that leave the file's earlier bytes intact. */
  readonly harmless: ReadonlySet<string>;
}

/** Counters, read at scrape time. */
export interface CommitStats {
  groups: number;
  syncs: number;
  commitMsMax: number;
  readonly commitDurations: DurationHistogram;
}

interface PendingFlush {
  readonly below: Position;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * Writes batches and tracks what is durable. Writes may overlap, but they are reported in order, and a synced
 * batch is reported only when everything before it is durable too.
 */
export class Committer {
  readonly stats: CommitStats = {
    groups: 0,
    syncs: 0,
    commitMsMax: 0,
    commitDurations: new DurationHistogram(),
  };
  readonly #options: CommitterOptions;
  readonly #source: BatchSource;
  readonly #preallocator: Preallocator;
  #inFlight: Batch[] = [];
  /** Everything below `#committed` was written and reported. Everything below `#synced` is durable. */
  #committed: Position;
  #synced: Position;
  /** Segments with bytes that were written and not synced, oldest first. */
  #dirty: Segment[] = [];
  /** A sync of all dirty segments is running, and no write may start. */
  #syncing = false;
  #syncDue = false;
  #previousNeededSync = false;
  #failure: { readonly error: Error; readonly fatal: boolean } | undefined;
  #pendingFlushes: PendingFlush[] = [];

  /** `logEnd` is the end of the existing log, all of which is durable. */
  constructor(options: CommitterOptions, source: BatchSource, logEnd: Position) {
    this.#options = options;
    this.#source = source;
    this.#preallocator = new Preallocator({
      extentBytes: options.extentBytes,
      onAllocated: () => this.pump(),
      onSyncFailed: (error) => this.fail(error, true),
    });
    this.#committed = logEnd;
    this.#synced = logEnd;
  }

  get committed(): Position {
    return this.#committed;
  }

  get synced(): Position {
    return this.#synced;
  }

  get busy(): boolean {
    return this.#inFlight.length > 0;
  }

  /** Whether another batch may start now, even one that is not full. */
  get hasRoom(): boolean {
    return this.#inFlight.length < IN_FLIGHT_USUAL && !this.#syncing;
  }

  /** Whether a `flush` is waiting. */
  get hurried(): boolean {
    return this.#pendingFlushes.length > 0;
  }

  /** Writes whatever is due. */
  pump(): void {
    for (;;) {
      if (this.#syncing) return;
      const busy = this.#inFlight.length;
      if (this.#failure !== undefined) {
        if (!this.#inFlight.some(isBeingWritten)) this.#giveUp(this.#failure.error, this.#failure.fatal);
        return;
      }
      if (busy >= IN_FLIGHT_MAX) return;
      if (this.#syncDue && busy > 0) return;
      const batch = this.#syncDue ? undefined : this.#source.peek(busy > 0);
      if (batch === undefined) {
        if (busy === 0 && (this.#syncDue || this.#pendingFlushes.length > 0)) this.#syncAll();
        return;
      }
      // A sync that covers more than the batch's own bytes must not overlap with other writes.
      if (busy > 0 && this.#dirty.length > 0 && this.#mustSync(batch)) return;
      if (batch.segment.file === undefined || this.#preallocator.blocks(batch)) return;
      this.#source.take(batch);
      this.#launch(batch);
    }
  }

  /** Resolves when everything below `below` is durable. */
  flush(below: Position): Promise<void> {
    if (this.#synced >= below) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#pendingFlushes.push({ below, resolve, reject });
      this.pump();
    });
  }

  /** Syncs what was written as soon as no write is in progress. */
  syncSoon(): void {
    if (this.#dirty.length === 0) return;
    this.#syncDue = true;
    this.pump();
  }

  /** Reports a failure outside a batch, which makes the waiting batches fail too. */
  fail(error: Error, fatal: boolean): void {
    if (this.#failure === undefined || fatal) this.#failure = { error, fatal };
    this.pump();
  }

  #mustSync(batch: Batch): boolean {
    return this.#pendingFlushes.length > 0 || (batch.needsSync && this.#options.syncsOnCommit);
  }

  /**
   * Under light load, a synced batch (a send) alternates with an unsynced one (its delivery and ack). Syncing
   * the second one too saves the next sender a separate sync. A run of unsynced batches gains nothing.
   */
  #sparesSync(batch: Batch): boolean {
    return (
      this.#options.syncsOnCommit &&
      this.#previousNeededSync &&
      this.#inFlight.length === 0 &&
      this.#dirty.length === 0 &&
      batch.bytes <= EXTRA_SYNC_BYTES_MAX
    );
  }

  #launch(batch: Batch): void {
    const file = batch.segment.file;
    if (file === undefined) return;
    batch.durable = this.#mustSync(batch) || this.#sparesSync(batch);
    this.#previousNeededSync = batch.needsSync;
    this.#inFlight.push(batch);
    batch.state = 'writing';
    batch.startedAt = performance.now();
    const { first } = batch;
    const { epoch } = this.#options;
    if (first !== undefined)
      stampKind(first.entry, { position: batch.start, epoch, syncedBelow: this.#synced, kind: first.kind });
    const ownBytesOnly = batch.durable && this.#dirty.length === 0;
    if (!ownBytesOnly) this.#markDirty(batch.segment);
    this.#syncing = batch.durable && !ownBytesOnly;
    if (ownBytesOnly) this.#preallocator.follow(batch);
    file.write(batch.buffers(), batch.start - batch.segment.start, ownBytesOnly, (error) => {
      if (error !== null) this.#failed(batch, error, !this.#options.harmless.has(error.code ?? ''));
      else if (ownBytesOnly || !batch.durable) this.#done(batch);
      else
        this.#syncDirty((failed) =>
          failed === null ? this.#done(batch) : this.#failed(batch, failed, true),
        );
    });
  }

  #done(batch: Batch): void {
    if (batch.durable) this.#syncing = false;
    batch.state = 'written';
    const below = this.#retire();
    // Start the next write first, so that the disk works while callers are being answered.
    this.pump();
    if (below === undefined) return;
    this.#resolveFlushes();
    this.#source.committed(below);
  }

  #failed(batch: Batch, error: Error, fatal: boolean): void {
    this.#syncing = false;
    batch.state = 'failed';
    this.fail(error, fatal);
  }

  /** Removes the finished batches from the front and returns their end position. */
  #retire(): Position | undefined {
    let below: Position | undefined;
    for (let batch = this.#inFlight[0]; batch?.state === 'written'; batch = this.#inFlight[0]) {
      this.#inFlight.shift();
      batch.segment.end = batch.end;
      below = batch.end;
      if (batch.durable) {
        this.#synced = batch.end;
        this.stats.syncs += 1;
      }
      this.stats.groups += 1;
      const tookMs = performance.now() - batch.startedAt;
      this.stats.commitDurations.observe(tookMs);
      if (tookMs > this.stats.commitMsMax) this.stats.commitMsMax = tookMs;
      if (batch.last) this.#options.segments.finish(batch.segment);
    }
    if (below !== undefined) this.#committed = below;
    return below;
  }

  #markDirty(segment: Segment): void {
    if (segment.dirty) return;
    segment.dirty = true;
    this.#dirty.push(segment);
  }

  /** Syncs every dirty segment, oldest first. */
  #syncDirty(done: Done): void {
    const segment = this.#dirty[0];
    if (segment === undefined) {
      done(null);
      return;
    }
    if (segment.file === undefined) {
      // The segment was abandoned in the meantime, and none of its entries was committed.
      this.#dirty.shift();
      this.#syncDirty(done);
      return;
    }
    segment.file.sync((error) => {
      if (error !== null) {
        done(error);
        return;
      }
      segment.dirty = false;
      this.#dirty.shift();
      if (segment.finished) this.#options.segments.finish(segment);
      this.#syncDirty(done);
    });
  }

  #syncAll(): void {
    const below = this.#committed;
    this.#syncDue = false;
    this.#syncing = true;
    this.#syncDirty((error) => {
      this.#syncing = false;
      if (error === null) {
        this.#synced = Math.max(this.#synced, below);
        this.stats.syncs += 1;
        this.#resolveFlushes();
        this.pump();
      } else {
        this.fail(error, true);
      }
    });
  }

  #resolveFlushes(): void {
    for (
      let first = this.#pendingFlushes[0];
      first !== undefined && first.below <= this.#synced;
      first = this.#pendingFlushes[0]
    ) {
      this.#pendingFlushes.shift();
      first.resolve();
    }
  }

  #giveUp(error: Error, fatal: boolean): void {
    this.#failure = undefined;
    const batches = this.#inFlight;
    this.#inFlight = [];
    const flushes = this.#pendingFlushes;
    this.#pendingFlushes = [];
    this.#source.failed(error, fatal, batches);
    for (const flush of flushes) flush.reject(error);
  }
}

function isBeingWritten(batch: Batch): boolean {
  return batch.state === 'writing';
}
