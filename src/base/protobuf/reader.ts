import { isUtf8 } from 'node:buffer';
import {
  MAP_KEY,
  MAP_VALUE,
  WIRE_FIXED32,
  WIRE_FIXED64,
  WIRE_GROUP,
  WIRE_GROUP_END,
  WIRE_LENGTH,
  WIRE_VARINT,
} from './tags.ts';

/** The bytes are not a valid protobuf message. */
export class MalformedMessage extends Error {
  constructor(problem: string) {
    super(`malformed protobuf message: ${problem}`);
    this.name = 'MalformedMessage';
  }
}

/** A message has more fields or list items than its decoder allows. */
export class TooManyFields extends MalformedMessage {
  readonly limit: number;

  constructor(limit: number) {
    super(`more than ${limit} fields`);
    this.limit = limit;
  }
}

/** More fields than any message can have, yet still a small integer for V8. */
export const ANY_FIELD_COUNT = 2 ** 30 - 1;
/** The nesting limit for groups, which is protobuf's own default. */
const GROUP_DEPTH_MAX = 100;
const TAG_BYTES_MAX = 5;
const TWO_32 = 0x1_0000_0000;

/** Reads protobuf fields without copying them. It never reads past `end`, and throws MalformedMessage for invalid input. */
export class ProtobufReader {
  readonly buffer: Buffer;
  at = 0;
  /** The end of the message that is being read. `enter` narrows it to a nested message. */
  end: number;
  /** The upper 32 bits of the last varint. */
  #high = 0;
  #fields = 0;
  readonly #fieldsMax: number;

  /** `fieldsMax` limits the fields at all levels together. Above it, `tag` throws TooManyFields. */
  constructor(bytes: Uint8Array, fieldsMax = ANY_FIELD_COUNT) {
    this.buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.end = bytes.length;
    this.#fieldsMax = fieldsMax;
  }

  /** The next field's tag, or 0 at the end of the message. */
  tag(): number {
    const start = this.at;
    if (start === this.end) return 0;
    if (++this.#fields > this.#fieldsMax) throw new TooManyFields(this.#fieldsMax);
    const tag = this.int32() >>> 0;
    if (this.#high !== 0 || this.at - start > TAG_BYTES_MAX)
      throw new MalformedMessage('a tag of more than 32 bits');
    if (tag < 8) throw new MalformedMessage('field number 0');
    return tag;
  }

  /** Reads a varint of up to ten bytes and returns its lower 32 bits. */
  int32(): number {
    const { buffer, end } = this;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.at >= end) throw new MalformedMessage('truncated varint');
      const byte = buffer[this.at++] as number;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32);
      if (byte < 0x80) {
        this.#high = high;
        return low;
      }
    }
    throw new MalformedMessage('varint of more than ten bytes');
  }

  /** A signed 64-bit integer as a number, which is exact within ±2^53. */
  int64(): number {
    const low = this.int32() >>> 0;
    return this.#high === 0 ? low : this.#high * TWO_32 + low;
  }

  bigInt64(): bigint {
    const low = this.int32() >>> 0;
    return (BigInt(this.#high) << 32n) | BigInt(low);
  }

  bool(): boolean {
    return this.int32() !== 0 || this.#high !== 0;
  }

  /** Skips a length-delimited value and returns its start. The value ends at `at`. */
  span(): number {
    const length = this.int32();
    if (this.#high !== 0 || length < 0 || length > this.end - this.at)
      throw new MalformedMessage('field length exceeds the message');
    this.at += length;
    return this.at - length;
  }

  /** Like `span`, for a string that is validated but not decoded. */
  utf8Span(): number {
    const start = this.span();
    requireUtf8(this.buffer, start, this.at);
    return start;
  }

  /** A view of a length-delimited value. */
  bytes(): Buffer {
    return this.buffer.subarray(this.span(), this.at);
  }

  string(): string {
    const start = this.span();
    if (start === this.at) return '';
    const text = this.buffer.toString('utf8', start, this.at);
    // Decoding replaces invalid bytes with U+FFFD, but proto3 requires that they are refused.
    if (text.includes('\ufffd')) requireUtf8(this.buffer, start, this.at);
    return text;
  }

  /** Reads one entry of a map from string to string, and adds it to `map`. */
  stringMapEntry(map: Map<string, string>): Map<string, string> {
    const outerEnd = this.enter();
    let key = '';
    let value = '';
    for (let tag = this.tag(); tag !== 0; tag = this.tag()) {
      if (tag === MAP_KEY) key = this.string();
      else if (tag === MAP_VALUE) value = this.string();
      else this.skip(tag);
    }
    this.leave(outerEnd);
    return map.set(key, value);
  }

  /** Narrows the reader to a nested message or a packed list. Pass the result to `leave`. */
  enter(): number {
    const outerEnd = this.end;
    const start = this.span();
    this.end = this.at;
    this.at = start;
    return outerEnd;
  }

  /** Continues after the value that `enter` opened. */
  leave(outerEnd: number): void {
    this.at = this.end;
    this.end = outerEnd;
  }

  /** Skips the value of an unknown field. */
  skip(tag: number, depth = 0): void {
    const wireType = tag & 7;
    if (wireType === WIRE_LENGTH) this.span();
    else if (wireType === WIRE_VARINT) this.int32();
    else if (wireType === WIRE_FIXED64) this.at += 8;
    else if (wireType === WIRE_FIXED32) this.at += 4;
    else if (wireType === WIRE_GROUP) this.#skipGroup(tag, depth);
    else throw new MalformedMessage(`unknown wire type ${wireType}`);
    if (this.at > this.end) throw new MalformedMessage('truncated field');
  }

  #skipGroup(opening: number, depth: number): void {
    if (depth >= GROUP_DEPTH_MAX) throw new MalformedMessage('groups nested too deeply');
    for (let tag = this.tag(); tag !== 0; tag = this.tag()) {
      if ((tag & 7) !== WIRE_GROUP_END) this.skip(tag, depth + 1);
      else if (tag >>> 3 === opening >>> 3) return;
      else throw new MalformedMessage('mismatched end-group tag');
    }
    throw new MalformedMessage('unterminated group');
  }
}

function requireUtf8(bytes: Uint8Array, start: number, end: number): void {
  let at = start;
  while (at < end && (bytes[at] as number) < 0x80) at++;
  if (at < end && !isUtf8(bytes.subarray(at, end))) throw new MalformedMessage('string is not valid UTF-8');
}
