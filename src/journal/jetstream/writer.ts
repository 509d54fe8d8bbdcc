import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import { ENTRY_HEADER_BYTES } from '../../core/ports/journal.ts';
import type { JournalListener, Position } from '../../core/ports/journal.ts';
import type { Arenas } from '../recent/arenas.ts';
import type { RecentBytes } from '../recent/recent-bytes.ts';
import { Batch } from './batch.ts';
import type { Committer } from './committer.ts';
import { GROUP_HEADER_BYTES, GroupKind } from './group.ts';
import { assertPositionRises } from '../../core/ports/invariants.ts';

/** The most entry bytes in one message, unless the server's `max_payload` is lower. */
const BATCH_BYTES_MAX = 512 * 1024;
/**
 * While other batches are in flight, a batch is sent only once it has this size, so that small commits are combined.
 */
const CONCURRENT_BATCH_BYTES_MIN = 256 * 1024;
/**
 * An entry that nobody waits for is held this long in the hope of sharing a message with a synced one. Each message
 * costs work on every server.
 */
const UNSYNCED_DELAY_MS = 10;
/** The longest that it is held while the listener allows that. See `JournalListener.mayDelay`. */
const UNSYNCED_DELAY_MS_MAX = 100;
/** Room for NATS's own headers within `max_payload`. */
const WIRE_BYTES = 1024;

export interface WriterParts {
  readonly recent: RecentBytes;
  readonly arenas: Arenas;
  readonly extentBytes: number;
  readonly payloadBytesMax: number;
  readonly nextExtent: number;
  readonly logEnd: Position;
  readonly clock: Clock;
}

/** Assigns positions to entries and collects them into batches. The positions of lost entries are never reused. */
export class Writer {
  entries = 0;
  bytes = 0;
  readonly #parts: WriterParts;
  readonly #batchBytes: number;
  #committer: Committer | undefined;
  #listener: JournalListener | undefined;
  #state: 'idle' | 'running' | 'closing' | 'closed' = 'idle';
  #next: Position;
  #limit: Position = 0;
  #nextExtent: number;
  /** The end of the last entry that was accepted and not lost. */
  #logEnd: Position;
  #open: Batch | undefined;
  #full: Batch[] = [];
  #pendingBytes = 0;
  #due = false;
  #isTickEndScheduled = false;
  #timer: Timer | undefined;
  /** Set while appends are refused, to the error that caused it. */
  #stall: BrokerError | undefined;
  #refusal = new BrokerError('unavailable', 'Cannot write to the journal');
  #refusedFrom: Position | undefined;
  #pendingFlushes: { below: Position; resolve: () => void; reject: (error: Error) => void }[] = [];

  constructor(parts: WriterParts) {
    this.#parts = parts;
    this.#batchBytes = Math.min(BATCH_BYTES_MAX, parts.payloadBytesMax - GROUP_HEADER_BYTES - WIRE_BYTES);
    this.#nextExtent = parts.nextExtent;
    this.#next = parts.nextExtent * parts.extentBytes;
    this.#logEnd = parts.logEnd;
  }

