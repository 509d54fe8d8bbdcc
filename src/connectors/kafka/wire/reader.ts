import { asBuffer, readInt64 } from './bytes.ts';
import { MalformedRequest } from './errors.ts';
import {
  defaultValue,
  isInVersion,
  isNullable,
  STRING_BYTES_MAX,
  uniformFields,
  UUID_BYTES,
  type Field,
} from './schema.ts';

/** Array elements and tagged fields in one message. An element of two bytes can cost a hundred times that on the heap. */
export const ELEMENTS_MAX = 200_000;
const VARINT_BYTES_MAX = 5;

/** Reads one message by its schema table. Byte fields are views of the input. */
export class MessageReader {
  readonly #bytes: Buffer;
  readonly #version: number;
  readonly #isFlexible: boolean;
  /** Names the message in errors. */
  readonly #subject: string;
  #at = 0;
  #end: number;
  #elements = 0;
  readonly #elementsMax: number;

  constructor(
    bytes: Uint8Array,
    version: number,
    isFlexible: boolean,
    subject: string,
    elementsMax = ELEMENTS_MAX,
  ) {
    this.#elementsMax = elementsMax;
    this.#bytes = asBuffer(bytes);
    this.#end = bytes.length;
    this.#version = version;
    this.#isFlexible = isFlexible;
    this.#subject = subject;
  }

  rest(): Uint8Array {
    return this.#bytes.subarray(this.#at);
  }

  struct(fields: readonly Field[]): Record<string, unknown> {
    const struct: Record<string, unknown> = {};
    for (const field of uniformFields(fields)) {
      const isHere = field.tag === undefined && isInVersion(field, this.#version);
      struct[field.name] = isHere ? this.#field(field) : defaultValue(field);
    }
    if (this.#isFlexible) this.taggedFields(fields, struct);
    return struct;
  }

  /** Unknown tags are skipped. */
  taggedFields(fields: readonly Field[], struct: Record<string, unknown>): void {
    const name = 'tagged fields';
    for (let left = this.#count(this.#varint(name), name); left > 0; left--) {
      const tag = this.#varint(name);
      const start = this.#take(this.#varint(name), name);
      const field = fields.find((one) => one.tag === tag && isInVersion(one, this.#version));
      if (field === undefined) continue;
      const outerEnd = this.#end;
      this.#end = this.#at;
      this.#at = start;
      struct[field.name] = this.#field(field);
      this.#at = this.#end;
      this.#end = outerEnd;
    }
  }

  #field(field: Field): unknown {
    if (!field.isArray) return this.#value(field, isNullable(field, this.#version));
    const length = this.#length(field.name, 4, isNullable(field, this.#version));
    if (length < 0) return null;
    const elements: unknown[] = [];
    for (let left = this.#count(length, field.name); left > 0; left--)
      elements.push(this.#value(field, false));
    return elements;
  }

  #value({ type, name }: Field, mayBeNull: boolean): unknown {
    const bytes = this.#bytes;
    switch (type) {
      case 'bool':
        return bytes.readInt8(this.#take(1, name)) !== 0;
      case 'int8':
        return bytes.readInt8(this.#take(1, name));
      case 'int16':
        return bytes.readInt16BE(this.#take(2, name));
      case 'int32':
        return bytes.readInt32BE(this.#take(4, name));
      case 'int64':
        return readInt64(bytes, this.#take(8, name));
      case 'uint16':
        return bytes.readUInt16BE(this.#take(2, name));
      case 'float64':
        return bytes.readDoubleBE(this.#take(8, name));
      case 'uuid':
        return bytes.toString('base64url', this.#take(UUID_BYTES, name), this.#at);
      case 'string': {
        const length = this.#length(name, 2, mayBeNull);
        if (length > STRING_BYTES_MAX) this.#fail(name, `is longer than ${STRING_BYTES_MAX} bytes`);
        if (length < 0) return null;
        const text = bytes.toString('utf8', this.#take(length, name), this.#at);
        // Each byte of invalid UTF-8 becomes three, and a response must be able to repeat the text.
        if (length * 3 > STRING_BYTES_MAX && Buffer.byteLength(text) > STRING_BYTES_MAX)
          this.#fail(name, 'is not valid UTF-8');
        return text;
      }
      case 'bytes':
      case 'records': {
        const length = this.#length(name, 4, mayBeNull);
        return length < 0 ? null : bytes.subarray(this.#take(length, name), this.#at);
      }
      default:
        return mayBeNull && bytes.readInt8(this.#take(1, name)) < 0 ? null : this.struct(type);
    }
  }

  /** A negative length means null. */
  #length(name: string, classicBytes: 2 | 4, mayBeNull: boolean): number {
    const length = this.#isFlexible
      ? this.#varint(name) - 1
      : this.#bytes.readIntBE(this.#take(classicBytes, name), classicBytes);
    if (length < 0 && !mayBeNull) this.#fail(name, 'is null');
    return length;
  }

  #count(count: number, name: string): number {
    const left = this.#end - this.#at;
    if (count > left) this.#fail(name, `declares ${count} elements, but only ${left} bytes remain`);
    this.#elements += count;
    if (this.#elements > this.#elementsMax)
      this.#fail(name, `exceeds the limit of ${this.#elementsMax} elements in one message`);
    return count;
  }

  #varint(name: string): number {
    let value = 0;
    for (let index = 0; index < VARINT_BYTES_MAX; index++) {
      const byte = this.#bytes.readUInt8(this.#take(1, name));
      value += (byte & 0x7f) * 2 ** (7 * index);
      if (byte < 0x80 && value <= 0xffffffff) return value;
      if (byte < 0x80) break;
    }
    return this.#fail(name, 'has a varint of more than 32 bits');
  }

  /** Moves past `length` bytes and returns where they start. */
  #take(length: number, name: string): number {
    const start = this.#at;
    if (length > this.#end - start)
      this.#fail(name, `needs ${length} bytes, but only ${this.#end - start} remain`);
    this.#at += length;
    return start;
  }

  #fail(name: string, problem: string): never {
    throw new MalformedRequest(`Cannot read ${this.#subject} version ${this.#version}: '${name}' ${problem}`);
  }
}
