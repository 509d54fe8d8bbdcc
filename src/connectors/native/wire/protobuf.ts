import { ANY_FIELD_COUNT, ProtobufReader } from '../../../base/protobuf/reader.ts';
import { tagOf, WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import { readField } from './field-decoding.ts';
import { writeField } from './field-encoding.ts';
import {
  DEFAULTS,
  WIRE_KINDS,
  type Kind,
  type Nested,
  type OwnCodec,
  type Slot,
  type Values,
} from './field-slot.ts';

/**
 * Builds protobuf (proto3) codecs from declarations. It supports only what KubeMQ's API uses:
 * scalars, string maps, and nested and repeated messages. Maps become `Map`s, because their keys
 * come from users and `__proto__` is a legal one. Bytes are views of the input.
 */

/** One field: what decoding gives (`Out`) and what encoding takes (`In`). */
export interface Field<Out, In = Out> {
  readonly number: number;
  readonly kind: Kind;
  readonly type?: MessageType<Fields>;
  readonly keptMax?: number;
  /** These exist only for type inference, and are never set. */
  readonly out?: Out;
  readonly in?: In;
}

// A declaration may hold fields of any type: only their names and kinds matter at run time.
export type Fields = Readonly<Record<string, Field<unknown>>>;
type OutOf<F> = F extends Field<infer Out, infer _In> ? Out : never;
type InOf<F> = F extends Field<infer _Out, infer In> ? In : never;
/** A decoded message: every field is there, absent ones with proto3's default. */
export type Decoded<F> = { -readonly [K in keyof F]: OutOf<F[K]> };
/** A message to encode: what is left out is the default. */
export type Encodable<F> = { readonly [K in keyof F]?: InOf<F[K]> | undefined };

export const string = (number: number): Field<string> => ({ number, kind: 'string' });
export const bytes = (number: number): Field<Uint8Array> => ({ number, kind: 'bytes' });
export const bool = (number: number): Field<boolean> => ({ number, kind: 'bool' });
export const int32 = (number: number): Field<number> => ({ number, kind: 'int32' });
/** int64 with all its bits, for nanoseconds. */
export const int64 = (number: number): Field<bigint> => ({ number, kind: 'int64' });
/** int64 or uint64 as a number, exact within ±2⁵³: sequences and counts. */
export const count = (number: number): Field<number> => ({ number, kind: 'count' });
export const counts = (number: number): Field<readonly number[]> => ({ number, kind: 'counts' });
export const stringMap = (number: number): Field<ReadonlyMap<string, string>> => ({ number, kind: 'map' });
export const nested = <F extends Fields>(
  number: number,
  type: MessageType<F>,
): Field<Decoded<F> | undefined, Encodable<F> | undefined> => ({
  number,
  kind: 'message',
  type: type,
});
/** Decoding steps over the items beyond `keptMax`. */
export const repeated = <F extends Fields>(
  number: number,
  type: MessageType<F>,
  keptMax = ANY_FIELD_COUNT,
): Field<readonly Decoded<F>[], readonly Encodable<F>[]> => ({
  number,
  kind: 'messages',
  type: type,
  keptMax,
});

/** `own` is a specialized codec for the same fields, for a message type on the hot path. */
export function message<F extends Fields>(fields: F, own?: OwnCodec): MessageType<F> {
  return new MessageType(fields, own);
}

/** The initial size of the shared buffer, and the largest size that is kept from one message to the next. */
const BUFFER_BYTES = 64 * 1024;
const BUFFER_KEPT_BYTES_MAX = 2 * 1024 * 1024;

/** All types share one writer, because encoding is synchronous. */
let shared = new ProtobufWriter(BUFFER_BYTES);

/** A message type: a pair of pure functions between values and bytes. */
export class MessageType<F extends Fields> implements Nested {
  readonly fields: F;
  readonly #own: OwnCodec | undefined;
  readonly #slots: readonly Slot[];
  readonly #byNumber: (Slot | undefined)[] = [];
  readonly #empty: Values = {};

  constructor(fields: F, own?: OwnCodec) {
    this.fields = fields;
    this.#own = own;
    this.#slots = Object.entries(fields).map(([name, field]) => {
      const tag = tagOf(field.number, WIRE_KINDS[field.kind]);
      return { name, kind: field.kind, type: field.type, tag, keptMax: field.keptMax ?? ANY_FIELD_COUNT };
    });
    for (const slot of this.#slots) {
      this.#byNumber[slot.tag >>> 3] = slot;
      this.#empty[slot.name] = DEFAULTS[slot.kind];
    }
  }

  encode(value: Encodable<F>): Buffer {
    return Buffer.from(this.lend(value));
  }

  /**
   * Like `encode`, without a copy. The result is valid until the next message of any type is
   * encoded.
   */
  lend(value: Encodable<F>): Buffer {
    const writer = shared;
    writer.reset();
    this.write(value, writer);
    if (writer.buffer.length > BUFFER_KEPT_BYTES_MAX) shared = new ProtobufWriter(BUFFER_BYTES);
    return writer.view();
  }

  /** Throws MalformedMessage for invalid input, and TooManyFields above `fieldsMax`. Unknown fields are skipped. */
  decode(input: Uint8Array, fieldsMax?: number): Decoded<F> {
    return this.read(new ProtobufReader(input, fieldsMax), this.empty()) as Decoded<F>;
  }

  write(value: Values, writer: ProtobufWriter): void {
    if (this.#own !== undefined) {
      this.#own.write(value, writer);
      return;
    }
    for (let at = this.#slots.length - 1; at >= 0; at--) {
      const slot = this.#slots[at] as Slot;
      const part = value[slot.name];
      if (part === undefined || part === DEFAULTS[slot.kind]) continue;
      writeField(slot, part, writer);
    }
  }

  read(reader: ProtobufReader, into: Values): Values {
    if (this.#own?.read !== undefined) return this.#own.read(reader, into);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      const slot = this.#byNumber[tag >>> 3];
      // The items of a packed list may also arrive as separate fields.
      if (slot !== undefined && (slot.tag === tag || (slot.kind === 'counts' && (tag & 7) === WIRE_VARINT))) {
        into[slot.name] = readField(slot, into[slot.name], reader, tag);
      } else reader.skip(tag);
    }
    return into;
  }

  /** Its fields, for codecs of other forms. */
  get slots(): readonly Slot[] {
    return this.#slots;
  }

  empty(): Values {
    return this.#own?.empty?.() ?? { ...this.#empty };
  }
}
