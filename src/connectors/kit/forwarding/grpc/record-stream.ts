import type { NodeStream } from '../../../../core/ports/placement.ts';
import { ROUTED_LIMITS } from './methods.ts';
import { Kind, NO_BYTES, RecordReader, recordHead, type CallRecord } from './records.ts';

/**
 * Sends and receives records on a stream between nodes. Both sides read continuously, so that they see the end of a call even while it
 * is paused. `Window` limits the messages in transit.
 */
export class RecordStream {
  readonly #stream: NodeStream;
  #pieces: Uint8Array[] = [];
  #taken = 0;
  #flushing: Promise<void> | undefined;
  #isEnded = false;

  constructor(stream: NodeStream) {
    this.#stream = stream;
  }

  send(kind: number, bytes: Uint8Array = NO_BYTES): void {
    if (this.#isEnded) return;
    this.#pieces.push(recordHead(kind, bytes.length), bytes);
    this.#flushing ??= this.#flush();
  }

  /** Tells the peer that one more of its messages was delivered. */
  took(): void {
    if (this.#isEnded) return;
    this.#taken++;
    this.#flushing ??= this.#flush();
  }

  /** Ends this direction. Resolves when all pending records have been written. */
  end(): Promise<void> {
    if (!this.#isEnded) this.#flushing ??= this.#flush();
    this.#isEnded = true;
    return this.#flushing ?? Promise.resolve();
  }

  abort(): void {
    this.#isEnded = true;
    this.#pieces = [];
    this.#stream.abort();
  }

  /** Resolves when the peer ends its direction. Rejects if the stream breaks or `take` throws. */
  async read(take: (record: CallRecord) => void): Promise<void> {
    const reader = new RecordReader();
    for (let chunk = await this.#stream.read(); chunk !== undefined; chunk = await this.#stream.read()) {
      for (const record of reader.push(chunk)) take(record);
    }
  }

  async #flush(): Promise<void> {
    const { chunkBytes } = ROUTED_LIMITS;
    // Records sent in the same tick share a chunk.
    await Promise.resolve();
    try {
      while (this.#pieces.length > 0 || this.#taken > 0) {
        const bytes = this.#gather();
        for (let at = 0; at < bytes.length; at += chunkBytes) {
          await this.#stream.write(bytes.subarray(at, at + chunkBytes));
        }
      }
      if (this.#isEnded) this.#stream.end();
    } catch {
      // `read` reports the failure.
      this.abort();
    }
    this.#flushing = undefined;
  }

  #gather(): Buffer {
    const pieces = this.#pieces;
    if (this.#taken > 0) {
      const count = Buffer.allocUnsafe(4);
      count.writeUInt32LE(this.#taken);
      pieces.push(recordHead(Kind.taken, count.length), count);
    }
    this.#pieces = [];
    this.#taken = 0;
    return Buffer.concat(pieces);
  }
}
