import { nextTurn } from '../../base/turn.ts';
import { CHUNK_SLOTS, SLOT_BYTES, type Chunk, type MessageTable } from '../queue/state/message-table.ts';
import { copyUsed } from './table-image.ts';

/** How many chunks `collect` copies in one turn of the event loop. */
const CHUNKS_PER_TURN = 4;

/**
 * The bytes of one checkpoint. A chunk of the message table is copied only when it is read from here, or just before the broker uses it
 * again. A deep queue therefore costs no long pause, and no second table in memory while it is written to disk.
 */
export class CheckpointImage {
  readonly byteLength: number;
  #description: readonly Uint8Array[];
  #chunks: ChunkCopy[] = [];

  /** The image has the first `slots` slots of the table, as they are now. */
  constructor(description: readonly Uint8Array[], table: MessageTable, slots: number) {
    this.#description = description;
    this.byteLength = description.reduce((sum, part) => sum + part.length, slots * SLOT_BYTES);
    for (let index = 0; index * CHUNK_SLOTS < slots; index++)
      this.#chunks.push(new ChunkCopy(table, index, Math.min(CHUNK_SLOTS, slots - index * CHUNK_SLOTS)));
  }

  /** Yields the parts in order, and keeps no copy. Nothing can be read afterwards. */
  *stream(): Generator<Uint8Array> {
    yield* this.#description;
    for (const chunk of this.#chunks) {
      const bytes = chunk.bytes();
      chunk.release();
      yield bytes;
    }
  }

  /** All parts, copied in slices. */
  async collect(): Promise<Uint8Array[]> {
    const parts = [...this.#description];
    for (const [index, chunk] of this.#chunks.entries()) {
      if (index > 0 && index % CHUNKS_PER_TURN === 0) await nextTurn();
      parts.push(chunk.bytes());
    }
    return parts;
  }

  read(offset: number, length: number): Uint8Array {
    const slices: Uint8Array[] = [];
    let from = offset;
    for (const part of [...this.#description, ...this.#chunks]) {
      if (from < part.length && from + length > 0) {
        const bytes = part instanceof ChunkCopy ? part.bytes() : part;
        slices.push(bytes.subarray(Math.max(0, from), from + length));
      }
      from -= part.length;
    }
    return Buffer.concat(slices);
  }

  /** Frees the copies, and stops watching the table. */
  close(): void {
    for (const chunk of this.#chunks) chunk.release();
    this.#description = [];
    this.#chunks = [];
  }
}

class ChunkCopy {
  readonly length: number;
  readonly #unwatch: () => void;
  /** The table's own chunk until it is copied, and nothing after `release`. */
  #content: Chunk | Uint8Array | undefined;

  constructor(table: MessageTable, index: number, slots: number) {
    this.length = slots * SLOT_BYTES;
    this.#content = table.chunks[index];
    this.#unwatch = table.beforeNextUse(index, () => void this.bytes());
  }

  bytes(): Uint8Array {
    if (this.#content === undefined) throw new Error('A released part of a checkpoint was read');
    if (this.#content instanceof Uint8Array) return this.#content;
    this.#unwatch();
    this.#content = copyUsed(this.#content, this.length / SLOT_BYTES);
    return this.#content;
  }

  release(): void {
    this.#unwatch();
    this.#content = undefined;
  }
}
