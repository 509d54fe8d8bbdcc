import { isUtf8 } from 'node:buffer';
import { decodeError } from './errors.ts';
import { NULL, of, uuidText, type ElementType, type MapEntry, type Value } from './value.ts';

export interface DecodeLimits {
  /** Levels of lists, maps, arrays and descriptors. */
  readonly depthMax: number;
  /** Elements of all lists, maps and arrays together. */
  readonly elementsMax: number;
}

export const DECODE_LIMITS: DecodeLimits = { depthMax: 32, elementsMax: 131_072 };

/** Nulls and zeros can take no bytes in an array. An input may have this many more elements than bytes, so that a short one is cheap. */
const WEIGHTLESS_ELEMENTS_MAX = 1024;

const CODES_OF_TYPES: Readonly<Record<ElementType, readonly number[]>> = {
  null: [0x40],
  boolean: [0x56, 0x41, 0x42],
  ubyte: [0x50],
  ushort: [0x60],
  uint: [0x70, 0x52, 0x43],
  ulong: [0x80, 0x53, 0x44],
  byte: [0x51],
  short: [0x61],
  int: [0x71, 0x54],
  long: [0x81, 0x55],
  float: [0x72],
  double: [0x82],
  decimal32: [0x74],
  decimal64: [0x84],
  decimal128: [0x94],
  char: [0x73],
  timestamp: [0x83],
  uuid: [0x98],
  binary: [0xb0, 0xa0],
  string: [0xb1, 0xa1],
  symbol: [0xb3, 0xa3],
  list: [0xd0, 0xc0, 0x45],
  map: [0xd1, 0xc1],
  array: [0xf0, 0xe0],
};

const TYPES_OF_CODES = new Map(
  Object.entries(CODES_OF_TYPES).flatMap(([type, codes]) => codes.map((code) => [code, type as ElementType])),
);

/** The format code that fits every value of a type. */
export function widestCode(type: ElementType): number {
  return CODES_OF_TYPES[type][0] as number;
}

function typeOfCode(code: number): ElementType {
  const type = TYPES_OF_CODES.get(code);
  if (type === undefined) throw decodeError(`0x${code.toString(16)} is not the format code of a type`);
  return type;
}

/** Reads values from a buffer. Bad input throws an `AmqpError` with the condition `decode-error`. */
export class Decoder {
  readonly bytes: Buffer;
  offset = 0;
  /** Nothing at or after this offset is read. */
  end: number;
  readonly #limits: DecodeLimits;
  #elements = 0;

  constructor(bytes: Buffer, limits = DECODE_LIMITS) {
    this.bytes = bytes;
    this.end = bytes.length;
    this.#limits = limits;
  }

  value(depth = 0): Value {
    const code = this.byte();
    if (code !== 0) return this.#valueOf(code, depth);
    this.#enter(depth, 2);
    return { type: 'described', descriptor: this.value(depth + 1), value: this.value(depth + 1) };
  }

  /** Passes over one value without looking inside it. */
  skip(): void {
    for (let left = 1; left > 0; left--) {
      const code = this.byte();
      if (code !== 0) this.take(this.#widthOf(code));
      else {
        this.#enter(0, 2);
        left += 2;
      }
    }
  }

  byte(): number {
    return this.bytes[this.take(1)] as number;
  }

  uint32(): number {
    return this.bytes.readUInt32BE(this.take(4));
  }

  /** Moves past `count` bytes, and returns the offset of the first. */
  take(count: number): number {
    const start = this.offset;
    if (count > this.end - start)
      throw decodeError(`A value needs ${count} more bytes, but only ${this.end - start} are left`);
    this.offset = start + count;
    return start;
  }

  /** The upper four bits of a format code give the width of the value, or of its size. */
  #widthOf(code: number): number {
    typeOfCode(code);
    if (code >= 0xa0) return this.#size(code);
    return code < 0x50 ? 0 : 1 << ((code >> 4) - 5);
  }

