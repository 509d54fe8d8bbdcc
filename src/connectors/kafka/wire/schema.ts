import type { Requests } from './gen/messages.ts';

export type ApiName = keyof Requests;

export type Primitive =
  | 'bool'
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'int64'
  | 'float64'
  | 'string'
  | 'uuid'
  | 'bytes'
  | 'records';

/** One row of a generated schema table. */
export interface Field {
  readonly name: string;
  /** A primitive, or the fields of a struct. For an array, it is the type of the elements. */
  readonly type: Primitive | readonly Field[];
  readonly isArray?: true | undefined;
  /** The first and the last version that have the field. */
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly nullableFrom?: number | undefined;
  readonly nullableTo?: number | undefined;
  readonly tag?: number | undefined;
  readonly default?: number | boolean | string | null | undefined;
}

export interface Api<Name extends ApiName = ApiName> {
  readonly key: number;
  readonly name: Name;
  /** The versions that the codec can read and write. A broker may offer fewer. */
  readonly minVersion: number;
  readonly maxVersion: number;
  /** The first version with compact lengths and tagged fields, or `Infinity`. */
  readonly flexibleFrom: number;
  readonly request: readonly Field[];
  readonly response: readonly Field[];
}

export interface EmbeddedMessage {
  readonly maxVersion: number;
  readonly fields: readonly Field[];
}

/** A message in which any field may be left out. */
export type Sparse<T> = T extends Uint8Array
  ? T
  : T extends readonly (infer Element)[]
    ? readonly Sparse<Element>[]
    : T extends object
      ? { readonly [Key in keyof T]?: Sparse<T[Key]> | undefined }
      : T;

/** A message as the reader returns it: with every field, and with records in one piece. */
export type Complete<T> = T extends Uint8Array | readonly Uint8Array[]
  ? Uint8Array
  : T extends readonly (infer Element)[]
    ? readonly Complete<Element>[]
    : T extends object
      ? { readonly [Key in keyof T]-?: Complete<Exclude<T[Key], undefined>> }
      : T;

/** The topic id that stands for "none". */
export const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA';
export const UUID_BYTES = 16;
/** Kafka applies this limit to compact strings too. */
export const STRING_BYTES_MAX = 0x7fff;

const NO_BYTES = Buffer.alloc(0);
const ZERO_VALUES: Readonly<Record<Primitive, unknown>> = {
  bool: false,
  int8: 0,
  int16: 0,
  uint16: 0,
  int32: 0,
  int64: 0,
  float64: 0,
  string: '',
  uuid: ZERO_UUID,
  bytes: NO_BYTES,
  records: NO_BYTES,
};

const uniformTables = new WeakMap<readonly Field[], readonly Field[]>();

/** The same rows, each with every property. The generated ones have dozens of shapes, which makes each access slow in V8. */
export function uniformFields(fields: readonly Field[]): readonly Field[] {
  let uniform = uniformTables.get(fields);
  if (uniform === undefined) {
    uniform = fields.map((field): Required<Field> => {
      const { name, type, isArray, from, to, nullableFrom, nullableTo, tag } = field;
      return { name, type, isArray, from, to, nullableFrom, nullableTo, tag, default: field.default };
    });
    uniformTables.set(fields, uniform);
  }
  return uniform;
}

export function isInVersion(field: Field, version: number): boolean {
  return version >= (field.from ?? 0) && version <= (field.to ?? version);
}

export function isNullable(field: Field, version: number): boolean {
  return version >= (field.nullableFrom ?? Infinity) && version <= (field.nullableTo ?? version);
}

/** Zero, an empty value, or a struct of defaults. */
export function zeroValue({ type, isArray }: Field): unknown {
  if (isArray) return [];
  if (typeof type === 'string') return ZERO_VALUES[type];
  const struct: Record<string, unknown> = {};
  for (const field of type) struct[field.name] = defaultValue(field);
  return struct;
}

/** As in Kafka, a nullable field defaults to null only if its definition says so. */
export function defaultValue(field: Field): unknown {
  return field.default === undefined ? zeroValue(field) : field.default;
}
