import { ErrorCode, KafkaError } from '../../errors.ts';
import { invalidRecord, type Compression } from '../header.ts';

/** Up to this length, a loop is faster than a call into the runtime. */
const LOOP_COPY_BYTES_MAX = 256;
/** The loops copy this many bytes at a time, so they may write a little beyond their end. */
const WORD_BYTES = 4;
/** Batches up to this size are decompressed without an allocation. */
const SCRATCH_BYTES = 2 ** 20;
let scratch: Buffer | undefined;

const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Not `CORRUPT_MESSAGE`, which clients retry: the CRC has shown that these are the bytes that the producer meant. */
export function undecodable(compression: Compression, problem: string): KafkaError {
  return invalidRecord(`Cannot decompress the ${compression} record batch: ${problem}.`);
}

export function tooLarge(bytesMax: number): KafkaError {
  return new KafkaError(
    ErrorCode.MESSAGE_TOO_LARGE,
    `The record batch has more than ${bytesMax} bytes when decompressed. Send smaller batches.`,
  );
}

/** The bounded output of LZ4 and Snappy, which both consist of literals and repeats. All instances share their first buffer. */
export class Output {
  length = 0;
  #bytes = (scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES + WORD_BYTES));
  #words = viewOf(this.#bytes);
  readonly #input: Buffer;
  readonly #inputWords: DataView;
  /** The buffer's size or the limit, whichever is smaller. */
  #capacity: number;
  readonly #bytesMax: number;

  constructor(input: Buffer, bytesMax: number) {
    this.#input = input;
    this.#inputWords = viewOf(input);
    this.#bytesMax = bytesMax;
    this.#capacity = Math.min(bytesMax, SCRATCH_BYTES);
  }

  /** Valid until the next instance is written to. */
  view(): Buffer {
    return this.#bytes.subarray(0, this.length);
  }

  /** The caller has checked that the input has these bytes. */
  literal(start: number, count: number): void {
    const at = this.#reserve(count);
    if (count > LOOP_COPY_BYTES_MAX || start + count + WORD_BYTES > this.#input.length) {
      this.#input.copy(this.#bytes, at, start, start + count);
      return;
    }
    const source = this.#inputWords;
    const words = this.#words;
    for (let done = 0; done < count; done += WORD_BYTES)
      words.setInt32(at + done, source.getInt32(start + done, true), true);
  }

  /** Appends `count` bytes from `distance` back, which the caller has checked. The two ranges may overlap. */
  repeat(distance: number, count: number): void {
    let at = this.#reserve(count);
    const bytes = this.#bytes;
    const words = this.#words;
    const end = at + count;
    if (count > LOOP_COPY_BYTES_MAX) {
      // Each copy doubles the stretch that the next one can take.
      const from = at - distance;
      for (; at < end; at += at - from) bytes.copyWithin(at, from, from + Math.min(at - from, end - at));
    } else if (distance < WORD_BYTES) for (; at < end; at++) bytes[at] = bytes[at - distance] as number;
    else for (; at < end; at += WORD_BYTES) words.setInt32(at, words.getInt32(at - distance, true), true);
  }

  #reserve(count: number): number {
    const at = this.length;
    if (at + count > this.#capacity) this.#grow(at + count);
    this.length = at + count;
    return at;
  }

  #grow(needed: number): void {
    if (needed > this.#bytesMax) throw tooLarge(this.#bytesMax);
    this.#capacity = Math.min(Math.max(needed, this.#capacity * 2), this.#bytesMax);
    const larger = Buffer.allocUnsafeSlow(this.#capacity + WORD_BYTES);
    larger.set(this.view());
    this.#bytes = larger;
    this.#words = viewOf(larger);
  }
}
