import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import { MOVE_FLOOR_SHARE } from '../../core/ports/journal.ts';
import type { FencedStream } from './stream.ts';

const POLL_MS = 5_000;
/** A stream that shares its storage and has no limit of its own is asked only at every so many polls whether it has been given one. */
const UNLIMITED_POLLS = 24;
/** Consumed data is freed below this many times the shared reserve, so that it alone rarely causes an alarm. */
const RECLAIM_RESERVES = 2;
/** A checkpoint up to this size is always attempted, because nothing is freed without one. */
const SMALL_CHECKPOINT_BYTES = 1 << 20;

/** The storage of the NATS servers and the account, which all partitions share. */
export interface SharedStorage {
  readonly partitions: number;
  /** A cautious estimate, or Infinity. */
  readonly freeBytes: number;
  readonly measuredBytes: number | undefined;
  readonly reserveBytes: number;
  readonly isLow: boolean;
  attach(user: Pick<StreamSpace, 'pendingBytes' | 'checkpointBytes' | 'streamFreeBytes'>): () => void;
  wrote(bytes: number): void;
}

interface StreamSpaceParts {
  readonly stream: FencedStream;
  readonly storage?: SharedStorage | undefined;
  /** The stream's own space is low below this many free bytes. */
  readonly minFreeBytes: number;
  readonly clock: Clock;
}

/** The bytes that this leader has appended so far, and how many of them are not committed yet. */
interface Written {
  readonly bytes: number;
  readonly pendingBytes: number;
}

/**
 * Tracks a journal's free space, within its stream's limit and in the shared storage. The stream is polled every 5 s, and much can be
 * written in that time, so the bytes written since the last poll are subtracted.
 */
export class StreamSpace {
  /** The size of the latest checkpoint. */
  checkpointBytes = 0;
  readonly #parts: StreamSpaceParts;
  #written: Written = { bytes: 0, pendingBytes: 0 };
  #answer = { freeBytes: Infinity, writtenBytes: 0 };
  #pollsToSkip = 0;
  #timer: Timer | undefined;
  #detach: (() => void) | undefined;
  #isStopped = false;

  constructor(parts: StreamSpaceParts) {
    this.#parts = parts;
  }

  get pendingBytes(): number {
    return this.#written.pendingBytes;
  }

  get streamFreeBytes(): number {
    const { freeBytes, writtenBytes } = this.#answer;
    return Math.max(0, freeBytes - (this.#written.bytes - writtenBytes));
  }

  /** Compaction plans with this. All partitions may compact at once, so each gets an equal part of the shared storage. */
  get freeBytes(): number {
    const { storage } = this.#parts;
    const share = storage === undefined ? Infinity : Math.floor(storage.freeBytes / storage.partitions);
    return Math.min(Number.MAX_SAFE_INTEGER, this.streamFreeBytes, share);
  }

  /** The text of the resource alarm while space is low. */
  get alarm(): string | undefined {
    if (this.streamFreeBytes < this.#parts.minFreeBytes)
      return "the journal's NATS stream is nearly full (see NATS_MAX_BYTES and the NATS account's max_file)";
    return this.#parts.storage?.isLow === true
      ? "the storage of NATS is nearly full (see the servers' max_file_store and the account's max_file)"
      : undefined;
  }

  /** See `Journal.moveRoomBytes`. */
  get moveRoomBytes(): number {
    const { storage, minFreeBytes } = this.#parts;
    const shared =
      storage === undefined ? Infinity : storage.freeBytes - storage.reserveBytes * MOVE_FLOOR_SHARE;
    return Math.min(this.streamFreeBytes - minFreeBytes * MOVE_FLOOR_SHARE, shared);
  }

  /** Throws if the checkpoint would fill NATS. Consumers then keep the remaining room, and the next checkpoint is smaller. */
  admitCheckpoint(parts: readonly Uint8Array[]): void {
    const { storage } = this.#parts;
    const bytes = parts.reduce((sum, part) => sum + part.byteLength, 0);
    this.checkpointBytes = bytes;
    if (bytes > Math.max(SMALL_CHECKPOINT_BYTES, storage?.measuredBytes ?? Infinity))
      throw new BrokerError('unavailable', `NATS has no room for a checkpoint of ${bytes} bytes`);
    storage?.wrote(bytes);
  }

  /** `lacksSpace` is called after each poll that finds the space low, or nearly so. */
  start(written: Written, lacksSpace: () => void): void {
    this.#written = written;
    this.#detach = this.#parts.storage?.attach(this);
    void this.#poll(lacksSpace);
  }

  stop(): void {
    this.#isStopped = true;
    this.#detach?.();
    this.#timer?.cancel();
  }

  async #poll(lacksSpace: () => void): Promise<void> {
    if (this.#pollsToSkip > 0) this.#pollsToSkip--;
    else await this.#ask();
    if (this.#isStopped) return;
    this.#timer = this.#parts.clock.after(POLL_MS, () => void this.#poll(lacksSpace));
    const { storage } = this.#parts;
    const isNearlyLow = storage !== undefined && storage.freeBytes < storage.reserveBytes * RECLAIM_RESERVES;
    if (isNearlyLow || this.alarm !== undefined) lacksSpace();
  }

  async #ask(): Promise<void> {
    const { stream, storage } = this.#parts;
    const writtenBytes = this.#written.bytes - this.#written.pendingBytes;
    try {
      const freeBytes = await stream.freeBytes();
      this.#answer = { freeBytes: freeBytes ?? Infinity, writtenBytes };
      if (freeBytes === undefined && storage !== undefined) this.#pollsToSkip = UNLIMITED_POLLS - 1;
    } catch {
      // The next poll tries again.
    }
  }
}
