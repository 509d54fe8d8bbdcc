/*
 * A view keeps its whole buffer alive, and `Buffer.from`, `concat` and `allocUnsafe` return views of Node's pool of 64 KiB. Bytes that outlive
 * the current turn therefore pass through this file, unless their number is fixed (ADR-0002).
 */

/** Views may keep this many times their own size alive. */
export const PINNED_FACTOR_MAX = 8;
const SLAB_BYTES_MAX = 4096;

/** A copy that shares its memory with nothing. It takes about a microsecond longer than `Buffer.from`. */
export function ownedCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** For bytes that nobody overwrites: copies them only if they are a small part of their buffer. */
export function unpinned<T extends Uint8Array>(bytes: T): T | Buffer {
  return pinsTooMuch(bytes.buffer, bytes.length) ? ownedCopy(bytes) : bytes;
}

/** Like `unpinned`, for views that are kept and released together. Those that share a buffer count as one. */
export function unpinnedTogether(views: readonly Uint8Array[]): Uint8Array[] {
  const usedBytes = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of views) usedBytes.set(buffer, (usedBytes.get(buffer) ?? 0) + length);
  return views.map((view) =>
    pinsTooMuch(view.buffer, usedBytes.get(view.buffer) ?? 0) ? ownedCopy(view) : view,
  );
}

function pinsTooMuch(buffer: ArrayBufferLike, usedBytes: number): boolean {
  return buffer.byteLength > usedBytes * PINNED_FACTOR_MAX;
}

/**
 * Makes the copies for a cache that every message may replace, as fast as `Buffer.from`. They share a small buffer with the cache's earlier
 * copies, and with nothing else. That buffer begins with the size of the first copy, because most caches are seldom replaced.
 */
export class CacheCopier {
  #slab: Buffer | undefined;
  #usedBytes = 0;

  copy(bytes: Uint8Array): Buffer {
    const { length } = bytes;
    let slab = this.#slab;
    if (slab === undefined || this.#usedBytes + length > slab.length) {
      if (length > SLAB_BYTES_MAX) return ownedCopy(bytes);
      const grownBytes = Math.min(2 * (slab?.length ?? 0), SLAB_BYTES_MAX);
      slab = this.#slab = Buffer.allocUnsafeSlow(Math.max(length, grownBytes));
      this.#usedBytes = 0;
    }
    const start = this.#usedBytes;
    slab.set(bytes, start);
    this.#usedBytes = start + length;
    return slab.subarray(start, start + length);
  }
}
