/* Rows that are encoded in slices before a checkpoint's own tick. */
import { ByteWriter } from '../../base/bytes.ts';

/** Prepared rows are kept in blocks of about this size, so that no step copies a large buffer. */
const BLOCK_BYTES = 256 * 1024;
/** The rest is room for a block's last row. */
const BLOCK_FULL_SHARE = 15 / 16;

export interface Range {
  readonly block: ByteWriter;
  readonly start: number;
  readonly end: number;
}

/** The block for the next row: `last`, unless that is full. */
export function blockAfter(last: ByteWriter | undefined): ByteWriter {
  return last === undefined || last.length > BLOCK_BYTES * BLOCK_FULL_SHARE
    ? new ByteWriter(BLOCK_BYTES)
    : last;
}

/** Joins adjacent ranges, so that the rows of unchanged channels are inserted together. */
export class Runs {
  readonly #insert: (bytes: Uint8Array) => void;
  #block: ByteWriter | undefined;
  #start = 0;
  #end = 0;

  constructor(insert: (bytes: Uint8Array) => void) {
    this.#insert = insert;
  }

  add({ block, start, end }: Range): void {
    if (block !== this.#block || start !== this.#end) {
      this.flush();
      this.#block = block;
      this.#start = start;
    }
    this.#end = end;
  }

  flush(): void {
    if (this.#block !== undefined) this.#insert(this.#block.buffer.subarray(this.#start, this.#end));
    this.#block = undefined;
  }
}
