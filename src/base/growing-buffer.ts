/** The first allocation when the final size is unknown. */
const FIRST_BYTES = 1024;
/** The largest first allocation when it is known: announcing a size costs a client nothing. */
const FIRST_EXPECTED_BYTES_MAX = 256 * 1024;
const NO_BYTES = Buffer.alloc(0);

/**
 * Collects chunks in one growing buffer, so a peer that sends single bytes uses no more memory than one that sends
 * everything at once. Written bytes are never overwritten, so views of them stay valid.
 */
export class GrowingBuffer {
  readonly #expectedBytes: number | undefined;
  #bytes: Buffer = NO_BYTES;
  #length = 0;

  /** With `expectedBytes`, the buffer reaches that size in few steps and does not grow beyond it. */
  constructor(expectedBytes?: number) {
    this.#expectedBytes = expectedBytes;
  }

  get length(): number {
    return this.#length;
  }

  /** Appends a copy of `bytes[from..to)`. */
  append(bytes: Buffer, from: number, to: number): void {
    const needed = this.#length + to - from;
    if (needed > this.#bytes.length) {
      const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.#nextCapacity()));
      if (this.#length > 0) this.#bytes.copy(grown, 0, 0, this.#length);
      this.#bytes = grown;
    }
    bytes.copy(this.#bytes, this.#length, from, to);
    this.#length = needed;
  }

  view(): Buffer {
    return this.#length === this.#bytes.length ? this.#bytes : this.#bytes.subarray(0, this.#length);
  }

  #nextCapacity(): number {
    const capacity = this.#bytes.length;
    if (this.#expectedBytes === undefined) return Math.max(2 * capacity, FIRST_BYTES);
    return Math.min(this.#expectedBytes, Math.max(4 * capacity, FIRST_EXPECTED_BYTES_MAX));
  }
}
