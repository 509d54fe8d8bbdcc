import { isDeepStrictEqual } from 'node:util';
import type { Steps } from '../../../base/slices.ts';
import { writeInt64 } from './bytes.ts';
import {
  defaultValue,
  isInVersion,
  isNullable,
  STRING_BYTES_MAX,
  uniformFields,
  UUID_BYTES,
  zeroValue,
  type Field,
} from './schema.ts';

/** From this size, bytes become a chunk of the output. Below it, a copy is cheaper than another chunk for the socket. */
export const SHARED_BYTES_MIN = 2048;
const FIRST_BLOCK_BYTES = 256;
const BLOCK_BYTES_MAX = 64 * 1024;

type Struct = Readonly<Record<string, unknown>>;

/** Writes messages by their schema tables, into a list of chunks. */
export class MessageWriter {
  readonly #version: number;
  readonly #isFlexible: boolean;
  readonly #chunks: Uint8Array[] = [];
  #block = Buffer.allocUnsafe(FIRST_BLOCK_BYTES);
  /** The part of the block from `#start` to `#at` is written and not yet in a chunk. */
  #start = 0;
  #at = 0;

  constructor(version: number, isFlexible: boolean) {
    this.#version = version;
    this.#isFlexible = isFlexible;
  }

  finish(): Uint8Array[] {
    this.#flush();
    return this.#chunks;
  }

  int32(value: number): void {
    this.#integer(value, 4);
  }

  raw(bytes: Uint8Array): void {
    if (bytes.length >= SHARED_BYTES_MIN) {
      this.#flush();
      this.#chunks.push(bytes);
      return;
    }
    const at = this.#reserve(bytes.length);
    this.#block.set(bytes, at);
  }

