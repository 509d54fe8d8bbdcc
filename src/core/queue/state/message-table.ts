import type { Stored } from '../../records/records.ts';
import { throwViolation, type OnViolation } from '../../ports/invariants.ts';
import { MemoryContents } from './memory-contents.ts';

/** Slots per chunk. A slot is chunk number * CHUNK_SLOTS + index. */
export const CHUNK_SLOTS = 16384;
const SHIFT = 14;
const MASK = CHUNK_SLOTS - 1;

/** Bytes one slot takes, all columns together. */
export const SLOT_BYTES = 8 + 8 + 8 + 4 + 4 + 4 + 4 + 4 + 2 + 1 + 1 + 4;

export const NO_SLOT = -1;

/** A table of up to this many chunks keeps its size. A larger one can shrink when less than a quarter of it is used. */
const KEPT_CHUNKS = 2;
const SPARSE_SHARE = 1 / 4;

/** The state of the message in a slot. */
export const State = {
  free: 0,
  /** Appended, not yet committed. */
  pending: 1,
  ready: 2,
  delayed: 3,
  inFlight: 4,
  /** Taken from its list while its body is read or its next place is written. */
  picked: 5,
  /** Not a message: see `GroupStates`. */
  groupState: 6,
} as const;

/** The columns of CHUNK_SLOTS messages, in one block of memory so that a checkpoint can copy it at once. */
export class Chunk {
  readonly memory: Uint8Array;
  /** The offset of each column in `memory`, and its bytes per slot. */
  readonly columns: { readonly start: number; readonly bytesPerSlot: number }[] = [];
  readonly sequence: Float64Array;
  /** Journal position of the message's bytes; -1 = kept in memory only. */
  readonly position: Float64Array;
  /** Unix ms. */
  readonly enqueuedAt: Float64Array;
  readonly length: Uint32Array;
  readonly next: Int32Array;
  /** The previous slot in its list. A message in flight is in no list, so the column stores its holder instead. */
  readonly prev: Int32Array;
  readonly queue: Uint32Array;
  /** Time of the first delivery, in ms after `enqueuedAt`; 0 = never delivered. */
  readonly firstReceived: Uint32Array;
  readonly count: Uint16Array;
  readonly state: Uint8Array;
  readonly priority: Uint8Array;
  /** The body's part of `length`, which byte limits count. Last, because older checkpoints lack it. */
  readonly bodyBytes: Uint32Array;
  /** See `MessageTable.beforeNextUse`. */
  readonly watchers = new Set<() => void>();

  /** `bytes` must start at an offset that is a multiple of eight. */
  constructor(bytes: Uint8Array = new Uint8Array(CHUNK_SLOTS * SLOT_BYTES)) {
    this.memory = bytes;
    const memory = bytes.buffer;
    let at = 0;
    const place = (bytesPerSlot: number): number => {
      const start = at;
      at += bytesPerSlot * CHUNK_SLOTS;
      this.columns.push({ start, bytesPerSlot });
      return bytes.byteOffset + start;
    };
    this.sequence = new Float64Array(memory, place(8), CHUNK_SLOTS);
    this.position = new Float64Array(memory, place(8), CHUNK_SLOTS);
    this.enqueuedAt = new Float64Array(memory, place(8), CHUNK_SLOTS);
    this.length = new Uint32Array(memory, place(4), CHUNK_SLOTS);
    this.next = new Int32Array(memory, place(4), CHUNK_SLOTS);
    this.prev = new Int32Array(memory, place(4), CHUNK_SLOTS);
    this.queue = new Uint32Array(memory, place(4), CHUNK_SLOTS);
    this.firstReceived = new Uint32Array(memory, place(4), CHUNK_SLOTS);
    this.count = new Uint16Array(memory, place(2), CHUNK_SLOTS);
    this.state = new Uint8Array(memory, place(1), CHUNK_SLOTS);
    this.priority = new Uint8Array(memory, place(1), CHUNK_SLOTS);
    this.bodyBytes = new Uint32Array(memory, place(4), CHUNK_SLOTS);
  }
}

