import { ByteWriter } from '../../base/bytes.ts';
import { ENTRY_HEADER_BYTES } from '../ports/journal.ts';

/** Size of an arena. Entries are placed in it back to back, so that a commit writes a few large buffers. */
export const ARENA_BYTES = 1024 * 1024;
/** Arenas start small and grow by a factor, because many brokers are short-lived and write little. */
const FIRST_ARENA_BYTES = 64 * 1024;
const ARENA_GROWTH = 4;
const KEPT_ARENA_BYTES_MAX = 2 * ARENA_BYTES;

/** Allocates the next arena. The caller writes no more entries to `former`. */
export type ArenaSource = (bytes: number, former: Buffer) => Buffer;

const freshArena: ArenaSource = (bytes) => Buffer.allocUnsafeSlow(bytes);

/**
 * Builds journal entries in arenas. A message body is copied once, from the socket's buffer into an arena.
 * The same bytes are then written to disk and delivered to consumers.
 */
export class EntryWriter extends ByteWriter {
  #start = 0;
  #open = false;

  readonly #arenaBytes: number;
  readonly #memory: ArenaSource;
  #nextArenaBytes: number;

  constructor(arenaBytes = ARENA_BYTES, memory: ArenaSource = freshArena) {
    super(0);
    this.#arenaBytes = arenaBytes;
    this.#memory = memory;
    this.#nextArenaBytes = Math.min(FIRST_ARENA_BYTES, arenaBytes);
  }

  get open(): boolean {
    return this.#open;
  }

  /** Begins an entry that will take about `sizeHint` bytes. */
  begin(sizeHint: number): void {
    const needed = ENTRY_HEADER_BYTES + sizeHint;
    if (this.buffer.length - this.length < needed) this.#arena(needed);
    this.#start = this.length;
    this.length += ENTRY_HEADER_BYTES;
    this.#open = true;
  }

  /** Payload bytes written so far, which is the offset of the next write. */
  get offset(): number {
    return this.length - this.#start - ENTRY_HEADER_BYTES;
  }

  /** A view of the open entry's payload, valid until the next write. */
  view(offset: number, length: number): Uint8Array {
    const at = this.#start + ENTRY_HEADER_BYTES + offset;
    return this.buffer.subarray(at, at + length);
  }

  /** Sets a u32 written earlier at `offset`. */
  patchU32(offset: number, value: number): void {
    const { length } = this;
    this.length = this.#start + ENTRY_HEADER_BYTES + offset;
    this.u32(value);
    this.length = length;
  }

  /** Ends the entry and returns its header space and payload. The caller owns these bytes from now on. */
  take(): Uint8Array {
    const entry = this.buffer.subarray(this.#start, this.length);
    this.#open = false;
    this.#leaveOversized();
    return entry;
  }

  /**
   * Moves the open entry of `other` into this arena and ends it, because adjacent entries are written to disk
   * as one buffer. `other` reuses its space. Call only while this writer has no open entry.
   */
  adopt(other: EntryWriter): Uint8Array {
    const size = other.length - other.#start;
    if (this.buffer.length - this.length < size) this.#arena(size);
    const at = this.length;
    this.bytes(other.buffer.subarray(other.#start, other.length));
    other.abandon();
    return this.buffer.subarray(at, this.length);
  }

  /** Bytes of the open entry, its header included. */
  get size(): number {
    return this.length - this.#start;
  }

  abandon(): void {
    this.#open = false;
    this.length = this.#start;
    this.#leaveOversized();
  }

  /** The arena of a very large entry would otherwise stay in memory, uncharged, until later entries have filled it. */
  #leaveOversized(): void {
    if (this.buffer.length <= KEPT_ARENA_BYTES_MAX) return;
    this.#arena(0);
    this.#start = 0;
  }

  override reserve(count: number): void {
    if (this.length + count <= this.buffer.length) return;
    const used = this.length - this.#start;
    const before = this.buffer;
    const start = this.#start;
    this.#arena((used + count) * 2);
    before.copy(this.buffer, 0, start, start + used);
    this.#start = 0;
    this.length = used;
  }

  #arena(needed: number): void {
    this.buffer = this.#memory(Math.max(this.#nextArenaBytes, needed), this.buffer);
    this.#nextArenaBytes = Math.min(this.#nextArenaBytes * ARENA_GROWTH, this.#arenaBytes);
    this.length = 0;
  }
}
