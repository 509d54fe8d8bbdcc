import type { ProtobufReader } from '../../../base/protobuf/reader.ts';
import { WIRE_LENGTH, WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import type { ProtobufWriter } from '../../../base/protobuf/writer.ts';

/** How a field is written. */
export type Kind =
  | 'string'
  | 'bytes'
  | 'bool'
  | 'int32'
  | 'int64'
  | 'count'
  | 'counts'
  | 'map'
  | 'message'
  | 'messages';

/** The values of a message, by field name. */
export type Values = Record<string, unknown>;

/** What the fields of a message need to know of another message type. */
export interface Nested {
  /** Writes the fields, the last one first. */
  write(value: Values, writer: ProtobufWriter): void;
  /** Reads fields up to the reader's end. */
  read(reader: ProtobufReader, into: Values): Values;
  empty(): Values;
}

/** A hand-written codec that replaces the declared one, either entirely or for writing only. */
export type OwnCodec = Pick<Nested, 'write'> &
  (Nested | { readonly read?: undefined; readonly empty?: undefined });

/** One field as the codec works with it. */
export interface Slot {
  readonly name: string;
  readonly kind: Kind;
  readonly type: Nested | undefined;
  readonly tag: number;
  /** For a list of messages, the items beyond this number are skipped. */
  readonly keptMax: number;
}

export const NO_MAP: ReadonlyMap<string, string> = new Map();
export const NO_LIST: readonly never[] = Object.freeze([]);
export const NO_BYTES = new Uint8Array(0);
export const DEFAULTS: Readonly<Record<Kind, unknown>> = {
  string: '',
  bytes: NO_BYTES,
  bool: false,
  int32: 0,
  int64: 0n,
  count: 0,
  counts: NO_LIST,
  map: NO_MAP,
  message: undefined,
  messages: NO_LIST,
};
export const WIRE_KINDS: Readonly<Record<Kind, number>> = {
  string: WIRE_LENGTH,
  bytes: WIRE_LENGTH,
  bool: WIRE_VARINT,
  int32: WIRE_VARINT,
  int64: WIRE_VARINT,
  count: WIRE_VARINT,
  counts: WIRE_LENGTH,
  map: WIRE_LENGTH,
  message: WIRE_LENGTH,
  messages: WIRE_LENGTH,
};
