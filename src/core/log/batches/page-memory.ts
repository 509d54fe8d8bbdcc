import type { Loan } from '../../../base/memory/loan.ts';
import type { BatchReadRequest } from '../../batch-types.ts';
import type { Journal, Position } from '../../ports/journal.ts';

/** A smaller page would keep far more memory than it uses. Smaller batches are cheaper to copy together than to send one by one. */
const BORROWED_MIN = { pageBytes: 256 * 1024, averageBatchBytes: 4096 } as const;

/**
 * Keeps the bytes of a page's batches, because the journal reuses its buffers. It borrows those buffers for as long as it can, and
 * copies the rest of the page. The copies lie back to back, so that a connector can send them as one chunk.
 */
export class PageMemory {
  readonly #journal: Journal;
  readonly #allocate: BatchReadRequest['allocate'];
  #loan: Loan | undefined;
  #bytesLeft: number;
  #copies: Uint8Array | undefined;
  #copiedBytes = 0;

  constructor(journal: Journal, { allocate, loan }: BatchReadRequest, bytes: number, batches: number) {
    const isLarge = bytes >= Math.max(BORROWED_MIN.pageBytes, batches * BORROWED_MIN.averageBatchBytes);
    this.#journal = journal;
    this.#allocate = allocate;
    this.#loan = isLarge ? loan : undefined;
    this.#bytesLeft = bytes;
  }

  /** The stored bytes, if they need no copy. */
  borrow(position: Position, length: number): Uint8Array | undefined {
    const bytes = this.#loan && this.#journal.lend?.(position, length, this.#loan);
    if (bytes !== undefined) this.#bytesLeft -= length;
    return bytes;
  }

  copy(bytes: Uint8Array): Uint8Array {
    this.#loan = undefined;
    this.#copies ??= this.#allocate?.(this.#bytesLeft) ?? Buffer.allocUnsafe(this.#bytesLeft);
    const start = this.#copiedBytes;
    this.#copies.set(bytes, start);
    this.#copiedBytes += bytes.length;
    return this.#copies.subarray(start, this.#copiedBytes);
  }
}
