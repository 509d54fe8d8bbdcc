import type { DurationHistogram } from '../../base/duration-histogram.ts';
import type { Loan } from '../../base/memory/loan.ts';
import { BrokerError } from '../errors.ts';

/**
 * A byte offset in the journal: an increasing integer below 2^53 that is never reused. Position p is in
 * extent floor(p / extentBytes). An entry crosses an extent boundary only if it is larger than an extent.
 */
export type Position = number;

/** Bytes an entry buffer leaves free at its start; the journal writes its own header there. */
export const ENTRY_HEADER_BYTES = 24;

/** Throws when an entry has no room for its header: at the end of the log it would never be committed. */
export function checkEntry(entry: Uint8Array): void {
  if (entry.length < ENTRY_HEADER_BYTES)
    throw new BrokerError('invalid-argument', 'A journal entry must leave room for its header');
}

/** Stored bytes are not what was written, or are missing. Unlike other read errors, this one will not go away on a retry. */
export class DamagedBytes extends BrokerError {
  /** Completes the sentence "The message is damaged: ...". */
  readonly reason: string;
  /** Where the operator finds a copy of the bytes; undefined when there is none. */
  readonly kept: { readonly file: string; readonly offset: number } | undefined;
  /** The damaged bytes, if they are available. */
  readonly bytes: Uint8Array | undefined;

  constructor(reason: string, kept?: DamagedBytes['kept'], bytes?: Uint8Array) {
    super('internal', `A stored message is damaged: ${reason}`);
    this.reason = reason;
    this.kept = kept;
    this.bytes = bytes;
  }
}

export interface JournalListener {
  /** Synced entries below this position are durable, unsynced ones written. Called per group, in order. */
  committed(below: Position): void;
  /**
   * The entries appended so far at or above `from` have failed. Later appends may succeed at new positions,
   * and once one of them is durable, the failed entries are gone permanently. If the process ends before
   * that, a restart may still find the first of them: as with any failed call, the outcome is unknown.
   */
  lost(from: Position, error: BrokerError): void;
  /** Called repeatedly while space is short. The listener should free what it can. */
  lacksSpace?(): void;
  /** Called about once a second while space is not short, by a journal that should shrink when nothing is being written. */
  tick?(): void;
  /** An estimate of the bytes that acknowledging every message and then writing a checkpoint would take. */
  recoveryBytes?(): number;
  /** Whether the uncommitted entries are worth holding back for longer than a few ms, to share a later commit. */
  mayDelay?(): boolean;
}

/** A consistent image of the state after all entries below `position`. */
export interface Checkpoint {
  readonly position: Position;
  readonly data: Uint8Array;
}

/** Read only at scrape time, because computing it may scan the whole store. */
export interface JournalSpace {
  readonly freeBytes: number;
  readonly usedBytes: number;
}

/** Plain counters, read at scrape time. */
export interface JournalStats {
  readonly entries: number;
  readonly bytes: number;
  readonly groups: number;
  readonly syncs: number;
  /** The longest commit so far. */
  readonly commitMsMax: number;
  /** Absent if the journal has not timed any commit. */
  readonly commitDurations?: DurationHistogram;
}

/** The share of a journal's minimum free space that moves leave for settlements and checkpoints. */
export const MOVE_FLOOR_SHARE = 1 / 4;

/**
 * An append-only log of atomic entries, and the broker's only durable storage. Call `checkpoint`, `replay`
 * and `start` first, and `close` last. Only misuse, such as `append` after `close`, and an
 * `InvariantViolation` throw synchronously.
 */
export interface Journal {
  readonly extentBytes: number;
  /**
   * The end of the log: earlier appends are below it, and later ones at or above it. A checkpoint written for
   * this position covers all earlier appends.
   */
  readonly position: Position;
  /** The text of the resource alarm, if any. It blocks sends but not settlements. Read on every send. */
  readonly resourceAlarm: string | undefined;
  /** The bytes that moves of stored messages may still write during the alarm. None unless low space is its only cause. */
  readonly moveRoomBytes: number;
  /** The journal has failed and writes nothing until it is reopened. */
  readonly broken: boolean;

  /** The caller may keep and modify the data that `checkpoint` returns. */
  readonly givesCheckpointAway?: boolean;
  /** `read` may reject with `DamagedBytes`. */
  readonly detectsDamage?: boolean;
  /** An unsynced entry is durable too once it is committed. */
  readonly syncsEveryCommit?: boolean;

