import type { NodeStream } from '../../../core/ports/placement.js';
import { ROUTED_LIMITS } from './methods.js';
import { Kind, NO_BYTES, RecordReader, recordHead, type CallRecord } from './records.js';

/**
 * Records over a stream between nodes. Both sides read all the time, so that an end is heard while messages are held back;
 * what bounds the messages is the count of those that were taken.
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

  /** Tells the peer that one more of its messages was taken. */
  took(): void {
    if (this.#isEnded) return;
    this.#taken++;
    this.#flushing ??= this.#flush();
  }

  /** Ends this direction after all that was sent; resolves when that is out. */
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

  /** Resolves when the peer has ended. Rejects when the stream broke, and with what `take` throws. */
  async read(take: (record: CallRecord) => void): Promise<void> {
    const reader = new RecordReader();
    for (let chunk = await this.#stream.read(); chunk !== undefined; chunk = await this.#stream.read()) {
      for (const record of reader.push(chunk)) take(record);
    }
  }

  async #flush(): Promise<void> {
    const { chunkBytes } = ROUTED_LIMITS;
    // What is sent in one go shares a chunk.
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
      // `read` tells of it.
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
