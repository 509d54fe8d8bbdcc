/** A buffer that its owner reuses, but not while it is lent. */
export interface Lendable {
  readonly byteLength: number;
  lend(): void;
  takeBack(): void;
}

/**
 * Keeps reusable buffers unchanged while their views are in use, which saves copying them. The buffers of a loan that never
 * ends are left to the garbage collector.
 */
export class Loan {
  readonly #buffers = new Set<Lendable>();
  #roomBytes: number;
  #unusedBytes = 0;

  /** `bytesMax` limits the whole size of the buffers, however little of them is used. */
  constructor(bytesMax: number) {
    this.#roomBytes = bytesMax;
  }

  /** What it keeps alive besides the bytes that are used. */
  get unusedBytes(): number {
    return Math.max(this.#unusedBytes, 0);
  }

  /** Records the use of `length` bytes of a buffer. False if the buffer does not fit in the limit, or the loan has ended. */
  add(buffer: Lendable, length: number): boolean {
    if (!this.#buffers.has(buffer)) {
      if (buffer.byteLength > this.#roomBytes) return false;
      this.#roomBytes -= buffer.byteLength;
      this.#unusedBytes += buffer.byteLength;
      this.#buffers.add(buffer);
      buffer.lend();
    }
    this.#unusedBytes -= length;
    return true;
  }

  /** No view may be read after this. */
  end(): void {
    for (const buffer of this.#buffers) buffer.takeBack();
    this.#buffers.clear();
    this.#roomBytes = this.#unusedBytes = 0;
  }
}