  varint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.#byte((rest & 0x7f) | 0x80);
    this.#byte(rest);
  }

  /** Leaves out the fields that the version lacks, and writes defaults for those that the struct lacks. */
  struct(fields: readonly Field[], struct: object): void {
    let tagged: Field[] | undefined;
    for (const field of uniformFields(fields)) {
      if (!isInVersion(field, this.#version)) continue;
      const value = (struct as Struct)[field.name];
      if (field.tag === undefined) this.#field(field, value === undefined ? defaultValue(field) : value);
      else if (isSet(field, value)) (tagged ??= []).push(field);
    }
    this.#taggedFields(tagged, struct);
  }

  /** Like `struct`, with a step for each element of the struct's own arrays. */
  *structInSteps(fields: readonly Field[], struct: object): Steps {
    const tagged: Field[] = [];
    for (const field of uniformFields(fields)) {
      if (!isInVersion(field, this.#version)) continue;
      const value = (struct as Struct)[field.name];
      if (field.tag !== undefined) {
        if (isSet(field, value)) tagged.push(field);
      } else if (field.isArray && Array.isArray(value)) yield* this.#arrayInSteps(field, value);
      else this.#field(field, value === undefined ? defaultValue(field) : value);
    }
    this.#taggedFields(tagged, struct);
  }

  *#arrayInSteps(field: Field, elements: readonly unknown[]): Steps {
    this.#length(elements.length, 4);
    for (const [index, element] of elements.entries()) {
      if (index > 0) yield;
      this.#value(field, element);
    }
  }

  #taggedFields(tagged: Field[] | undefined, struct: object): void {
    if (!this.#isFlexible) return;
    this.varint(tagged?.length ?? 0);
    if (tagged === undefined) return;
    for (const field of tagged.sort((a, b) => (a.tag ?? 0) - (b.tag ?? 0))) {
      const inner = new MessageWriter(this.#version, true);
      inner.#field(field, (struct as Struct)[field.name]);
      this.varint(field.tag ?? 0);
      this.#sized(inner.finish(), (length) => this.varint(length));
    }
  }

  /** In a version that has no null for the field, null is written as the empty value. */
  #field(field: Field, given: unknown): void {
    const mayBeNull = isNullable(field, this.#version);
    const value = given === null && !mayBeNull ? zeroValue(field) : given;
    if (field.isArray) {
      const elements = value as readonly unknown[] | null;
      this.#length(elements?.length ?? -1, 4);
      for (const element of elements ?? []) this.#value(field, element);
    } else if (typeof field.type !== 'string') {
      if (mayBeNull) this.#integer(value === null ? -1 : 1, 1);
      if (value !== null) this.#value(field, value);
    } else if (value === null) this.#length(-1, field.type === 'string' ? 2 : 4);
    else this.#value(field, value);
  }

  #value({ type, name }: Field, value: unknown): void {
    switch (type) {
      case 'bool':
        this.#byte(value === true ? 1 : 0);
        break;
      case 'int8':
        this.#integer(value as number, 1);
        break;
      case 'int16':
        this.#integer(value as number, 2);
        break;
      case 'int32':
        this.#integer(value as number, 4);
        break;
      case 'int64': {
        const at = this.#reserve(8);
        writeInt64(this.#block, value as number, at);
        break;
      }
      case 'uint16': {
        const at = this.#reserve(2);
        this.#block.writeUInt16BE(value as number, at);
        break;
      }
      case 'float64': {
        const at = this.#reserve(8);
        this.#block.writeDoubleBE(value as number, at);
        break;
      }
      case 'uuid': {
        const bytes = Buffer.from(value as string, 'base64url');
        if (bytes.length !== UUID_BYTES)
          throw new RangeError(`Cannot write '${name}': it is not a Kafka UUID`);
        this.raw(bytes);
        break;
      }
      case 'string':
        this.#string(value as string, name);
        break;
      case 'bytes':
      case 'records': {
        const chunks = (Array.isArray(value) ? value : [value]) as readonly Uint8Array[];
        this.#sized(chunks, (length) => this.#length(length, 4));
        break;
      }
      default:
        this.struct(type, value as object);
    }
  }

  #sized(chunks: readonly Uint8Array[], writeLength: (length: number) => void): void {
    writeLength(byteLengthOf(chunks));
    for (const chunk of chunks) this.raw(chunk);
  }

  #string(text: string, name: string): void {
    const length = Buffer.byteLength(text);
    if (length > STRING_BYTES_MAX)
      throw new RangeError(
        `Cannot write '${name}': it has ${length} bytes, and the limit is ${STRING_BYTES_MAX}`,
      );
    this.#length(length, 2);
    const at = this.#reserve(length);
    this.#block.write(text, at, length);
  }

  #length(length: number, classicBytes: 2 | 4): void {
    if (this.#isFlexible) this.varint(length + 1);
    else this.#integer(length, classicBytes);
  }

  #integer(value: number, length: 1 | 2 | 4): void {
    const at = this.#reserve(length);
    this.#block.writeIntBE(value, at, length);
  }

  #byte(value: number): void {
    const at = this.#reserve(1);
    this.#block[at] = value;
  }

  /** Returns where to write `length` bytes. It may replace the block, so call it before reading `#block`. */
  #reserve(length: number): number {
    if (this.#at + length > this.#block.length) {
      this.#flush();
      this.#block = Buffer.allocUnsafe(Math.max(length, Math.min(this.#block.length * 4, BLOCK_BYTES_MAX)));
      this.#start = this.#at = 0;
    }
    this.#at += length;
    return this.#at - length;
  }

  #flush(): void {
    if (this.#at > this.#start) this.#chunks.push(this.#block.subarray(this.#start, this.#at));
    this.#start = this.#at;
  }
}

/** A tagged field is written only if it differs from its default. */
function isSet(field: Field, value: unknown): boolean {
  return value !== undefined && !isDeepStrictEqual(value, defaultValue(field));
}

export function byteLengthOf(chunks: readonly Uint8Array[]): number {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  return length;
}
