import type { StoreFile } from './file-layer.js';
import { readChunk } from './files.js';

/** Bytes read in one step of a scan. */
export const CHUNK_BYTES = 4 << 20;
/** A chunk read ahead begins this far inside the one before it, where the entry that was cut begins as a rule. */
const OVERLAP_BYTES = 256 << 10;

/** Reads a file from front to back: the device fetches the next chunk while the caller works through this one. */
export class ReadAhead {
  readonly #file: StoreFile;
  readonly #size: number;
  #ahead: { readonly offset: number; readonly bytes: Promise<Buffer | undefined> } | undefined;

  constructor(file: StoreFile, size: number) {
    this.#file = file;
    this.#size = size;
  }

  /** Bytes from `offset` on, the caller's for good: `least` or more, unless the file ends before. */
  async from(offset: number, least: number): Promise<Buffer> {
    const skipped = offset - (this.#ahead?.offset ?? Infinity);
    const ahead = await this.#ahead?.bytes;
    const chunk =
      ahead !== undefined && skipped >= 0 && skipped + least <= ahead.length
        ? ahead.subarray(skipped)
        : await this.#read(offset, Math.max(least, CHUNK_BYTES));
    const end = offset + chunk.length;
    const next = Math.max(offset, end - OVERLAP_BYTES);
    // Whoever needs these bytes reads them again, and then sees the error.
    this.#ahead =
      end < this.#size
        ? { offset: next, bytes: this.#read(next, CHUNK_BYTES).catch(() => undefined) }
        : undefined;
    return chunk;
  }

  /** Resolves when nothing is being read any more: the file may be closed. */
  async idle(): Promise<void> {
    await this.#ahead?.bytes;
  }

  #read(offset: number, length: number): Promise<Buffer> {
    return readChunk(this.#file, offset, Math.min(length, Math.max(0, this.#size - offset)));
  }
}
