import { ByteWriter } from './bytes.ts';

const SPARES_MAX = 4;

/** A small pool of reusable writers, so that encoding outgoing bytes creates no garbage. */
export class WriterPool {
  readonly #firstBytes: number;
  readonly #keptBytesMax: number;
  readonly #spares: ByteWriter[] = [];

  /** A new writer has room for `firstBytes`; one that has grown beyond `keptBytesMax` is not kept. */
  constructor(firstBytes: number, keptBytesMax: number) {
    this.#firstBytes = firstBytes;
    this.#keptBytesMax = keptBytesMax;
  }

  /** Returns an empty writer. */
  take(): ByteWriter {
    return this.#spares.pop() ?? new ByteWriter(this.#firstBytes);
  }

  /** Returns a writer to the pool. Its bytes must not be read afterwards. */
  release(w: ByteWriter): void {
    w.length = 0;
    if (this.#spares.length < SPARES_MAX && w.buffer.length <= this.#keptBytesMax) this.#spares.push(w);
  }
}
