import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type {
  Checkpoint,
  Journal,
  JournalListener,
  JournalSpace,
  JournalStats,
  Position,
} from '../../core/ports/journal.ts';
import { checkEntry } from '../../core/ports/journal.ts';
import { RecentBytes } from '../recent/recent-bytes.ts';
import type { JournalCache } from './cache.ts';
import { Checkpoints, type LoadedCheckpoint } from './checkpoints.ts';
import { Committer } from './committer.ts';
import { ExtentIndex } from './extent-index.ts';
import { GROUP_HEADER_BYTES } from './group.ts';
import { LogReader, visitEntries, type ReadState } from './log-reader.ts';
import { NewerLeaderError } from './newer-leader-error.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import { keepLeaderPlaced } from './placement.ts';
import { Reader, readPlace } from './reader.ts';
import { fellBehind, Replay, type FencingRecord, type ReplayParts } from './replay.ts';
import { StreamSpace, type SharedStorage } from './stream-space.ts';
import type { FencedStream } from './stream.ts';
import { Writer } from './writer.ts';

/** Senders are refused while more than this many bytes are appended but not committed. */
const PENDING_BYTES_MAX = 64 << 20;
/** How long `close` waits for pending commits and for a running checkpoint. */
const CLOSE_MS = 3_000;
const CLOSE_PURGES_MS = 50;

export interface JetStreamJournalParts {
  readonly stream: FencedStream;
  readonly checkpoints: FencedStream;
  readonly names: JournalNames;
  readonly identity?: JournalIdentity | undefined;
  readonly extentBytes: number;
  readonly cache: JournalCache;
  readonly minFreeBytes: number;
  readonly storage?: SharedStorage | undefined;
  readonly giveUpMs: number;
  readonly placesLeaders?: boolean;
  readonly isPatient?: boolean;
  readonly takenOver: ReplayParts['takenOver'];
  /** Called by `close`. A follower then no longer takes over, and `takenOver` rejects. */
  readonly onClose: () => void;
  readonly onClosed?: () => void;
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly log: Log;
  readonly onFollow: ReplayParts['onFollow'];
  /** Called when another leader has taken over the journal. This instance never commits again. */
  readonly onFenced: (reason: string) => void;
}

/** The journal of one partition, stored in a JetStream stream. docs/adr/0011 specifies the protocol. */
export class JetStreamJournal implements Journal {
  readonly syncsEveryCommit = true;
  readonly extentBytes: number;
  readonly #parts: JetStreamJournalParts;
  readonly #checkpoints: Checkpoints;
  readonly #recent: RecentBytes;
  readonly #index: ExtentIndex;
  readonly #reader: Reader;
  #loaded: LoadedCheckpoint | undefined;
  #fencingRecord: FencingRecord | undefined;
  #writer: Writer | undefined;
  #committer: Committer | undefined;
  /** A known starting point for a replay: the newest checkpoint, or the end of the log when it was opened. */
  #replayFrom: { readonly position: Position; readonly state: ReadState };
  /** Extents that still have a subject in the stream although the index does not refer to them. */
  #leftovers: number[] = [];
  readonly #discardRequested = new Set<number>();
  #discarded: Discarded[] = [];
  #checkpointing: Promise<void> = Promise.resolve();
  /** Resolves when the newest checkpoint is written and the data that it made obsolete is removed. */
  #tidying: Promise<void> = Promise.resolve();
  #purging: Promise<void> = Promise.resolve();
  readonly #space: StreamSpace;
  #placements: readonly Timer[] = [];
  #thinsIndex = false;
  /** Set during the replay. */
  #replaying: { readonly reader: LogReader; readonly from: Position } | undefined;
  #closing: Promise<void> | undefined;

  constructor(parts: JetStreamJournalParts) {
    this.#parts = parts;
    this.extentBytes = parts.extentBytes;
    this.#checkpoints = new Checkpoints({ ...parts, stream: parts.checkpoints });
    this.#recent = new RecentBytes(parts.cache.bytesMax, parts.cache.arenas);
    this.#index = new ExtentIndex(this.extentBytes);
    this.#reader = new Reader(parts, this.#recent, this.#index);
    this.#space = new StreamSpace(parts);
    this.#replayFrom = { position: 0, state: { seq: 1, epoch: 0, end: 0 } };
  }

