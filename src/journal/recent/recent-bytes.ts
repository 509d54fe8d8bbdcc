import type { Position } from '../../core/ports/journal.ts';
import { isWorthCopying, type Arenas, type ArenaUse } from './arenas.ts';
import type { ReadDemand } from './read-demand.ts';
import { copyOf, isCopied } from './views.ts';

/**
 * Entries that are adjacent both in the log and in memory. A run is one buffer in a write, and one object for the
 * garbage collector.
 */
interface Run {
  readonly start: Position;
  readonly memory: ArrayBufferLike;
  readonly offset: number;
  length: number;
  readonly use: ArenaUse | undefined;
}

/** The placeholder for a run that was evicted. */
const GONE: Run = { start: -1, memory: new ArrayBuffer(0), offset: 0, length: 0, use: undefined };
const GONE_KEPT_MIN = 64;

/** Keeps the newest entries in memory without copying them, because what was just written is usually read next. */
export class RecentBytes {
  readonly #bytesMax: number;
  readonly #arenas: Arenas;
  readonly #demand: ReadDemand | undefined;
  #runs: Run[] = [];
  /** The runs before this index were evicted. The array is compacted when they are more than half of it. */
  #first = 0;
  /** The run that was found last. Readers are mostly sequential, so it is tried first. */
  #hint = GONE;
  #newest = GONE;

  /** With `demand`, it keeps less than `bytesMax` while its readers keep up. */
  constructor(bytesMax: number, arenas: Arenas, demand?: ReadDemand) {
    this.#demand = demand;
    this.#bytesMax = bytesMax;
    this.#arenas = arenas;
  }

  /** The distance from the oldest entry in memory to the end of the newest. */
  get bytes(): number {
    const oldest = this.#runs[this.#first];
    return oldest === undefined ? 0 : endOf(this.#newest) - oldest.start;
  }

  /** Adds the entry at `position`, which must be after all others. Returns true if it begins a new run. */
  add(position: Position, entry: Uint8Array): boolean {
    const { buffer: memory, byteOffset: offset, length } = entry;
    const last = this.#newest;
    if (memory === last.memory && offset === last.offset + last.length && position === endOf(last)) {
      last.length += length;
      return false;
    }
    this.#newest = { start: position, memory, offset, length, use: this.#arenas.hold(memory) };
    this.#runs.push(this.#newest);
    return true;
  }

  /** Evicts the oldest runs that exceed the size limit, but only those that end at or before `written`. */
  trim(written: Position, bytesMax = this.#bytesMax): void {
    const runs = this.#runs;
    const end = endOf(this.#newest);
    const keptFrom = end - Math.min(bytesMax, this.#demand?.bytesAt(end) ?? Infinity);
    while (this.#first < runs.length) {
      const oldest = runs[this.#first] as Run;
      if (oldest.start >= keptFrom || endOf(oldest) > written) break;
      runs[this.#first++] = this.#hint = GONE;
      if (oldest === this.#newest) this.#newest = GONE;
      if (oldest.use !== undefined) this.#arenas.release(oldest.use);
    }
    if (this.#first > GONE_KEPT_MIN && this.#first * 2 > runs.length) {
      this.#runs = runs.slice(this.#first);
      this.#first = 0;
    }
  }

  /**
   * Forgets the lost entries at and after `from`. Their memory is not reused, because the caller may append them again.
   */
  drop(from: Position): void {
    while ((this.#runs.at(-1) ?? GONE).start >= from) this.#runs.pop();
    const last = this.#runs.at(-1) ?? GONE;
    if (endOf(last) > from) {
      last.length = from - last.start;
      this.#arenas.hold(last.memory);
    }
    this.#newest = this.#hint = last;
  }

  /** Returns the buffers that hold [start, end). The range must not be committed yet, or it may have been evicted. */
  buffers(start: Position, end: Position): Uint8Array[] {
    const buffers: Uint8Array[] = [];
    for (let at = start, index = this.#search(start); at < end; index++) {
      const run = this.#runs[index] as Run;
      const length = Math.min(end, endOf(run)) - at;
      buffers.push(Buffer.from(run.memory, run.offset + at - run.start, length));
      at += length;
    }
    return buffers;
  }

  /** Returns the bytes at [position, position + length) if they lie within one run. The caller may keep them unless `isBorrowed`. */
  view(position: Position, length: number, isBorrowed = false): Uint8Array | undefined {
    this.#demand?.noteRead(position, endOf(this.#newest));
    let run = this.#hint;
    if (position < run.start || position >= endOf(run)) {
      if (position < (this.#runs[this.#first]?.start ?? Infinity)) return undefined;
      run = this.#hint = this.#runs[this.#search(position)] as Run;
    }
    if (position + length > endOf(run)) return undefined;
    const offset = run.offset + position - run.start;
    if (run.use !== undefined && !isBorrowed) {
      if (isCopied(length) || isWorthCopying(run.use, length)) return copyOf(run.memory, offset, length);
      run.use.shared = true;
    }
    return Buffer.from(run.memory, offset, length);
  }

  /** Returns how many bytes from `position` on lie within one run, or 0 if that position is not in memory. */
  bytesFrom(position: Position): number {
    if (position < (this.#runs[this.#first]?.start ?? Infinity)) return 0;
    return Math.max(0, endOf(this.#runs[this.#search(position)] as Run) - position);
  }

  /** Index of the last run that starts at or below `position`. */
  #search(position: Position): number {
    let low = this.#first;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#runs[middle] as Run).start <= position) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

function endOf(run: Run): Position {
  return run.start + run.length;
}
