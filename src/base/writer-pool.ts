import { ByteWriter } from './bytes.js';

const SPARES_MAX = 4;

/** A few writers that are used again, so that bytes on their way leave no garbage. */
export class WriterPool {
  readonly #firstBytes: number;
  readonly #keptBytesMax: number;
  readonly #spares: ByteWriter[] = [];

  /** A new writer has room for `firstBytes`; one that has grown beyond `keptBytesMax` is not kept. */
  constructor(firstBytes: number, keptBytesMax: number) {
    this.#firstBytes = firstBytes;
    this.#keptBytesMax = keptBytesMax;
  }

  /** An empty one. */
  take(): ByteWriter {
    return this.#spares.pop() ?? new ByteWriter(this.#firstBytes);
  }

  /** Nobody may read its bytes from now on. */
  release(w: ByteWriter): void {
    w.length = 0;
    if (this.#spares.length < SPARES_MAX && w.buffer.length <= this.#keptBytesMax) this.#spares.push(w);
  }
}
