import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Loan } from '../../base/memory/loan.ts';
import { BrokerError } from '../../core/errors.ts';
import {
  checkEntry,
  type Checkpoint,
  type Journal,
  type JournalListener,
  type JournalSpace,
  type JournalStats,
  type Position,
} from '../../core/ports/journal.ts';
import { Arenas } from '../recent/arenas.ts';
import { Checkpoints } from './checkpoints.ts';
import type { DirectoryLock, FileLayer } from './files/file-layer.ts';
import { raiseFormat } from './format.ts';
import { Reader } from './read/reader.ts';
import { ReadDemand } from '../recent/read-demand.ts';
import { RecentBytes } from '../recent/recent-bytes.ts';
import { damageError, scanLog, settleLog } from './recovery/recovery.ts';
import { RECOVERY_RESERVE_BYTES_MAX, RecoveryReserve } from './write/recovery-reserve.ts';
import { isFull, keepReserve } from './write/reserve.ts';
import type { FoundSegment } from './recovery/scan.ts';
import { SegmentStore, type Segment } from './segments.ts';
import { DescriptorWatch, lacksDescriptor } from './write/descriptors.ts';
import { SpaceWatch } from './write/space.ts';
import { VerifiedReads } from './read/verified-reads.ts';
import { Writer } from './write/writer.ts';

/** Sends are refused while more than this many bytes wait to be written. */
const PENDING_BYTES_MAX = 256 << 20;
/** How many freed segment files are kept for reuse. */
const SPARES_MAX = 8;
/** Spare files that remain once less than half a segment has been written in `REST_MS`. */
const SPARES_AT_REST = 1;
const REST_MS = 10_000;
/** A cached block is freed when it was not read for one or two such periods. */
const CACHE_PERIOD_MS = 10_000;
/** After a period with fewer new bytes, only so many of the newest stay in memory. */
const RECENT_BYTES_AT_REST = 1 << 20;
/** The share of an extent that the recovery reserve holds for preallocation and compaction, beyond the listener's estimate. */
const RESERVE_MARGIN_SHARE = 1 / 16;

export interface DiskJournalParts {
  readonly directory: string;
  readonly files: FileLayer;
  readonly lock: DirectoryLock;
  readonly extentBytes: number;
  readonly epoch: number;
  readonly found: readonly FoundSegment[];
  readonly sync: 'always' | 'interval';
  readonly syncIntervalMs: number;
  readonly minFreeBytes: number;
  readonly freshBytesMax: number;
  readonly readCacheBytesMax?: number | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** The journal in a directory. docs/storage.md describes its files, and docs/adr/ gives the reasons. */
export class DiskJournal implements Journal {
  readonly extentBytes: number;
  readonly givesCheckpointAway = true;
  readonly detectsDamage = true;
  readonly #options: DiskJournalParts;
  readonly #segments: SegmentStore;
  readonly #recent: RecentBytes;
  readonly #arenas = new Arenas();
  readonly #reader: Reader;
  readonly #checkpoints: Checkpoints;
  readonly #space: SpaceWatch;
  readonly #descriptors: DescriptorWatch;
  readonly #reserve: RecoveryReserve;
  /** Undefined until the log has been replayed. */
  #writer: Writer | undefined;
  #logEnd: Position = 0;
  #checkpointing: Promise<void> = Promise.resolve();
  /** Discarded segments, kept until the log is durable up to `after` and the oldest checkpoint is newer. */
  #discarded: { readonly segment: Segment; readonly after: Position }[] = [];
  #listener: JournalListener | undefined;
  /** The last commit or checkpoint ran out of space. A quota can cause that despite reported free space. */
  #commitFailed = false;
  #checkpointFailed = false;
  /** The recovery reserve has been released, and sends must not use its space. */
  #usesReserve = false;
  /** When the journal last grew by half a segment, and how many bytes had been written by then. */
  #busy = { at: 0, bytes: 0 };
  /** When unused caches were last released, and how many bytes had been written by then. */
  #cachesReleased = { at: 0, bytes: 0 };
  /** A backlog can grow much within one poll interval, so the reserve is also checked when the journal passes this position. */
  #reserveDueAt: Position = 0;
  #closing: Promise<void> | undefined;

