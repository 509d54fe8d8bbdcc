import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import { ARENA_BYTES, Arenas } from '../recent/arenas.ts';

export const CACHE_BYTES_MAX = 64 << 20;
/** A reader that reads at least this often keeps its unread entries in memory. */
export const SWEEP_MS = 1_000;
/** An arena that no journal has needed during this many sweeps is left to the garbage collector. */
const SPARE_SWEEPS = 5;

/** The part of the cache that one journal holds. */
export interface CacheShare {
  readonly bytes: number;
  /** Evicts about `bytes` bytes. Entries that are not committed stay. */
  evict(bytes: number): void;
  /** Evicts what is unlikely to be read again. */
  sweep(): void;
}

/** One memory limit and one pool of arenas for all journals of a node (docs/adr/0064). */
export class JournalCache {
  readonly bytesMax: number;
  readonly arenas: Arenas;
  readonly #clock: Clock;
  readonly #shares = new Set<CacheShare>();
  #timer: Timer | undefined;
  #sweeps = 0;

  constructor(clock: Clock, bytesMax = CACHE_BYTES_MAX) {
    this.bytesMax = bytesMax;
    this.arenas = new Arenas(Math.ceil(bytesMax / ARENA_BYTES));
    this.#clock = realTime(clock);
  }

  /** Call this when a share has grown. The largest share is evicted first, so a backlog cannot displace the other journals. */
  grew(share: CacheShare): void {
    this.#shares.add(share);
    this.#timer ??= this.#clock.after(SWEEP_MS, () => this.#sweep());
    if (this.#excessBytes() <= 0) return;
    for (const one of [...this.#shares].sort((a, b) => b.bytes - a.bytes)) {
      one.evict(this.#excessBytes());
      if (this.#excessBytes() <= 0) return;
    }
  }

  remove(share: CacheShare): void {
    this.#shares.delete(share);
    if (this.#shares.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.arenas.releaseSpares();
  }

  #excessBytes(): number {
    let bytes = -this.bytesMax;
    for (const share of this.#shares) bytes += share.bytes;
    return bytes;
  }

  #sweep(): void {
    this.#timer = this.#clock.after(SWEEP_MS, () => this.#sweep());
    for (const share of this.#shares) share.sweep();
    if (++this.#sweeps % SPARE_SWEEPS === 0) this.arenas.releaseUnusedSpares();
  }
}
