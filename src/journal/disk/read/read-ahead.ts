import type { StoreFile } from '../files/file-layer.ts';
import { readChunk } from '../files/files.ts';

/** Bytes read in one step of a scan. */
export const CHUNK_BYTES = 4 << 20;
/** A prefetched chunk overlaps the previous one by this much, which usually covers the entry that was cut. */
const OVERLAP_BYTES = 256 << 10;

/** Reads a file sequentially, fetching the next chunk while the caller processes the current one. */
export class ReadAhead {
  readonly #file: StoreFile;
  readonly #size: number;
  #ahead: { readonly offset: number; readonly bytes: Promise<Buffer | undefined> } | undefined;

  constructor(file: StoreFile, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** At least `least` bytes from `offset`, unless the file ends first. The caller may keep them. */
  async from(offset: number, least: number): Promise<Buffer> {
    const skipped = offset - (this.#ahead?.offset ?? Infinity);
    const ahead = await this.#ahead?.bytes;
    const chunk =
      ahead !== undefined && skipped >= 0 && skipped + least <= ahead.length
        ? ahead.subarray(skipped)
        : await this.#read(offset, Math.max(least, CHUNK_BYTES));
    const end = offset + chunk.length;
    const next = Math.max(offset, end - OVERLAP_BYTES);
    // A caller that needs these bytes reads them again and sees the error then.
    this.#ahead =
      end < this.#size
        ? { offset: next, bytes: this.#read(next, CHUNK_BYTES).catch(() => undefined) }
        : undefined;
    return chunk;
  }

  /** Resolves when no read is in progress, so that the file can be closed. */
  async idle(): Promise<void> {
    await this.#ahead?.bytes;
  }

  #read(offset: number, length: number): Promise<Buffer> {
    return readChunk(this.#file, offset, Math.min(length, Math.max(0, this.#size - offset)));
  }
}