  constructor(parts: DiskJournalParts) {
    this.#options = parts;
    const { directory, files, extentBytes, epoch, log, clock, minFreeBytes } = parts;
    this.extentBytes = extentBytes;
    this.#segments = new SegmentStore({ directory, files, extentBytes, epoch, sparesMax: SPARES_MAX, log });
    this.#recent = new RecentBytes(parts.freshBytesMax, this.#arenas, new ReadDemand());
    this.#reader = new Reader(
      new VerifiedReads({ segments: this.#segments, files, directory }),
      this.#recent,
      extentBytes,
      parts.readCacheBytesMax,
    );
    this.#segments.onFreed = (segment) => this.#reader.forget(segment);
    this.#checkpoints = new Checkpoints(files, directory, log);
    this.#space = new SpaceWatch({
      files,
      directory,
      minFreeBytes,
      clock,
      log,
      appended: () => this.#writer,
      onChange: (low) => this.#segments.keepSpares(!low && !this.#usesReserve),
      onLow: () => this.#listener?.lacksSpace?.(),
      onPolled: () => {
        void this.#descriptors.check();
        this.#tick();
      },
    });
    this.#descriptors = new DescriptorWatch(files, directory, log);
    this.#reserve = new RecoveryReserve(files, directory);
    this.#busy.at = clock.now();
  }

  get position(): Position {
    return this.#writer?.position ?? this.#logEnd;
  }

  checkpoint(): Promise<Checkpoint | undefined> {
    return this.#checkpoints.load();
  }

