import { invalidRecord } from './header.ts';

/** An empty header takes two bytes on the wire and about a hundred on the heap. */
export const RECORD_HEADERS_MAX = 10_000;

export interface RecordHeader {
  readonly name: string;
  readonly value: Uint8Array | null;
}

/** Walks over uncompressed records and checks their structure. It allocates nothing unless it is asked for a record's parts. */
export class RecordCursor {
  /** The position of the current record in the batch. */
  index = -1;
  offsetDelta = 0;
  timestampDelta = 0;
  /** -1 for null. */
  keyLength = -1;
  #keyEnd = 0;
  #valueLength = -1;
  #valueEnd = 0;
  readonly #bytes: Buffer;
  readonly #count: number;
  #at = 0;

  constructor(bytes: Buffer, count: number) {
    this.#bytes = bytes;
    this.#count = count;
  }

  /** Moves to the next record. Returns false after the last one, which must end where the bytes end. */
  next(): boolean {
    if (this.index + 1 >= this.#count) {
      if (this.#at === this.#bytes.length) return false;
      throw invalidRecord(`The record batch has bytes left after its ${this.#count} records.`);
    }
    this.index++;
    const length = this.#varint();
    const end = this.#at + length;
    if (length < 0 || end > this.#bytes.length) this.#fail('does not fit into the batch');
    // The attributes of a record are unused.
    this.#at++;
    this.timestampDelta = this.#varlong();
    this.offsetDelta = this.#varint();
    this.keyLength = this.#skipBytes(end);
    this.#keyEnd = this.#at;
    this.#valueLength = this.#skipBytes(end);
    this.#valueEnd = this.#at;
    const headers = this.#varint();
    if (headers < 0 || headers > RECORD_HEADERS_MAX)
      this.#fail(`declares ${headers} headers, and the limit is ${RECORD_HEADERS_MAX}`);
    for (let left = headers; left > 0; left--) {
      if (this.#skipBytes(end) < 0) this.#fail('has a header without a name');
      this.#skipBytes(end);
    }
    if (this.#at !== end) this.#fail('does not have its declared length');
    return true;
  }

  /** Where the current record ends. */
  get end(): number {
    return this.#at;
  }

  get isTombstone(): boolean {
    return this.#valueLength < 0;
  }

  key(): Buffer | null {
    return this.#view(this.keyLength, this.#keyEnd);
  }

  value(): Buffer | null {
    return this.#view(this.#valueLength, this.#valueEnd);
  }

  headers(): RecordHeader[] {
    const end = this.#at;
    const headers: RecordHeader[] = [];
    this.#at = this.#valueEnd;
    for (let left = this.#varint(); left > 0; left--) {
      const nameLength = this.#skipBytes(end);
      const name = this.#bytes.toString('utf8', this.#at - nameLength, this.#at);
      headers.push({ name, value: this.#view(this.#skipBytes(end), this.#at) });
    }
    return headers;
  }

  #view(length: number, end: number): Buffer | null {
    return length < 0 ? null : this.#bytes.subarray(end - length, end);
  }

  /** Moves past a length and its bytes, and returns the length. */
  #skipBytes(end: number): number {
    const length = this.#varint();
    if (length > 0) this.#at += length;
    // Java reads any negative length as null, but librdkafka only -1.
    if (length < -1 || this.#at > end) this.#fail('has a key, value or header that does not fit into it');
    return length;
  }

  #byte(): number {
    return this.#bytes[this.#at++] ?? this.#fail('is cut off');
  }

  #varint(): number {
    let zigzag = 0;
    for (let shift = 0; shift <= 28; shift += 7) {
      const byte = this.#byte();
      zigzag |= (byte & 0x7f) << shift;
      if (byte < (shift === 28 ? 0x10 : 0x80)) return (zigzag >>> 1) ^ -(zigzag & 1);
    }
    return this.#fail('has a varint of more than 32 bits');
  }

  /** The sign bit is taken off first, so that the result is exact up to 2^53. */
  #varlong(): number {
    let byte = this.#byte();
    const isNegative = (byte & 1) === 1;
    let magnitude = (byte & 0x7f) >> 1;
    for (let scale = 64; byte >= 0x80; scale *= 128) {
      if (scale > 2 ** 62) this.#fail('has a timestamp of more than 64 bits');
      byte = this.#byte();
      magnitude += (byte & 0x7f) * scale;
    }
    return isNegative ? -magnitude - 1 : magnitude;
  }

  #fail(problem: string): never {
    throw invalidRecord(`Record ${this.index} of the batch ${problem}.`);
  }
}
