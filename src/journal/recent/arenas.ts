/** Only arenas of this size are reused. It is the size that the core requests under load. */
export const ARENA_BYTES = 1 << 20;
/** The most free arenas that are kept. More become free only when the write rate drops. */
const SPARES_MAX = 8;

/** A few large reads among many small ones are copied too. Otherwise one of them would make garbage of the whole arena. */
const COPIED_BYTES_MAX = ARENA_BYTES / 8;

/** The references to one arena. */
export interface ArenaUse {
  readonly arena: Buffer;
  /** The number of runs of entries in the arena that may still be written to the journal or read. */
  runs: number;
  /** Whether more entries may be encoded into the arena. */
  open: boolean;
  /** Whether a reader holds a view of the arena, which it may keep for any length of time. */
  shared: boolean;
  /** The bytes of large reads that were copied to keep the arena from being shared. */
  copiedBytes: number;
}

/** Whether a large read should be a copy. If so, it is counted. */
export function isWorthCopying(use: ArenaUse, length: number): boolean {
  if (use.shared || use.copiedBytes + length > COPIED_BYTES_MAX) return false;
  use.copiedBytes += length;
  return true;
}

/**
 * Provides the buffers (arenas) into which entries are encoded, and reuses each once nothing refers to it. The newest
 * entries stay in memory for reading, so an arena outlives V8's young generation. Without reuse, freeing arenas would
 * take several full garbage collections a second under load (docs/adr/0014).
 */
export class Arenas {
  readonly #uses = new WeakMap<ArrayBufferLike, ArenaUse>();
  readonly #spares: Buffer[] = [];
  readonly #sparesMax: number;
  /** The fewest spares that there have been since the last call of `releaseUnusedSpares`. */
  #unusedSpares = 0;

  constructor(sparesMax = SPARES_MAX) {
    this.#sparesMax = sparesMax;
  }

  /** Returns an arena of `bytes` bytes. The caller encodes nothing more into `former`. */
  take(bytes: number, former: Buffer): Buffer {
    const arena = bytes === ARENA_BYTES ? this.#take() : Buffer.allocUnsafeSlow(bytes);
    const use = this.#uses.get(former.buffer);
    if (use !== undefined) {
      use.open = false;
      this.#reuse(use);
    }
    return arena;
  }

  #take(): Buffer {
    const arena = this.#spares.pop() ?? Buffer.allocUnsafeSlow(ARENA_BYTES);
    this.#unusedSpares = Math.min(this.#unusedSpares, this.#spares.length);
    this.#uses.set(arena.buffer, { arena, runs: 0, open: true, shared: false, copiedBytes: 0 });
    return arena;
  }

  /** Counts a new run in `memory`. Returns undefined if `memory` is not one of these arenas. */
  hold(memory: ArrayBufferLike): ArenaUse | undefined {
    const use = this.#uses.get(memory);
    if (use !== undefined) use.runs++;
    return use;
  }

  /** Call this when a run will no longer be written or read. */
  release(use: ArenaUse): void {
    use.runs--;
    this.#reuse(use);
  }

  releaseSpares(): void {
    this.#spares.length = 0;
  }

  /** Releases the spares that were not needed since the last call. */
  releaseUnusedSpares(): void {
    this.#spares.splice(0, this.#unusedSpares);
    this.#unusedSpares = this.#spares.length;
  }

  #reuse({ arena, runs, open, shared }: ArenaUse): void {
    if (runs > 0 || open || shared) return;
    this.#uses.delete(arena.buffer);
    if (this.#spares.length < this.#sparesMax) this.#spares.push(arena);
  }
}
