/** The data types of MQTT (section 1.5). */
import { isUtf8 } from 'node:buffer';
import { malformed } from './reasons.ts';

/** Of a string or of binary data. */
export const FIELD_BYTES_MAX = 65_535;

/** The null character, which the standard forbids, and the control characters and non-characters that a receiver may refuse. */
const FORBIDDEN = /[\p{Cc}\p{Noncharacter_Code_Point}\p{Surrogate}]/u;
const ALL_FORBIDDEN = new RegExp(FORBIDDEN, 'gu');

export function isValidText(text: string): boolean {
  return !FORBIDDEN.test(text) && Buffer.byteLength(text) <= FIELD_BYTES_MAX;
}

/** Replaces the characters at which a client may close its connection with U+FFFD. */
export function withValidCharacters(text: string): string {
  return text.replace(ALL_FORBIDDEN, '\uFFFD');
}

/** Reads the fields of `bytes[at..end)` in order. Every method throws `malformedPacket` for a field that is cut off or invalid. */
export class Fields {
  readonly bytes: Buffer;
  at: number;
  readonly end: number;

  constructor(bytes: Buffer, at = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get isDone(): boolean {
    return this.at === this.end;
  }

  /** Skips `count` bytes, and returns where they begin. */
  skip(count: number): number {
    const { at } = this;
    if (count > this.end - at) throw malformed('The packet ends in the middle of a field');
    this.at = at + count;
    return at;
  }

  u8(): number {
    return this.bytes[this.skip(1)] as number;
  }

  u16(): number {
    const at = this.skip(2);
    return ((this.bytes[at] as number) << 8) | (this.bytes[at + 1] as number);
  }

  u32(): number {
    return this.bytes.readUInt32BE(this.skip(4));
  }

  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.u8();
      if (byte === 0 && shift > 0) throw malformed('A variable byte integer has more bytes than it needs');
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed('A variable byte integer has more than four bytes');
  }

  binary(): Buffer {
    const from = this.skip(this.u16());
    return this.bytes.subarray(from, this.at);
  }

  text(): string {
    const from = this.skip(this.u16());
    const { bytes, at: to } = this;
    let i = from;
    while (i < to && (bytes[i] as number) >= 0x20 && (bytes[i] as number) < 0x7f) i++;
    if (i === to) return bytes.toString('latin1', from, to);
    if (!isUtf8(bytes.subarray(from, to))) throw malformed('A string is not valid UTF-8');
    const text = bytes.toString('utf8', from, to);
    if (FORBIDDEN.test(text)) throw malformed('A string contains a control character or a non-character');
    return text;
  }

  rest(): Buffer {
    return this.bytes.subarray(this.skip(this.end - this.at), this.end);
  }
}

export function varintBytes(value: number): number {
  return value < 0x80 ? 1 : value < 0x4000 ? 2 : value < 0x200000 ? 3 : 4;
}

/** Returns the position after the value. */
export function writeVarint(bytes: Buffer, value: number, at: number): number {
  let rest = value;
  let next = at;
  for (; rest >= 0x80; rest >>>= 7) bytes[next++] = (rest & 0x7f) | 0x80;
  bytes[next] = rest;
  return next + 1;
}
