import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import {
  checkEntry,
  ENTRY_HEADER_BYTES,
  type Checkpoint,
  type Journal,
  type JournalListener,
  type JournalSpace,
  type JournalStats,
  type Position,
} from '../../core/ports/journal.ts';
import { emptyImage, EntryTable, type MemoryEntry, type MemoryImage } from './entry-table.ts';
import { assertPositionRises } from '../../core/ports/invariants.ts';

const DEFAULT_EXTENT_BYTES = 1 << 20;

/** The options let tests inject failures and control when commits happen. */
export interface MemoryJournalOptions {
  /** What an earlier journal left behind, from `crash` or `image`. */
  readonly image?: MemoryImage;
  /** The extent size. The default is small, so that tests cross extent boundaries. Ignored when `image` is given. */
  readonly extentBytes?: number;
  /** With a clock, each commit takes `commitDelayMs` on it. Without one, a commit runs as a microtask. */
  readonly clock?: Clock;
  readonly commitDelayMs?: number;
  /** `peek` finds only this many of the newest bytes. By default it finds all. */
  readonly peekBytesMax?: number;
  readonly faults?: MemoryFaults;
}

/** Injected failures. They can be set at any time, even while the journal is running. */
export interface MemoryFaults {
  /** While this is true, nothing is committed except by an explicit call of `commit`. */
  holdCommits?: boolean;
  /** The next group fails with this error instead of committing. Used once. */
  failNextGroup?: BrokerError | undefined;
  /** The next checkpoint rejects with this error and changes nothing. Used once. */
  failNextCheckpoint?: BrokerError | undefined;
  /** The next read rejects with this error. Used once. */
  failNextRead?: BrokerError | undefined;
  /** Raises the resource alarm that the disk journal raises when its disk is nearly full. */
  lowSpace?: boolean;
  /** The room for moves during that alarm. Default: none. */
  moveRoomBytes?: number;
  /** Reports the journal as broken, as after a disk error. */
  broken?: boolean;
}

/**
 * A journal in memory, with the guarantees of the disk journal except that nothing survives the process. Commits run as
 * microtasks, on a clock or on request, so a test can decide what is durable when it calls `crash`.
 */