  get position(): Position {
    return this.#writer?.position ?? this.#replayFrom.position;
  }

  async checkpoint(): Promise<Checkpoint | undefined> {
    this.#loaded = await this.#checkpoints.load();
    if (this.#loaded === undefined) return undefined;
    const { position, replay, data } = this.#loaded;
    this.#replayFrom = { position, state: replay };
    this.#space.checkpointBytes = data.byteLength;
    return { position, data };
  }

  visitHeldBack(visit: (position: Position, payload: Uint8Array) => void): void {
    const { reader, from = 0 } = this.#replaying ?? {};
    for (const groups of reader?.held ?? []) visitEntries(groups, from, visit);
  }

  async replay(from: Position, visit: (position: Position, payload: Uint8Array) => void): Promise<void> {
    const { stream, names, clock, log } = this.#parts;
    const { state } = this.#replayFrom;
    if (this.#loaded !== undefined) this.#index.decode(this.#loaded.index, state.seq);
    this.#loaded = undefined;
    const reader = new LogReader(state, (groups) => {
      for (const { seq, subject, header, payload } of groups) {
        const end = header.start + payload.byteLength - GROUP_HEADER_BYTES;
        this.#index.add({ seq, start: header.start, end }, names.extentOf(subject) ?? 0);
      }
      visitEntries(groups, from, visit);
      if (this.#thinsIndex) this.#index.thinBefore(groups.at(-1)?.seq ?? 0);
    });
    const oldestCheckpoint = (): ReturnType<Checkpoints['readOldest']> => this.#checkpoints.readOldest();
    this.#replaying = { reader, from };
    this.#fencingRecord = await new Replay({ ...this.#parts, oldestCheckpoint }, reader, state.seq).run();
    this.#replaying = undefined;
    const { epoch } = this.#fencingRecord;
    if (reader.skipped > 0)
      log.info('Skipped stream messages that were never committed to the journal', {
        count: reader.skipped,
      });
    this.#replayFrom = { position: reader.end, state: { seq: epoch + 1, epoch, end: reader.end } };
    const [all] = await Promise.all([stream.subjects(), this.#checkpoints.takeOver(epoch)]);
    const subjects = all.flatMap((subject) => names.extentOf(subject) ?? []);
    const known = new Set(this.#index.extents());
    this.#leftovers = subjects.filter((extent) => !known.has(extent));
    const reached = Math.ceil(Math.max(reader.reached, reader.end) / this.extentBytes);
    this.#writer = new Writer({
      recent: this.#recent,
      arenas: this.#parts.cache.arenas,
      extentBytes: this.extentBytes,
      payloadBytesMax: stream.payloadBytesMax,
      // An extent is never reused, even if it holds only void messages.
      nextExtent: [...known, ...subjects].reduce((next, extent) => Math.max(next, extent + 1), reached),
      logEnd: reader.end,
      clock,
    });
    // No earlier leader can write a checkpoint any more, so this shows whether entries were purged before this node
    // read them.
    if (reader.end < this.#checkpoints.oldest) throw fellBehind();
    // NATS may accept two fencing records at once. A leader that answers only from memory would not notice that it was
    // fenced.
    const newest = await stream.last(names.fencingRecord);
    if (newest !== undefined && newest.seq > epoch) throw new NewerLeaderError('the journal');
    // Not awaited, because clients are waiting for the replay to end.
    this.#tidying = this.#checkpoints.tidy();
  }

  start(listener: JournalListener): void {
    const writer = this.#writer;
    const fencingRecord = this.#fencingRecord;
    if (writer === undefined || fencingRecord === undefined)
      throw new BrokerError('internal', 'The journal must be replayed before it starts');
    const { stream, names, giveUpMs, clock, monotonicMs, log, onFenced } = this.#parts;
    const committer = new Committer({
      stream,
      names,
      extentBytes: this.extentBytes,
      identity: this.#parts.identity,
      ...fencingRecord,
      giveUpMs,
      logEnd: this.#replayFrom.position,
      clock,
      monotonicMs,
      log,
      stored: (batch) => batch.place(this.#index),
      committed: (below) => {
        writer.committed(below);
        this.#reader.committed(below);
        if (this.#discarded.length > 0) this.#freeDiscarded();
      },
      failed: (error) => writer.failed(error),
      roomAvailable: () => writer.roomAvailable(),
      resumed: () => writer.resume(),
      fenced: onFenced,
    });
    this.#committer = committer;
    const lost: JournalListener['lost'] = (from, error) => {
      this.#discarded = [];
      this.#discardRequested.clear();
      listener.lost(from, error);
    };
    const mayDelay = (): boolean => listener.mayDelay?.() === true;
    writer.start({ committed: (below) => listener.committed(below), lost, mayDelay }, committer);
    this.#space.start(writer, () => listener.lacksSpace?.());
    if (this.#parts.placesLeaders === true)
      this.#placements = [stream, this.#parts.checkpoints].map((one) => keepLeaderPlaced(one, clock));
  }

  arena(bytes: number, former: Buffer): Buffer {
    return this.#parts.cache.arenas.take(bytes, former);
  }

  append(entry: Uint8Array, synced: boolean): Position {
    if (this.#writer === undefined)
      throw new BrokerError('unavailable', 'The journal is not open for writing');
    checkEntry(entry);
    const position = this.#writer.append(entry, synced);
    this.#parts.storage?.wrote(entry.byteLength);
    return position;
  }

  peek(position: Position, length: number): Uint8Array | undefined {
    return this.#reader.peek(position, length);
  }

  read(position: Position, length: number): Promise<Uint8Array> {
    return this.#reader.read(position, length);
  }

  async flush(): Promise<void> {
    await this.#writer?.flush();
  }

  writeCheckpoint(position: Position, parts: readonly Uint8Array[]): Promise<void> {
    const write = this.#tidying.then(async () => {
      await this.flush();
      const state = await this.#stateAt(position);
      if (this.#thinsIndex) this.#index.thinBefore(state.seq - 1);
      const { extentBytes } = this;
      this.#space.admitCheckpoint(parts);
      await this.#checkpoints.write({ position, replay: state, extentBytes }, this.#index.encode(), parts);
      this.#replayFrom = { position, state };
      this.#freeDiscarded();
    });
    this.#checkpointing = write.catch(() => undefined);
    this.#tidying = write.then(
      () => this.#tidy(),
      () => undefined,
    );
    return write;
  }

  holdsLongLogs(): void {
    this.#thinsIndex = true;
  }

  extents(): readonly number[] {
    return [...this.#index.extents(), ...this.#leftovers].sort((a, b) => a - b);
  }

  discard(extents: readonly number[]): void {
    if (this.#writer?.refuses === true) return;
    const after = this.position;
    for (const extent of extents) {
      if (this.#discardRequested.has(extent)) continue;
      this.#discardRequested.add(extent);
      const { first, last } = this.#index.spanOf(extent);
      let whole = true;
      for (let one = first; one <= last; one++) whole &&= this.#discardRequested.has(one);
      if (whole) this.#discarded.push({ first, last, after });
    }
    this.#freeDiscarded();
  }

  withRoom(work: () => Promise<void>, { newExtent }: { readonly newExtent: boolean }): Promise<void> {
    if (newExtent) this.#writer?.endExtent();
    return work();
  }

  space(): JournalSpace {
    return {
      freeBytes: this.#space.freeBytes,
      usedBytes: this.#index.bytes + this.#checkpoints.usedBytes,
    };
  }

  get broken(): boolean {
    return this.#committer?.fenced === true;
  }

  get resourceAlarm(): string | undefined {
    const alarm = this.#writer?.refusal ?? this.#space.alarm;
    if (alarm !== undefined) return alarm;
    return this.#isSlow ? 'NATS cannot keep up with writes' : undefined;
  }

  get moveRoomBytes(): number {
    return this.#writer?.refusal !== undefined || this.#isSlow ? 0 : this.#space.moveRoomBytes;
  }

  get #isSlow(): boolean {
    const isOverdue = this.#parts.isPatient !== true && this.#committer?.overdue === true;
    return isOverdue || (this.#writer?.pendingBytes ?? 0) > PENDING_BYTES_MAX;
  }

  stats(): JournalStats {
    const commits = this.#committer?.stats ?? { groups: 0, syncs: 0, commitMsMax: 0 };
    return { ...commits, entries: this.#writer?.entries ?? 0, bytes: this.#writer?.bytes ?? 0 };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#space.stop();
    for (const placement of this.#placements) placement.cancel();
    this.#parts.onClose();
    this.#writer?.closing();
    const { clock } = this.#parts;
    const late = new Promise<void>((resolve) => clock.after(CLOSE_MS, resolve));
    await Promise.race([this.flush().catch(() => undefined), late]);
    this.#committer?.close();
    this.#writer?.closed();
    this.#reader.close();
    await Promise.race([this.#checkpointing, late]);
    this.#parts.onClosed?.();
    // The wait is short because the next leader is waiting for this close, and it removes whatever is left.
    await Promise.race([
      Promise.all([this.#purging, this.#tidying]),
      new Promise<void>((resolve) => clock.after(CLOSE_PURGES_MS, resolve)),
    ]);
  }

  /**
   * Returns the reader state from which a replay sees the entries at `position` and later. All earlier entries must be
   * committed.
   */
  async #stateAt(position: Position): Promise<ReadState> {
    if (position === this.#replayFrom.position) return this.#replayFrom.state;
    const place = this.#index.find(position - 1);
    const found =
      place === undefined ? undefined : await readPlace(this.#parts, place).catch(() => undefined);
    if (place === undefined || found === undefined)
      throw new BrokerError('unavailable', 'Cannot read the stream message at which the checkpoint begins');
    const { header } = found;
    return place.end === position
      ? { seq: place.seq + 1, epoch: header.epoch, end: position }
      : { seq: place.seq, epoch: header.epoch, end: header.prev };
  }

  async #tidy(): Promise<void> {
    const { stream, names } = this.#parts;
    await this.#checkpoints.tidy();
    // A replay needs only the fencing records from the oldest checkpoint on. Each older one would pin a whole block of
    // the NATS server's file.
    await stream.purge(names.fencingRecord, this.#checkpoints.oldestEpoch).catch(() => undefined);
  }

  #freeDiscarded(): void {
    const committed = this.#committer?.committed ?? 0;
    const { oldest } = this.#checkpoints;
    this.#discarded = this.#discarded.filter(({ first, last, after }) => {
      if (after > committed || (last + 1) * this.extentBytes > oldest) return true;
      this.#index.drop(first, last);
      this.#reader.forget(first * this.extentBytes, (last + 1) * this.extentBytes);
      for (let extent = first; extent <= last; extent++) this.#discardRequested.delete(extent);
      this.#leftovers = this.#leftovers.filter((extent) => extent !== first);
      this.#purge(first);
      return false;
    });
  }

  /**
   * The purge needs no fencing and may happen at any later time: the log records that nothing refers to the extent, and
   * extents are never reused.
   */
  #purge(extent: number): void {
    const { stream, names, log } = this.#parts;
    this.#purging = this.#purging.then(async () => {
      try {
        await stream.purge(names.extent(extent));
      } catch (error) {
        // `extents` lists it again, so the core will discard it again.
        this.#leftovers.push(extent);
        log.debug('Failed to remove a journal extent; retrying later', {
          extent,
          error: String(error),
        });
      }
    });
  }
}

/** A range of extents to remove once the log is committed up to `after` and the oldest checkpoint is past the range. */
interface Discarded {
  readonly first: number;
  readonly last: number;
  readonly after: Position;
}