/** Rarely used fields, kept outside the columns. Times are Unix ms; 0 or '' = none. */
export interface Extras {
  expiresAt: number;
  delayedTo: number;
  maxReceiveCount: number;
  /** Without a `maxReceiveCount`, it may hold a dead letter's first receive time instead. See `storedFirstReceive`. */
  maxReceiveQueue: string;
  reRoutedFrom: string;
  /** Deliveries that do not count towards the delivery limit. */
  uncounted: number;
  /** A client may have seen one of the uncounted deliveries. It is not stored. */
  wasInterrupted?: boolean;
}

/**
 * All messages of a partition, as columns in typed arrays indexed by slot. A waiting message costs SLOT_BYTES
 * and no object, so millions of them neither fill the heap nor slow the garbage collector.
 */
export class MessageTable {
  /** Only for reading. Changes go through `chunk`. */
  readonly chunks: Chunk[] = [];
  /** Like `chunks`, but with a gap for each chunk that may have watchers, so that the usual access needs no further test. */
  readonly #unwatched: (Chunk | undefined)[] = [];
  readonly extras = new Map<number, Extras>();
  readonly memory = new MemoryContents();
  #freeHead = NO_SLOT;
  #fresh = 0;
  #used = 0;
  /** Stands in for the chunks that `shrink` removed, because callers may still ask about a slot that was released. */
  #vacant: Chunk | undefined;
  /** Called when a slot is released and `shrink` may free memory. */
  onSparse: (() => void) | undefined;
  readonly #violated: OnViolation;

  constructor(violated = throwViolation) {
    this.#violated = violated;
  }

  /** Slots in use. */
  get used(): number {
    return this.#used;
  }

  /** High-water mark: every slot in use is below it. */
  get end(): number {
    return this.#fresh;
  }

  /** Do not keep the chunk across an `await`: a checkpoint that began meanwhile would not notice a change to it. */
  chunk(slot: number): Chunk {
    return this.#unwatched[slot >>> SHIFT] ?? this.#notifyWatchers(slot >>> SHIFT);
  }