  get position(): Position {
    return this.#logEnd;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Why appends are refused at the moment, if they are. */
  get refusal(): string | undefined {
    return this.#stall?.message;
  }

  /**
   * Whether an entry appended now would be lost: the writer is stalled, or an earlier refusal has not been reported
   * yet.
   */
  get refuses(): boolean {
    return this.#stall !== undefined || this.#refusedFrom !== undefined;
  }

  start(listener: JournalListener, committer: Committer): void {
    this.#listener = listener;
    this.#committer = committer;
    this.#state = 'running';
  }

  append(entry: Uint8Array, synced: boolean): Position {
    if (this.#state !== 'running')
      throw new BrokerError('unavailable', 'The journal is not open for writing');
    const length = entry.byteLength;
    // A loss is reported from a position on, so an entry after an unreported refusal must be refused too.
    if (this.refuses) return this.#refuse(entry);
    if (this.#next + length > this.#limit) this.#roll(length);
    const position = this.#next;
    stampEntry(entry);
    this.#parts.recent.add(position, entry);
    if (length > this.#batchBytes) this.#addLarge(length);
    else this.#add(length);
    this.entries += 1;
    this.bytes += length;
    this.#pendingBytes += length;
    this.#logEnd = this.#next;
    if (this.#open !== undefined && synced) this.#open.synced = true;
    if (this.#full.length > 0) this.#pump();
    if (synced || this.#open === undefined) this.#sendAtTickEnd();
    else this.#sendAfterDelay();
    return position + ENTRY_HEADER_BYTES;
  }

  /** Resolves when all entries appended so far are committed. */
  async flush(): Promise<void> {
    if (this.#stall !== undefined) throw this.#stall;
    if (this.#state === 'closed') throw new BrokerError('unavailable', 'The journal is closed');
    const below = this.#logEnd;
    if (this.#committer === undefined || this.#committer.committed >= below) return;
    this.#due = this.#open !== undefined;
    this.#pump();
    await new Promise<void>((resolve, reject) => this.#pendingFlushes.push({ below, resolve, reject }));
  }

  committed(below: Position): void {
    this.#pendingBytes = Math.max(0, this.#logEnd - below);
    this.#parts.recent.trim(below);
    this.#listener?.committed(below);
    const due = this.#pendingFlushes;
    if (due.length > 0) {
      this.#pendingFlushes = due.filter((flush) => flush.below > below);
      for (const flush of due) if (flush.below <= below) flush.resolve();
      this.#due = this.#open !== undefined;
    }
    this.#pump();
  }

  roomAvailable(): void {
    this.#pump();
  }

  /** Reports all uncommitted entries as lost, and refuses new ones until `resume`. */
  failed(error: BrokerError): void {
    const end = this.#committer?.committed ?? this.#logEnd;
    const isLost = this.#logEnd > end;
    this.#stall = error;
    this.#refusal = error;
    this.#open = undefined;
    this.#full = [];
    this.#pendingBytes = 0;
    this.#due = false;
    this.#limit = 0;
    this.#logEnd = end;
    this.#parts.recent.drop(end);
    for (const flush of this.#pendingFlushes.splice(0)) flush.reject(error);
    if (isLost) this.#listener?.lost(end, error);
  }

  resume(): void {
    this.#reportRefused();
    this.#stall = undefined;
    this.#limit = 0;
  }

  /** The next entry begins a new extent. */
  endExtent(): void {
    this.#limit = 0;
  }

  /** Stops accepting entries and sends those that are waiting. */
  closing(): void {
    if (this.#state !== 'running') return;
    this.#state = 'closing';
    this.#due = this.#open !== undefined;
    this.#pump();
  }

  closed(): void {
    this.#state = 'closed';
    this.#reportRefused();
    if (this.#committer !== undefined && this.#pendingBytes > 0) {
      // No answer about the entries in flight can come any more, and their callers would wait for ever.
      this.committed(this.#committer.committed);
      this.failed(new BrokerError('unavailable', 'The journal is closed', OUTCOME_UNKNOWN));
    }
    this.#timer?.cancel();
    this.#listener = undefined;
    for (const flush of this.#pendingFlushes.splice(0))
      flush.reject(new BrokerError('unavailable', 'The journal is closed'));
  }

  #add(length: number): void {
    let batch = this.#open;
    if (batch !== undefined && batch.bytes + length > this.#batchBytes) {
      this.#closeBatch();
      batch = undefined;
    }
    batch ??= this.#begin(GroupKind.entries, Math.floor(this.#next / this.#parts.extentBytes));
    batch.end += length;
    batch.entries += 1;
    this.#next = batch.end;
  }

  /** Splits an entry that is too large for one message into parts. */
  #addLarge(length: number): void {
    this.#closeBatch();
    const subject = Math.floor(this.#next / this.#parts.extentBytes);
    for (let at = 0; at < length; at += this.#batchBytes) {
      const isLast = at + this.#batchBytes >= length;
      const batch = this.#begin(
        at === 0 ? GroupKind.first : isLast ? GroupKind.last : GroupKind.middle,
        subject,
      );
      batch.end += Math.min(this.#batchBytes, length - at);
      if (isLast) batch.entries = 1;
      this.#next = batch.end;
      this.#logEnd = batch.end;
      this.#closeBatch();
    }
  }

  #begin(kind: GroupKind, subject: number): Batch {
    const batch = new Batch({ start: this.#next, prev: this.#logEnd, subject, kind }, this.#parts.recent);
    this.#open = batch;
    return batch;
  }

  #roll(length: number): void {
    const { extentBytes } = this.#parts;
    assertPositionRises(this.#nextExtent * extentBytes, this.#logEnd);
    this.#closeBatch();
    const extents = Math.max(1, Math.ceil(length / extentBytes));
    this.#next = this.#nextExtent * extentBytes;
    this.#nextExtent += extents;
    // An entry larger than an extent shares its extents with no other entry, so they can be removed with it.
    this.#limit = extents > 1 ? this.#next + length : this.#nextExtent * extentBytes;
  }

  #closeBatch(): void {
    if (this.#open === undefined) return;
    this.#full.push(this.#open);
    this.#open = undefined;
  }

  #pump(): void {
    const committer = this.#committer;
    if (committer === undefined || this.#stall !== undefined) return;
    while (committer.room) {
      const full = this.#full.shift();
      if (full !== undefined) {
        committer.send(full);
        continue;
      }
      const open = this.#open;
      if (open === undefined || !this.#due) return;
      if (committer.inFlight > 0 && open.bytes < CONCURRENT_BATCH_BYTES_MIN) return;
      this.#open = undefined;
      this.#due = false;
      committer.send(open);
    }
  }

  /** Sends at the end of this event-loop tick, so that all its entries share a batch. */
  #sendAtTickEnd(): void {
    if (this.#isTickEndScheduled) return;
    this.#isTickEndScheduled = true;
    setImmediate(() => {
      this.#isTickEndScheduled = false;
      this.#reportRefused();
      this.#due = this.#open !== undefined;
      this.#pump();
    });
  }

  #sendAfterDelay(totalMs = UNSYNCED_DELAY_MS): void {
    this.#timer ??= this.#parts.clock.after(UNSYNCED_DELAY_MS, () => {
      this.#timer = undefined;
      if (totalMs < UNSYNCED_DELAY_MS_MAX && this.#listener?.mayDelay?.() === true) {
        this.#sendAfterDelay(totalMs + UNSYNCED_DELAY_MS);
        return;
      }
      this.#due = this.#open !== undefined;
      this.#pump();
    });
  }

  /** Assigns a position to an entry that will not be written, so that its loss can be reported. */
  #refuse(entry: Uint8Array): Position {
    const length = entry.byteLength;
    // The arena is never released, because the caller may read the entry again after it hears of the loss.
    this.#parts.arenas.hold(entry.buffer);
    if (this.#next + length > this.#limit) this.#roll(length);
    const position = this.#next;
    this.#next += length;
    this.#refusedFrom ??= position;
    this.#sendAtTickEnd();
    return position + ENTRY_HEADER_BYTES;
  }

  #reportRefused(): void {
    const from = this.#refusedFrom;
    if (from === undefined) return;
    this.#refusedFrom = undefined;
    this.#limit = 0;
    this.#listener?.lost(from, this.#refusal);
  }
}

/**
 * Fills the entry's header with the payload length (4 bytes). An entry needs no checksum, because its message has one.
 */
function stampEntry(entry: Uint8Array): void {
  const length = entry.byteLength - ENTRY_HEADER_BYTES;
  entry.fill(0, 0, ENTRY_HEADER_BYTES);
  entry[0] = length;
  entry[1] = length >>> 8;
  entry[2] = length >>> 16;
  entry[3] = length >>> 24;
}