  /** The newest intact checkpoint, or undefined. */
  checkpoint(): Promise<Checkpoint | undefined>;
  /** Visits each complete entry from `from` on, in order, with its payload and the payload's position. */
  replay(from: Position, visit: (position: Position, payload: Uint8Array) => void): Promise<void>;
  /** While `replay` follows another leader: visits the last entries that it has read, but holds back because they may still be voided. */
  visitHeldBack?(visit: (position: Position, payload: Uint8Array) => void): void;
  /** Opens for writing. */
  start(listener: JournalListener): void;

  /**
   * Allocates an arena of `bytes` for entries and takes back `former`, the previous one. The journal reuses
   * arenas, so everything in `former` must have been appended and may be read only through the journal.
   */
  arena?(bytes: number, former: Buffer): Buffer;

  /**
   * Queues one entry: ENTRY_HEADER_BYTES of free space, then the payload. Returns the payload's position. The
   * journal owns the buffer from now on, and it must not change. After a crash, the entry is whole or absent.
   * A synced (`synced`) entry is durable once `committed` passes it. An unsynced one joins the next commit,
   * or is written without a sync within a few ms.
   */
  append(entry: Uint8Array, synced: boolean): Position;

  /**
   * The bytes at [position, position + length) when they are in memory, else undefined. The view is read-only. With `isBorrowed`, the
   * caller copies it at once, so the journal may reuse its memory.
   */
  peek(position: Position, length: number, isBorrowed?: boolean): Uint8Array | undefined;
  /** Like `peek`, for a view that stays valid until the loan ends. Undefined unless the loan can take the buffer that has the bytes. */
  lend?(position: Position, length: number, loan: Loan): Uint8Array | undefined;
  /**
   * Reads from the store, and reads ahead for `peek`. Never returns bytes that are known to be damaged. With `isStreaming`, the
   * caller will soon need a good part of the megabyte that follows.
   */
  read(position: Position, length: number, isStreaming?: boolean): Promise<Uint8Array>;
  /**
   * Reads written bytes that are needed once, without filling a cache. Returns fewer from the first damage on, which `read` then
   * explains. The next call reuses the memory, and must not begin before this one has ended.
   */
  scan?(position: Position, length: number): Promise<Uint8Array>;
  /** Announces the positions and lengths that an export will read next, in order. */
  readAhead?(bodies: Iterable<readonly [Position, number]>): void;

  /** Resolves when everything appended before is durable. */
  flush(): Promise<void>;
  /** Durably records that only versions which read this format may open the store. Without it, the checkpoints' format says so. */
  raiseFormat?(format: number): Promise<void>;
  /** Tells the journal that a log has index pages. The journal may then keep its own index in a form that is smaller and slower to search. */
  holdsLongLogs?(): void;
  /** Stores a checkpoint atomically, and may delete older ones. Resolves when it is durable. */
  writeCheckpoint(position: Position, parts: readonly Uint8Array[]): Promise<void>;
  /**
   * Like `writeCheckpoint`, but asks for each part only when that part is about to be written. `bytes` is the size of all
   * parts together.
   */
  streamCheckpoint?(position: Position, bytes: number, parts: Iterable<Uint8Array>): Promise<void>;
  /**
   * The non-empty extents, in ascending order. A crash between `discard` and the deletion can leave
   * unreferenced extents in the list, which the caller must discard again.
   */
  extents(): readonly number[];
  /**
   * Releases unreferenced extents below the last checkpoint. The journal may delay the deletion. It cancels
   * pending deletions when entries are lost, because those entries may be what emptied the extents. The
   * caller must then discard them again.
   */
  discard(extents: readonly number[]): void;
  /** The extents that can only be freed together with this one, itself included. Default: each extent is freed by itself. */
  extentsFreedWith?(extent: number): readonly number[];
  /**
   * Runs `work`, which frees extents while space is short. On a full disk the journal first gives up its reserve, so that `work`
   * can write. With `newExtent`, the next entry begins a new extent, so that the current one can be freed too.
   */
  withRoom?(work: () => Promise<void>, options: { readonly newExtent: boolean }): Promise<void>;

  space(): JournalSpace;
  stats(): JournalStats;
  /** Commits what is queued, then closes. */
  close(): Promise<void>;
}
