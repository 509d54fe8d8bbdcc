import { ByteWriter } from '../../base/bytes.ts';
import type { LazyContent } from '../../core/ports/lazy-content.ts';

const CHUNK_BYTES = 256 * 1024;
/** A larger body gets a buffer of its own, so that little of a chunk stays unused. */
const SHARED_BODY_BYTES_MAX = CHUNK_BYTES / 16;
/** The room that is left for what `LazyContent.size` does not count, such as attributes. */
const MARGIN_BYTES = 4096;

/** A buffer that holds bodies back to back. */
export interface Chunk {
  readonly bytes: Buffer;
  /** Where the newest body starts and ends. */
  start: number;
  end: number;
  /** The number of bodies that have not been released. */
  bodies: number;
}

/**
 * Memory for the bodies of the trace store, which forgets them in the order in which they came. Chunks are reused, because a buffer
 * for each body would live long enough to need a full garbage collection.
 */
export class BodyChunks {
  readonly #writer = new ByteWriter(0);
  readonly #scratch = new ByteWriter();
  #current: Chunk | undefined;
  #spare: Chunk | undefined;

  /** Copies `body` to the end of the returned chunk. Call `release` once for each call. */
  add(body: Uint8Array): Chunk {
    const chunk = body.length > SHARED_BODY_BYTES_MAX ? newChunk(body.length) : this.#withRoom(body.length);
    chunk.bytes.set(body, chunk.end);
    return extend(chunk, chunk.end + body.length);
  }

  /** Like `add`, for the encoding of a whole message. A small one is written straight into its chunk. */
  encode(content: LazyContent): Chunk {
    const { size } = content;
    if (size > SHARED_BODY_BYTES_MAX) {
      this.#scratch.length = 0;
      content.encode(this.#scratch);
      return this.add(this.#scratch.buffer.subarray(0, this.#scratch.length));
    }
    const chunk = this.#withRoom(size + MARGIN_BYTES);
    const writer = this.#writer;
    writer.buffer = chunk.bytes;
    writer.length = chunk.end;
    content.encode(writer);
    if (writer.buffer === chunk.bytes) return extend(chunk, writer.length);
    // The margin was too small, so the writer has moved to a larger buffer.
    return this.add(writer.buffer.subarray(chunk.end, writer.length));
  }

  release(chunk: Chunk): void {
    if (--chunk.bodies > 0) return;
    chunk.end = 0;
    if (chunk !== this.#current && chunk.bytes.length === CHUNK_BYTES) this.#spare = chunk;
  }

  #withRoom(bytes: number): Chunk {
    if (this.#current === undefined || this.#current.end + bytes > CHUNK_BYTES) {
      this.#current = this.#spare ?? newChunk(CHUNK_BYTES);
      this.#spare = undefined;
    }
    return this.#current;
  }
}

function extend(chunk: Chunk, end: number): Chunk {
  chunk.start = chunk.end;
  chunk.end = end;
  chunk.bodies++;
  return chunk;
}

function newChunk(bytes: number): Chunk {
  return { bytes: Buffer.allocUnsafeSlow(bytes), start: 0, end: 0, bodies: 0 };
}
