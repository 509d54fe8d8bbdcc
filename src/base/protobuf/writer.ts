import { MAP_KEY, MAP_VALUE } from './tags.ts';

/** Up to this length, a loop copies faster than a call into the runtime. */
const SHORT_LENGTH_MAX = 64;
const TWO_32 = 0x1_0000_0000;

/** The encoded size of an unsigned 32-bit integer. */
export function varintLength(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  return value < 0x1000_0000 ? 4 : 5;
}

/**
 * Writes a protobuf message backwards, last field first. The length of a nested message is then known when its header is written,
 * so nothing has to be measured in advance. Methods that take a tag write a whole field, even one with the default value.
 */
export class ProtobufWriter {
  buffer: Buffer;
  /** The start of the bytes written so far, which extend to the end of the buffer. */
  at: number;
  #lastBig = 0n;
  #lastBigLow = 0;
  #lastBigHigh = 0;

  /** The buffer grows when `capacity` bytes are not enough. */
  constructor(capacity = 256) {
    this.buffer = Buffer.allocUnsafe(capacity);
    this.at = capacity;
  }

  /** The number of bytes written. Note it before writing a nested message, and pass it to `header` afterwards. */
  get length(): number {
    return this.buffer.length - this.at;
  }

  /** A view of the bytes written since `length` was `mark`. It is valid until `reset`. */
  view(mark = 0): Buffer {
    return this.buffer.subarray(this.at, this.buffer.length - mark);
  }

  reset(): void {
    this.at = this.buffer.length;
  }

  /** Makes the bytes written since `length` was `mark` a length-delimited field. */
  header(tag: number, mark: number): void {
    this.#uint32(this.length - mark);
    this.#uint32(tag);
  }

  /** An integer within ±2^53. */
  int(tag: number, value: number): void {
    this.varint(value);
    this.#uint32(tag);
  }

  bigInt(tag: number, value: bigint): void {
    // Splitting a bigint is slow, and the messages of a batch usually share one timestamp.
    if (value !== this.#lastBig) {
      this.#lastBig = value;
      this.#lastBigLow = Number(value & 0xffff_ffffn);
      this.#lastBigHigh = Number((value >> 32n) & 0xffff_ffffn);
    }
    this.#uint64(this.#lastBigLow, this.#lastBigHigh);
    this.#uint32(tag);
  }

  string(tag: number, value: string): void {
    const mark = this.length;
    if (value.length > SHORT_LENGTH_MAX || !this.#ascii(value)) {
      const size = Buffer.byteLength(value);
      const at = this.reserve(size);
      this.buffer.write(value, at, size, size === value.length ? 'latin1' : 'utf8');
    }
    this.header(tag, mark);
  }

  bytes(tag: number, value: Uint8Array): void {
    const mark = this.length;
    this.raw(value);
    this.header(tag, mark);
  }

  stringMap(tag: number, map: ReadonlyMap<string, string>): void {
    if (map.size === 0) return;
    for (const [key, value] of [...map].reverse()) {
      const mark = this.length;
      this.string(MAP_VALUE, value);
      this.string(MAP_KEY, key);
      this.header(tag, mark);
    }
  }

  /** An integer within ±2^53 without a tag, as in a packed list. */
  varint(value: number): void {
    if (value >= 0 && value < 0x1000_0000) this.#uint32(value);
    else this.#uint64(value >>> 0, Math.floor(value / TWO_32) >>> 0);
  }

  /** Bytes that are already encoded. */
  raw(value: Uint8Array): void {
    const at = this.reserve(value.length);
    this.buffer.set(value, at);
  }

  /** Adds `size` bytes for the caller to fill, and returns their offset. It may replace `buffer`, so read that afterwards. */
  reserve(size: number): number {
    if (this.at < size) this.#grow(size);
    return (this.at -= size);
  }

  /** Returns false, with nothing written, if the text is not ASCII. */
  #ascii(text: string): boolean {
    const at = this.reserve(text.length);
    const { buffer } = this;
    let codes = 0;
    for (let i = 0; i < text.length; i++) codes |= buffer[at + i] = text.charCodeAt(i);
    if (codes > 0x7f) this.at += text.length;
    return codes <= 0x7f;
  }

  /** Kept small so that V8 inlines it: most tags and lengths take one byte. */
  #uint32(value: number): void {
    if (value < 0x80 && this.at > 0) this.buffer[--this.at] = value;
    else this.#longUint32(value);
  }

  #longUint32(value: number): void {
    let at = this.reserve(varintLength(value));
    const { buffer } = this;
    for (; value >= 0x80; value >>>= 7) buffer[at++] = value | 0x80;
    buffer[at] = value;
  }

  #uint64(low: number, high: number): void {
    let at = this.reserve(high === 0 ? varintLength(low) : Math.ceil((64 - Math.clz32(high)) / 7));
    const { buffer } = this;
    while (high !== 0 || low >= 0x80) {
      buffer[at++] = low | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    buffer[at] = low;
  }

  #grow(needed: number): void {
    const { buffer, length } = this;
    this.buffer = Buffer.allocUnsafe(2 * buffer.length + needed);
    this.at = this.buffer.length - length;
    buffer.copy(this.buffer, this.at, buffer.length - length);
  }
}