  #size(code: number): number {
    return (code & 0x10) === 0 ? this.byte() : this.uint32();
  }

  #valueOf(code: number, depth: number): Value {
    const { bytes } = this;
    const type = typeOfCode(code);
    if (code >= 0xc0) return this.#compound(type, code, depth);
    const width = this.#widthOf(code);
    const at = this.take(width);
    switch (type) {
      case 'boolean':
        if (width === 1 && (bytes[at] as number) > 1) throw decodeError('A boolean must be 0 or 1');
        return of.boolean(width === 0 ? code === 0x41 : bytes[at] === 1);
      case 'ubyte':
      case 'ushort':
      case 'uint':
      case 'char':
        return { type, value: width === 0 ? 0 : bytes.readUIntBE(at, width) };
      case 'byte':
      case 'short':
      case 'int':
        return { type, value: bytes.readIntBE(at, width) };
      case 'ulong':
        if (width === 8) return { type, value: bytes.readBigUInt64BE(at) };
        return { type, value: width === 0 ? 0n : BigInt(bytes.readUInt8(at)) };
      case 'long':
      case 'timestamp':
        return { type, value: width === 8 ? bytes.readBigInt64BE(at) : BigInt(bytes.readInt8(at)) };
      case 'float':
        return { type, value: bytes.readFloatBE(at) };
      case 'double':
        return { type, value: bytes.readDoubleBE(at) };
      case 'uuid':
        return { type, value: uuidText(bytes, at) };
      case 'string':
      case 'symbol':
        return { type, value: this.#text(at, type) };
      case 'binary':
      case 'decimal32':
      case 'decimal64':
      case 'decimal128':
        return { type, value: bytes.subarray(at, this.offset) };
      case 'list':
        return { type, value: [] };
      default:
        return NULL;
    }
  }

  #text(start: number, type: string): string {
    const text = this.bytes.toString('utf8', start, this.offset);
    if (text.includes('\ufffd') && !isUtf8(this.bytes.subarray(start, this.offset)))
      throw decodeError(`A ${type} is not valid UTF-8`);
    return text;
  }

  #compound(type: ElementType, code: number, depth: number): Value {
    const outerEnd = this.end;
    const start = this.take(this.#size(code));
    this.end = this.offset;
    this.offset = start;
    const count = this.#size(code);
    this.#enter(depth, count);
    let value: Value;
    if (type === 'array') value = this.#array(count, depth + 1);
    else if (type === 'map') value = this.#map(count, depth + 1);
    else {
      const items: Value[] = [];
      for (let index = 0; index < count; index++) items.push(this.value(depth + 1));
      value = { type: 'list', value: items };
    }
    if (this.offset !== this.end) throw decodeError(`The size of a ${type} is larger than its elements`);
    this.end = outerEnd;
    return value;
  }

  #map(count: number, depth: number): Value {
    if (count % 2 !== 0) throw decodeError('A map has a key without a value');
    const entries: MapEntry[] = [];
    for (let index = 0; index < count; index += 2) entries.push([this.value(depth), this.value(depth)]);
    return { type: 'map', value: entries };
  }

  #array(count: number, depth: number): Value {
    // Some clients leave out the element type of an empty array.
    if (count === 0 && this.offset === this.end) return of.array('null', []);
    let code = this.byte();
    const descriptor = code === 0 ? this.value(depth) : undefined;
    if (code === 0) code = this.byte();
    const element = typeOfCode(code);
    const value: Value[] = [];
    for (let index = 0; index < count; index++) value.push(this.#valueOf(code, depth));
    return descriptor === undefined
      ? { type: 'array', element, value }
      : { type: 'array', element, descriptor, value };
  }

  #enter(depth: number, elements: number): void {
    const { depthMax } = this.#limits;
    const elementsMax = Math.min(this.#limits.elementsMax, this.bytes.length + WEIGHTLESS_ELEMENTS_MAX);
    if (depth >= depthMax) throw decodeError(`A value is nested more than ${depthMax} levels deep`);
    this.#elements += elements;
    if (this.#elements > elementsMax) throw decodeError(`A value has more than ${elementsMax} elements`);
  }
}

/** Decodes a buffer that holds exactly one value. */
export function decodeValue(bytes: Buffer, limits = DECODE_LIMITS): Value {
  const decoder = new Decoder(bytes, limits);
  const value = decoder.value();
  if (decoder.offset < bytes.length) throw decodeError('A value is followed by further bytes');
  return value;
}
