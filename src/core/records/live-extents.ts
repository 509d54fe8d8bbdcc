import type { Position } from '../ports/journal.ts';
import { throwViolation, type OnViolation } from '../ports/invariants.ts';

/** Counts the referenced bytes in each journal extent, to decide which extents to compact or delete. */
export class LiveExtents {
  readonly #bytes = new Map<number, number>();
  readonly #extentBytes: number;
  readonly #violated: OnViolation;
  #total = 0;
  // Most updates hit the same extent, so its count is cached here and written back when the extent changes.
  #hot = -1;
  #hotBytes = 0;
  /** Extents in which several messages may refer to the same bytes, which count once per reference. */
  readonly #shared = new Set<number>();
  #sharedLast = -1;

  constructor(extentBytes: number, violated = throwViolation) {
    this.#violated = violated;
    this.#extentBytes = extentBytes;
  }

  get total(): number {
    return this.#total;
  }

  add(position: Position, bytes: number): void {
    if (position < 0) return;
    this.#load(Math.floor(position / this.#extentBytes));
    this.#hotBytes += bytes;
    this.#total += bytes;
    // A count that is too low would let an extent be deleted while messages still refer to it.
    if (this.#hotBytes < 0) this.#violated(`extent ${this.#hot} has ${this.#hotBytes} referenced bytes`);
  }

  remove(position: Position, bytes: number): void {
    this.add(position, -bytes);
  }

  of(extent: number): number {
    this.#load(extent);
    return this.#hotBytes;
  }

  /** Marks the extent at `position` as shared. Call it after `add`, because an empty extent is unmarked. */
  share(position: Position): void {
    if (position < 0) return;
    const extent = Math.floor(position / this.#extentBytes);
    if (extent === this.#sharedLast) return;
    this.#sharedLast = extent;
    this.#shared.add(extent);
  }

  /** Marks every extent as shared, for when it is unknown which ones are. */
  shareAll(): void {
    for (const extent of this.extents()) this.#shared.add(extent);
  }

  /** The shared extents, which a checkpoint stores. */
  get shared(): ReadonlySet<number> {
    return this.#shared;
  }

  shareExtent(extent: number): void {
    this.#shared.add(extent);
  }

  /** Whether the extent's count may be too high because of shared bodies. */
  isShared(extent: number): boolean {
    return this.#shared.has(extent);
  }

  isSharedAt(position: Position): boolean {
    return this.#shared.has(Math.floor(position / this.#extentBytes));
  }

  /** Records that each body in the extent has only one reference. */
  unshare(extent: number): void {
    this.#sharedLast = -1;
    this.#shared.delete(extent);
  }

  /** All extents that hold live bytes, ascending. */
  extents(): number[] {
    this.#load(-1);
    return [...this.#bytes.keys()].sort((a, b) => a - b);
  }

  #load(extent: number): void {
    if (extent === this.#hot) return;
    if (this.#hot >= 0) {
      if (this.#hotBytes > 0) {
        this.#bytes.set(this.#hot, this.#hotBytes);
      } else {
        this.#bytes.delete(this.#hot);
        if (this.#shared.size > 0) this.unshare(this.#hot);
      }
    }
    this.#hot = extent;
    this.#hotBytes = this.#bytes.get(extent) ?? 0;
  }
}
