import { widestCode } from './decoder.ts';
import { uuidBytes, type ArrayValue, type Described, type Value } from './value.ts';

type Undescribed = Exclude<Value, Described>;

/** The format code, size and count of a list, map or array in its wide form. */
const WIDE_HEAD_BYTES = 9;
const NARROW_HEAD_BYTES = 3;
/** Up to this length, a loop writes a text faster than a call into Node's encoder. */
const LOOPED_CHARACTERS_MAX = 48;
const DECIMAL_BYTES = { decimal32: 4, decimal64: 8, decimal128: 16 } as const;

/** Writes values in their shortest form into a growing buffer. A number outside its type's range throws a `RangeError`. */
export class Encoder {
  /** Replaced when it grows. */
  bytes: Buffer;
  length = 0;

  constructor(capacityBytes = 256) {
    this.bytes = Buffer.allocUnsafe(capacityBytes);
  }

  /** What has been written, without a copy. */
  written(): Buffer {
    return this.bytes.subarray(0, this.length);
  }

  /** Adds `count` bytes for the caller to fill, and returns the offset of the first. Read `bytes` only after this call. */
  reserve(count: number): number {
    const start = this.length;
    this.length += count;
    if (this.length > this.bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.length, this.bytes.length * 2));
      this.bytes.copy(larger, 0, 0, start);
      this.bytes = larger;
    }
    return start;
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
  }

  boolean(value: boolean): void {
    this.byte(value ? 0x41 : 0x42);
  }

  uint(value: number): void {
    if (value === 0) this.byte(0x43);
    else if (value > 0 && value < 256) this.#pair(0x52, value);
    else {
      this.byte(0x70);
      this.#unsigned(value, 4);
    }
  }

  binary(value: Uint8Array): void {
    this.#sized(0xa0, value.length);
    this.raw(value);
  }

  string(value: string): void {
    this.#shortestText(0xa1, value);
  }

  symbol(value: string): void {
    this.#shortestText(0xa3, value);
  }

  /** `value` is a safe integer. This is cheaper than a `Value`, which holds a bigint. */
  long(value: number): void {
    if (value >= -128 && value < 128) this.#pair(0x55, value);
    else this.#integer64(0x81, value);
  }

  timestamp(unixMs: number): void {
    this.#integer64(0x83, unixMs);
  }

  /** Begins a described value whose descriptor is one of the standard's codes. */
  descriptor(code: number): void {
    this.byte(0);
    this.#pair(0x53, code);
  }

  /** Begins a list. Pass the result to `endCompound` after its elements. */
  beginList(): number {
    return this.#beginCompound(0xd0);
  }

  /** Begins a map. Its count for `endCompound` includes keys and values. */
  beginMap(): number {
    return this.#beginCompound(0xd1);
  }

  /** Fills in the size and count, and changes to the narrow form if they fit it. */
  endCompound(start: number, count: number): void {
    const { bytes } = this;
    const contentBytes = this.length - start - WIDE_HEAD_BYTES;
    if (contentBytes >= 255 || count > 255) {
      this.#fillWideHead(start + 1, count);
      return;
    }
    bytes[start] = (bytes[start] as number) - 0x10;
    bytes[start + 1] = contentBytes + 1;
    bytes[start + 2] = count;
    bytes.copyWithin(start + NARROW_HEAD_BYTES, start + WIDE_HEAD_BYTES, this.length);
    this.length -= WIDE_HEAD_BYTES - NARROW_HEAD_BYTES;
  }

  value(one: Value): void {
    if (one.type === 'described') {
      this.byte(0);
      this.value(one.descriptor);
      this.value(one.value);
    } else if (one.type === 'null') this.byte(0x40);
    else if (one.type === 'string') this.string(one.value);
    else if (one.type === 'symbol') this.symbol(one.value);
    else if (one.type === 'list' && one.value.length === 0) this.byte(0x45);
    else if (one.type === 'list' || one.type === 'map' || one.type === 'array') {
      const start = this.#beginCompound(widestCode(one.type));
      this.endCompound(start, this.#elements(one));
    } else if (one.type === 'boolean' && one.isWide === undefined) this.boolean(one.value);
    else if (one.type === 'uint') this.uint(one.value);
    else if (one.type === 'binary') this.binary(one.value);
    else if (one.type === 'ulong' && one.value === 0n) this.byte(0x44);
    else if (one.type === 'ulong' && one.value > 0n && one.value < 256n) this.#pair(0x53, Number(one.value));
    else if ((one.type === 'int' || one.type === 'long') && one.value >= -128 && one.value < 128)
      this.#pair(one.type === 'int' ? 0x54 : 0x55, Number(one.value));
    else {
      this.byte(widestCode(one.type));
      this.#wide(one);
    }
  }

  /** Writes a value in its type's widest form, without the format code, as the elements of an array are written. */
  #wide(one: Undescribed): void {
    switch (one.type) {
      case 'null':
        return;
      case 'boolean':
        this.byte(one.value ? 1 : 0);
        return;
      case 'ubyte':
        this.#unsigned(one.value, 1);
        return;
      case 'ushort':
        this.#unsigned(one.value, 2);
        return;
      case 'uint':
      case 'char':
        this.#unsigned(one.value, 4);
        return;
      case 'byte':
        this.#signed(one.value, 1);
        return;
      case 'short':
        this.#signed(one.value, 2);
        return;
      case 'int':
        this.#signed(one.value, 4);
        return;
      case 'float':
      case 'double': {
        const at = this.reserve(one.type === 'float' ? 4 : 8);
        if (one.type === 'float') this.bytes.writeFloatBE(one.value, at);
        else this.bytes.writeDoubleBE(one.value, at);
        return;
      }
      case 'ulong':
      case 'long':
      case 'timestamp': {
        const at = this.reserve(8);
        if (one.type === 'ulong') this.bytes.writeBigUInt64BE(one.value, at);
        else this.bytes.writeBigInt64BE(one.value, at);
        return;
      }
      case 'uuid':
        this.raw(uuidBytes(one.value));
        return;
      case 'decimal32':
      case 'decimal64':
      case 'decimal128':
        if (one.value.length !== DECIMAL_BYTES[one.type])
          throw new RangeError(`A ${one.type} cannot have ${one.value.length} bytes`);
        this.raw(one.value);
        return;
      case 'binary':
        this.#unsigned(one.value.length, 4);
        this.raw(one.value);
        return;
      case 'string':
      case 'symbol': {
        const size = Buffer.byteLength(one.value);
        this.#unsigned(size, 4);
        this.#text(one.value, size);
        return;
      }
      default: {
        const start = this.reserve(8);
        this.#fillWideHead(start, this.#elements(one));
      }
    }
  }

  /** Returns the count for the head. */
  #elements(one: Extract<Value, { type: 'list' | 'map' | 'array' }>): number {
    if (one.type === 'array') this.#arrayElements(one);
    else if (one.type === 'list') for (const item of one.value) this.value(item);
    else {
      for (const [key, value] of one.value) {
        this.value(key);
        this.value(value);
      }
      return one.value.length * 2;
    }
    return one.value.length;
  }

  #arrayElements({ element, descriptor, value }: ArrayValue): void {
    if (descriptor !== undefined) {
      this.byte(0);
      this.value(descriptor);
    }
    this.byte(widestCode(element));
    for (const item of value) {
      if (item.type !== element) throw new TypeError(`An array of ${element} cannot hold a ${item.type}`);
      this.#wide(item);
    }
  }

  #beginCompound(code: number): number {
    const start = this.reserve(WIDE_HEAD_BYTES);
    this.bytes[start] = code;
    return start;
  }

  #fillWideHead(sizeAt: number, count: number): void {
    this.bytes.writeUInt32BE(this.length - sizeAt - 4, sizeAt);
    this.bytes.writeUInt32BE(count, sizeAt + 4);
  }

  #sized(narrowCode: number, size: number): void {
    if (size < 256) this.#pair(narrowCode, size);
    else {
      this.byte(narrowCode + 0x10);
      this.#unsigned(size, 4);
    }
  }

  #shortestText(narrowCode: number, text: string): void {
    if (text.length <= LOOPED_CHARACTERS_MAX && this.#ascii(narrowCode, text)) return;
    const size = Buffer.byteLength(text);
    this.#sized(narrowCode, size);
    this.#text(text, size);
  }

  /** Writes nothing and returns false if the text is not ASCII. */
  #ascii(narrowCode: number, text: string): boolean {
    const start = this.reserve(2 + text.length);
    const { bytes } = this;
    bytes[start] = narrowCode;
    bytes[start + 1] = text.length;
    let bits = 0;
    for (let i = 0; i < text.length; i++) bits |= bytes[start + 2 + i] = text.charCodeAt(i);
    if (bits > 0x7f) this.length = start;
    return bits <= 0x7f;
  }

  #integer64(code: number, value: number): void {
    const at = this.reserve(9);
    this.bytes[at] = code;
    this.bytes.writeInt32BE(Math.floor(value / 2 ** 32), at + 1);
    this.bytes.writeUInt32BE(value >>> 0, at + 5);
  }

  #text(text: string, size: number): void {
    const at = this.reserve(size);
    this.bytes.write(text, at, size);
  }

  #pair(first: number, second: number): void {
    const at = this.reserve(2);
    this.bytes[at] = first;
    this.bytes[at + 1] = second;
  }

  #unsigned(value: number, width: number): void {
    const at = this.reserve(width);
    this.bytes.writeUIntBE(value, at, width);
  }

  #signed(value: number, width: number): void {
    const at = this.reserve(width);
    this.bytes.writeIntBE(value, at, width);
  }
}

export function encodeValue(value: Value): Buffer {
  const encoder = new Encoder();
  encoder.value(value);
  return encoder.written();
}