  async replay(from: Position, visit: (position: Position, payload: Uint8Array) => void): Promise<void> {
    const { files, directory, found, log, clock, extentBytes, epoch } = this.#options;
    const began = clock.now();
    const scan = await scanLog(files, found, from, visit);
    if (scan.damage !== undefined) throw damageError(directory, scan.damage);
    const settles = clock.now();
    await settleLog(files, directory, scan, log);
    await keepReserve(files, directory);
    log.debug('Replayed the journal', {
      entries: scan.entries,
      readMs: settles - began,
      rewrittenBytes: scan.logEnd - scan.syncedBelow,
      rewriteMs: clock.now() - settles,
    });
    this.#segments.adoptSpares(await files.list(directory));
    let nextExtent = Math.ceil(scan.logEnd / extentBytes);
    for (const [index, segment] of found.entries()) {
      const adopted = this.#segments.adopt(segment.extent, segment.epoch, segment.size);
      nextExtent = Math.max(nextExtent, adopted.extent + adopted.extents);
      if (scan.empty.includes(segment)) this.#segments.forget(adopted);
      for (const end of [scan.logEnd, found[index + 1]?.logEnd ?? 0])
        if (end > adopted.start && end < adopted.end) adopted.end = end;
    }
    this.#reader.writtenBefore = scan.logEnd;
    this.#logEnd = scan.logEnd;
    this.#writer = new Writer({
      segments: this.#segments,
      recent: this.#recent,
      arenas: this.#arenas,
      extentBytes,
      epoch,
      nextExtent,
      logEnd: scan.logEnd,
      sync: this.#options.sync,
      syncIntervalMs: this.#options.syncIntervalMs,
      clock: this.#options.clock,
      log,
      onFailed: (error) => {
        if (lacksDescriptor(error)) {
          this.#descriptors.exhausted();
          return;
        }
        this.#commitFailed = true;
        this.#space.full();
      },
    });
    await this.#space.start();
  }

  start(listener: JournalListener): void {
    if (this.#writer === undefined)
      throw new BrokerError('internal', 'The journal must be replayed before it starts');
    this.#writer.start({
      committed: (below) => {
        this.#commitFailed = false;
        listener.committed(below);
        if (this.#discarded.length > 0) this.#freeDiscarded();
        if (below < this.#reserveDueAt) return;
        this.#growReserve();
        this.#space.checkIfNearlyLow();
      },
      lost: (from, error) => {
        for (const { segment } of this.#discarded.splice(0)) segment.discarded.clear();
        listener.lost(from, error);
      },
    });
    this.#listener = listener;
  }

  arena(bytes: number, former: Buffer): Buffer {
    return this.#arenas.take(bytes, former);
  }

  append(entry: Uint8Array, needsSync: boolean): Position {
    if (this.#writer === undefined)
      throw new BrokerError('unavailable', 'The journal is not open for writing');
    checkEntry(entry);
    return this.#writer.append(entry, needsSync);
  }

  peek(position: Position, length: number, isBorrowed?: boolean): Uint8Array | undefined {
    return this.#reader.peek(position, length, isBorrowed);
  }

  lend(position: Position, length: number, loan: Loan): Uint8Array | undefined {
    return this.#reader.lend(position, length, loan);
  }

  read(position: Position, length: number, isStreaming?: boolean): Promise<Uint8Array> {
    return this.#reader.read(position, length, isStreaming);
  }

  scan(position: Position, length: number): Promise<Uint8Array> {
    return this.#reader.scan(position, length);
  }

  async flush(): Promise<void> {
    await this.#writer?.flush();
    if (this.#discarded.length === 0) return;
    this.#freeDiscarded();
    // The caller may need the room for its next write.
    if (this.#usesReserve) await this.#segments.idle();
  }

  raiseFormat(format: number): Promise<void> {
    const write = this.#checkpointing.then(() =>
      raiseFormat(this.#options.files, this.#options.directory, format),
    );
    this.#checkpointing = write.catch(() => undefined);
    return write;
  }

  writeCheckpoint(position: Position, parts: readonly Uint8Array[]): Promise<void> {
    const bytes = parts.reduce((sum, part) => sum + part.byteLength, 0);
    return this.streamCheckpoint(position, bytes, parts);
  }

  streamCheckpoint(position: Position, bytes: number, parts: Iterable<Uint8Array>): Promise<void> {
    const write = this.#checkpointing.then(async () => {
      await this.flush();
      await this.#checkpoints.write(position, bytes, parts, this.#space.low || this.#usesReserve ? 1 : 2);
      this.#checkpointFailed = false;
      this.#freeDiscarded();
      // Only now: until a checkpoint covers them, consumed messages still need their part of the reserve.
      await this.#reserve.shrink(2 * this.#reserveBytes());
      // A start on a full disk may have used up the startup reserve.
      await keepReserve(this.#options.files, this.#options.directory);
    });
    this.#checkpointing = write.catch((error: unknown) => {
      if (lacksDescriptor(error)) this.#descriptors.exhausted();
      if (!isFull(error)) return;
      this.#checkpointFailed = true;
      this.#space.full();
    });
    return write;
  }

  extents(): readonly number[] {
    return this.#segments.extents();
  }

  discard(extents: readonly number[]): void {
    if (this.#writer?.refuses === true) return;
    const after = this.position;
    for (const extent of extents) {
      const segment = this.#segments.at(extent * this.extentBytes);
      if (segment === undefined || segment.discarded.has(extent)) continue;
      segment.discarded.add(extent);
      if (segment.discarded.size === segment.extents) this.#discarded.push({ segment, after });
    }
    this.#freeDiscarded();
  }

  extentsFreedWith(extent: number): readonly number[] {
    const segment = this.#segments.at(extent * this.extentBytes);
    return segment === undefined
      ? [extent]
      : Array.from({ length: segment.extents }, (_, i) => segment.extent + i);
  }

  async withRoom(work: () => Promise<void>, { newExtent }: { readonly newExtent: boolean }): Promise<void> {
    this.#usesReserve = this.#isFull(RECOVERY_RESERVE_BYTES_MAX);
    try {
      if (this.#usesReserve) {
        await this.#reserve.shrink(0);
        this.#checkpointing = this.#checkpointing
          .then(() => this.#checkpoints.dropFallback())
          .catch(() => undefined);
        await this.#checkpointing;
        this.#segments.keepSpares(false);
        this.#segments.trimSpares(0);
        await this.#segments.idle();
        this.#writer?.resume();
      }
      if (newExtent) this.#writer?.endExtent();
      await work();
      await this.#segments.idle();
    } finally {
      this.#usesReserve = false;
      this.#segments.keepSpares(!this.#space.low);
    }
  }

  space(): JournalSpace {
    return {
      freeBytes: this.#space.freeBytes,
      usedBytes: this.#segments.usedBytes + this.#checkpoints.usedBytes,
    };
  }

  get broken(): boolean {
    return this.#writer?.broken === true;
  }

  get resourceAlarm(): string | undefined {
    if (this.broken) return 'the store has failed after a disk error';
    if (this.#descriptors.isExhausted) return 'the process has no free file descriptor (see ulimit -n)';
    if (this.#space.low || this.#usesReserve) return 'the disk is nearly full (see STORE_MIN_FREE_BYTES)';
    return (this.#writer?.pendingBytes ?? 0) > PENDING_BYTES_MAX
      ? 'the disk cannot keep up with writes'
      : undefined;
  }

  get moveRoomBytes(): number {
    const isSlow = (this.#writer?.pendingBytes ?? 0) > PENDING_BYTES_MAX;
    const isFailing = this.broken || this.#commitFailed || this.#descriptors.isExhausted;
    return isFailing || this.#usesReserve || isSlow ? 0 : this.#space.moveRoomBytes;
  }

  stats(): JournalStats {
    const commits = this.#writer?.commits ?? { groups: 0, syncs: 0, commitMsMax: 0 };
    return { ...commits, entries: this.#writer?.entries ?? 0, bytes: this.#writer?.bytes ?? 0 };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#checkpointing;
    await this.#writer?.close();
    await this.#space.stop();
    await this.#reserve.idle();
    await this.#segments.close();
    await this.#options.lock.release();
  }

  #tick(): void {
    if (this.#listener === undefined || this.#closing !== undefined || this.broken) return;
    const now = this.#options.clock.now();
    const bytes = this.#writer?.bytes ?? 0;
    if (bytes - this.#busy.bytes >= this.extentBytes / 2) this.#busy = { at: now, bytes };
    if (now - this.#busy.at >= REST_MS) this.#segments.trimSpares(SPARES_AT_REST);
    if (now - this.#cachesReleased.at >= CACHE_PERIOD_MS) this.#releaseCaches(now, bytes);
    this.#growReserve();
    if (this.#space.low || this.#descriptors.isExhausted) return;
    // Without a free-space threshold, a full disk never counts as low.
    if (this.#isFull(this.extentBytes * RESERVE_MARGIN_SHARE)) this.#listener.lacksSpace?.();
    else this.#listener.tick?.();
  }

  #releaseCaches(now: number, writtenBytes: number): void {
    this.#reader.releaseUnused();
    if (writtenBytes - this.#cachesReleased.bytes < RECENT_BYTES_AT_REST) {
      this.#recent.trim(this.#writer?.synced ?? 0, RECENT_BYTES_AT_REST);
      this.#arenas.releaseSpares();
    } else this.#arenas.releaseUnusedSpares();
    this.#cachesReleased = { at: now, bytes: writtenBytes };
  }

  /** Whether a write has just failed, or `bytes` would not fit. */
  #isFull(bytes: number): boolean {
    return this.#commitFailed || this.#checkpointFailed || this.#space.freeBytes < bytes;
  }

  /** The size that the recovery reserve should have. A store that holds next to nothing has nothing to free. */
  #reserveBytes(): number {
    const margin = Math.ceil(this.extentBytes * RESERVE_MARGIN_SHARE);
    const estimate = this.#listener?.recoveryBytes?.();
    if (estimate === undefined || this.#segments.usedBytes < margin) return 0;
    return Math.min(RECOVERY_RESERVE_BYTES_MAX, margin + Math.ceil(estimate / margin) * margin);
  }

  #growReserve(): void {
    const margin = Math.ceil(this.extentBytes * RESERVE_MARGIN_SHARE);
    this.#reserveDueAt = this.position + 2 * margin;
    if (this.#usesReserve || this.#closing !== undefined) return;
    this.#reserve.grow(this.#reserveBytes(), this.#space.freeBytes - margin).catch((error: unknown) => {
      this.#options.log.warn('Failed to reserve disk space for recovering from a full disk', {
        error: String(error),
      });
    });
  }

  #freeDiscarded(): void {
    const synced = this.#writer?.synced ?? 0;
    const oldest = this.#checkpoints.oldest;
    this.#discarded = this.#discarded.filter(({ segment, after }) => {
      const end = (segment.extent + segment.extents) * this.extentBytes;
      if (after > synced || end > oldest) return true;
      this.#segments.free(segment);
      return false;
    });
  }
}