export class MemoryJournal implements Journal {
  readonly extentBytes: number;
  readonly faults: MemoryFaults;
  readonly #clock: Clock | undefined;
  readonly #commitDelayMs: number;
  readonly #peekBytesMax: number;
  readonly #entries: EntryTable;
  #checkpoints: readonly Checkpoint[];
  #pending: MemoryEntry[] = [];
  #next: Position;
  /**
   * All entries below this position are durable. Committed entries after it are unsynced, and a crash may lose them.
   */
  #durable: Position;
  #listener: JournalListener | undefined;
  #state: 'opened' | 'running' | 'closed' | 'crashed' = 'opened';
  #scheduled = false;
  #timer: Timer | undefined;
  #pendingFlushes: {
    readonly below: Position;
    readonly resolve: () => void;
    readonly reject: (e: BrokerError) => void;
  }[] = [];
  #discards: { readonly extent: number; readonly after: Position }[] = [];
  #stats = { entries: 0, bytes: 0, groups: 0, syncs: 0, commitMsMax: 0 };

  constructor(options: MemoryJournalOptions = {}) {
    const image = options.image ?? emptyImage(options.extentBytes ?? DEFAULT_EXTENT_BYTES);
    this.extentBytes = image.extentBytes;
    this.faults = options.faults ?? {};
    this.#clock = options.clock;
    this.#commitDelayMs = options.commitDelayMs ?? 0;
    this.#peekBytesMax = options.peekBytesMax ?? Number.POSITIVE_INFINITY;
    this.#entries = new EntryTable(image);
    this.#checkpoints = image.checkpoints;
    this.#next = image.nextExtent * image.extentBytes;
    this.#durable = this.#next;
  }

  get position(): Position {
    return this.#next;
  }

  async checkpoint(): Promise<Checkpoint | undefined> {
    await Promise.resolve();
    return this.#checkpoints.at(-1);
  }

  async replay(from: Position, visit: (position: Position, payload: Uint8Array) => void): Promise<void> {
    await Promise.resolve();
    for (const entry of this.#entries.from(from)) {
      visit(entry.position + ENTRY_HEADER_BYTES, entry.bytes.subarray(ENTRY_HEADER_BYTES));
    }
  }

  start(listener: JournalListener): void {
    if (this.#state !== 'opened') return;
    this.#listener = listener;
    this.#state = 'running';
  }

  append(bytes: Uint8Array, needsSync: boolean): Position {
    if (this.#state !== 'running')
      throw new BrokerError('unavailable', 'The journal is not open for writing');
    checkEntry(bytes);
    const used = this.#next % this.extentBytes;
    if (used > 0 && used + bytes.byteLength > this.extentBytes) this.#next += this.extentBytes - used;
    const position = this.#next;
    assertPositionRises(position, this.#entries.end);
    this.#pending.push({ position, bytes, needsSync });
    const oversized = bytes.byteLength > this.extentBytes;
    this.#next = position + bytes.byteLength;
    // An entry larger than an extent shares its last extent with no other entry.
    if (oversized) this.#next = Math.ceil(this.#next / this.extentBytes) * this.extentBytes;
    this.#stats.entries += 1;
    this.#stats.bytes += bytes.byteLength;
    this.#schedule();
    return position + ENTRY_HEADER_BYTES;
  }

  peek(position: Position, length: number): Uint8Array | undefined {
    if (position < this.#next - this.#peekBytesMax) return undefined;
    return this.#entries.bytes(position, length) ?? bytesOf(this.#pending, position, length);
  }

  async read(position: Position, length: number): Promise<Uint8Array> {
    await Promise.resolve();
    const fault = this.faults.failNextRead;
    if (fault !== undefined) {
      this.faults.failNextRead = undefined;
      throw fault;
    }
    const found = this.#entries.bytes(position, length) ?? bytesOf(this.#pending, position, length);
    if (found === undefined) {
      throw new BrokerError(
        'internal',
        `Cannot read ${length} bytes at position ${position}: the journal does not contain that range`,
      );
    }
    return found;
  }

  flush(): Promise<void> {
    if (this.#pending.length === 0) {
      this.#markDurable(this.#next);
      return Promise.resolve();
    }
    const below = this.#next;
    const pendingFlush = new Promise<void>((resolve, reject) =>
      this.#pendingFlushes.push({ below, resolve, reject }),
    );
    this.#schedule();
    return pendingFlush;
  }

  async writeCheckpoint(position: Position, parts: readonly Uint8Array[]): Promise<void> {
    // Copied now: the caller may reuse its buffers as soon as the call returned.
    const data = Buffer.concat(parts);
    await this.flush();
    const fault = this.faults.failNextCheckpoint;
    if (fault !== undefined) {
      this.faults.failNextCheckpoint = undefined;
      throw fault;
    }
    if (this.#state === 'crashed')
      throw new BrokerError('unavailable', 'The in-memory journal is no longer available');
    this.#checkpoints = [{ position, data }];
    this.#freeExtents();
  }

  extents(): readonly number[] {
    return this.#entries.extents();
  }

  discard(extents: readonly number[]): void {
    for (const extent of extents) this.#discards.push({ extent, after: this.#next });
    this.#freeExtents();
  }

  get broken(): boolean {
    return this.faults.broken === true;
  }

  get resourceAlarm(): string | undefined {
    return this.faults.lowSpace === true ? 'the disk is nearly full (see STORE_MIN_FREE_BYTES)' : undefined;
  }

  get moveRoomBytes(): number {
    return this.faults.moveRoomBytes ?? 0;
  }

  /** Tells the listener that space is low, as the disk journal does every second while it is. */
  reportLackOfSpace(): void {
    this.#listener?.lacksSpace?.();
  }

  space(): JournalSpace {
    return {
      freeBytes: Number.MAX_SAFE_INTEGER,
      usedBytes: this.#entries.usedBytes,
    };
  }

  stats(): JournalStats {
    return { ...this.#stats };
  }

  async close(): Promise<void> {
    if (this.#state === 'closed' || this.#state === 'crashed') return;
    this.commit();
    this.#state = 'closed';
    this.#timer?.cancel();
    this.#listener = undefined;
    await Promise.resolve();
  }

  /** Commits the oldest `entries` queued entries, by default all of them, as one group. */
  commit(entries = Infinity): void {
    if (this.#state !== 'running' || this.#pending.length === 0) return;
    const fault = this.faults.failNextGroup;
    if (fault !== undefined) {
      this.faults.failNextGroup = undefined;
      this.#lose(this.#pending.splice(0), fault);
      return;
    }
    const group = this.#pending.splice(0, entries);
    this.#entries.add(group);
    this.#stats.groups += 1;
    const end = this.#pending[0]?.position ?? this.#next;
    const due = this.#pendingFlushes.filter(({ below }) => below <= end);
    this.#pendingFlushes = this.#pendingFlushes.filter(({ below }) => below > end);
    if (group.some((entry) => entry.needsSync) || due.length > 0) this.#markDurable(end);
    this.#listener?.committed(end);
    for (const pendingFlush of due) pendingFlush.resolve();
  }

  /**
   * Simulates a power failure. Returns what a disk would then hold: all durable entries, and a prefix of the later ones
   * that `seed` chooses. This journal calls no listener and resolves no flush afterwards.
   */
  crash(seed = 0): MemoryImage {
    this.#state = 'crashed';
    this.#listener = undefined;
    this.#timer?.cancel();
    const loose = [...this.#entries.from(this.#durable), ...this.#pending];
    const kept = loose.slice(0, seed === 0 ? 0 : Math.abs(seed) % (loose.length + 1));
    return this.#entries.image(this.#durable, kept, this.#checkpoints, this.#next);
  }

  /** Returns the journal's whole content, from which a second journal can be opened after `close`. */
  image(): MemoryImage {
    return this.#entries.image(this.#next, [], this.#checkpoints, this.#next);
  }

  #schedule(): void {
    if (this.#scheduled || this.faults.holdCommits === true) return;
    this.#scheduled = true;
    const run = (): void => {
      this.#scheduled = false;
      this.#timer = undefined;
      if (this.faults.holdCommits !== true) this.commit();
    };
    if (this.#clock === undefined) queueMicrotask(run);
    else this.#timer = this.#clock.after(this.#commitDelayMs, run);
  }

  #lose(group: readonly MemoryEntry[], error: BrokerError): void {
    const from = group[0]?.position ?? this.#next;
    // As on disk, writing continues in a new extent after a loss, so that no position is used twice.
    this.#next = (Math.floor((this.#next - 1) / this.extentBytes) + 1) * this.extentBytes;
    this.#discards = [];
    this.#listener?.lost(from, error);
    const due = this.#pendingFlushes;
    this.#pendingFlushes = [];
    for (const pendingFlush of due) pendingFlush.reject(error);
  }

  #markDurable(below: Position): void {
    if (this.#durable === below) return;
    this.#durable = below;
    this.#stats.syncs += 1;
    this.#freeExtents();
  }

  #freeExtents(): void {
    const checkpointed = this.#checkpoints.at(-1)?.position ?? 0;
    this.#discards = this.#discards.filter(({ extent, after }) => {
      const ready = after <= this.#durable && (extent + 1) * this.extentBytes <= checkpointed;
      if (ready) this.#entries.drop(extent);
      return !ready;
    });
  }
}

export function createMemoryJournal(options: MemoryJournalOptions = {}): MemoryJournal {
  return new MemoryJournal(options);
}

function bytesOf(
  entries: readonly MemoryEntry[],
  position: Position,
  length: number,
): Uint8Array | undefined {
  for (const entry of entries) {
    const at = position - entry.position;
    if (at >= ENTRY_HEADER_BYTES && at + length <= entry.bytes.byteLength)
      return entry.bytes.subarray(at, at + length);
  }
  return undefined;
}