  #notifyWatchers(index: number): Chunk {
    const chunk = this.chunks[index];
    // Slots come from this table, so their chunk exists or was removed.
    if (chunk === undefined) return this.#vacant as Chunk;
    for (const watcher of chunk.watchers) watcher();
    chunk.watchers.clear();
    this.#unwatched[index] = chunk;
    return chunk;
  }

  /** Calls `watcher` once, before any slot of this chunk is next read or changed. Returns a function that cancels that. */
  beforeNextUse(index: number, watcher: () => void): () => void {
    const { watchers } = this.chunks[index] as Chunk;
    watchers.add(watcher);
    this.#unwatched[index] = undefined;
    return () => void watchers.delete(watcher);
  }

  #addChunk(chunk: Chunk): void {
    this.chunks.push(chunk);
    this.#unwatched.push(chunk);
  }

  index(slot: number): number {
    return slot & MASK;
  }

  /** Allocates a pending slot for a queue. The caller sets the other columns. */
  allocate(queue: number, position: number, stored: Stored): number {
    let slot = this.#freeHead;
    if (slot !== NO_SLOT) {
      this.#freeHead = this.chunk(slot).next[slot & MASK] as number;
    } else {
      slot = this.#fresh++;
      if (slot >>> SHIFT >= this.chunks.length) this.#addChunk(new Chunk());
    }
    const c = this.chunk(slot);
    const i = slot & MASK;
    c.sequence[i] = 0;
    c.position[i] = position;
    c.enqueuedAt[i] = 0;
    c.length[i] = stored.length;
    c.next[i] = NO_SLOT;
    c.prev[i] = NO_SLOT;
    c.queue[i] = queue;
    c.firstReceived[i] = 0;
    c.count[i] = 0;
    c.state[i] = State.pending;
    c.priority[i] = 0;
    c.bodyBytes[i] = stored.bodyBytes;
    this.#used++;
    return slot;
  }

  release(slot: number): void {
    const c = this.chunk(slot);
    const i = slot & MASK;
    if (c.state[i] === State.free) {
      this.#violated(`message slot ${slot} was freed twice`);
      return;
    }
    c.state[i] = State.free;
    c.next[i] = this.#freeHead;
    this.#freeHead = slot;
    this.#used--;
    if (this.extras.size > 0) this.extras.delete(slot);
    if (c.position[i] === -1) this.memory.forget(slot);
    if (this.#isSparse) this.onSparse?.();
  }

  get #isSparse(): boolean {
    return this.chunks.length > KEPT_CHUNKS && this.#used < this.#fresh * SPARSE_SHARE;
  }

  /** Removes the unused chunks at the end of a sparse table. New messages then take the lowest slots, so that more can go later. */
  shrink(): void {
    if (!this.#isSparse) return;
    while (this.#fresh > 0 && this.state(this.#fresh - 1) === State.free) this.#fresh--;
    this.#vacant ??= new Chunk();
    this.chunks.length = Math.ceil(this.#fresh / CHUNK_SLOTS);
    this.#unwatched.length = this.chunks.length;
    this.#freeHead = NO_SLOT;
    for (let slot = this.#fresh - 1; slot >= 0; slot--) {
      const c = this.chunk(slot);
      if (c.state[slot & MASK] !== State.free) continue;
      c.next[slot & MASK] = this.#freeHead;
      this.#freeHead = slot;
    }
  }

  sequence(slot: number): number {
    return this.chunk(slot).sequence[slot & MASK] as number;
  }

  position(slot: number): number {
    return this.chunk(slot).position[slot & MASK] as number;
  }

  length(slot: number): number {
    return this.chunk(slot).length[slot & MASK] as number;
  }

  totalLength(slots: readonly number[]): number {
    let bytes = 0;
    for (const slot of slots) bytes += this.length(slot);
    return bytes;
  }

  bodyBytes(slot: number): number {
    return this.chunk(slot).bodyBytes[slot & MASK] as number;
  }

  enqueuedAt(slot: number): number {
    return this.chunk(slot).enqueuedAt[slot & MASK] as number;
  }

  queue(slot: number): number {
    return this.chunk(slot).queue[slot & MASK] as number;
  }

  /** All deliveries, including uncounted ones, so it differs for each lease of a message. */
  count(slot: number): number {
    return this.chunk(slot).count[slot & MASK] as number;
  }

  /** Deliveries that count towards the delivery limit. */
  receives(slot: number): number {
    const uncounted = this.extras.size > 0 ? (this.extras.get(slot)?.uncounted ?? 0) : 0;
    return this.count(slot) - uncounted;
  }

  /** Makes `receives` begin again at zero. */
  uncountAll(slot: number): void {
    if (this.count(slot) > 0) this.extrasOf(slot).uncounted = this.count(slot);
  }

  state(slot: number): number {
    return this.chunk(slot).state[slot & MASK] as number;
  }

  priority(slot: number): number {
    return this.chunk(slot).priority[slot & MASK] as number;
  }

  next(slot: number): number {
    return this.chunk(slot).next[slot & MASK] as number;
  }

  /** For a message in flight, the number of its receiver within its queue; 0 = not known. */
  holder(slot: number): number {
    return (this.chunk(slot).prev[slot & MASK] as number) >>> 0;
  }

  /** Only for a message in flight. */
  setHolder(slot: number, holder: number): void {
    this.chunk(slot).prev[slot & MASK] = holder;
  }

  setState(slot: number, state: number): void {
    this.chunk(slot).state[slot & MASK] = state;
  }

  /** The slot's extras, created on first use. */
  extrasOf(slot: number): Extras {
    let extras = this.extras.get(slot);
    if (extras === undefined) {
      extras = {
        expiresAt: 0,
        delayedTo: 0,
        maxReceiveCount: 0,
        maxReceiveQueue: '',
        reRoutedFrom: '',
        uncounted: 0,
      };
      this.extras.set(slot, extras);
    }
    return extras;
  }

  /** Adopts chunks from a checkpoint. They hold `end` slots, and `isFree` identifies the free ones. */
  restore(
    chunks: readonly Chunk[],
    end: number,
    isFree: (chunk: Chunk, i: number, slot: number) => boolean,
  ): void {
    for (const chunk of chunks) this.#addChunk(chunk);
    this.#fresh = end;
    for (let slot = end - 1; slot >= 0; slot--) {
      const c = this.chunk(slot);
      const i = slot & MASK;
      if (isFree(c, i, slot)) {
        c.state[i] = State.free;
        c.next[i] = this.#freeHead;
        this.#freeHead = slot;
      } else {
        this.#used++;
      }
    }
  }
}
