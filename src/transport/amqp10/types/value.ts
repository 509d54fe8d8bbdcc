/** The types whose values fit a JavaScript number. A `char` is a code point. */
type NumberType = 'ubyte' | 'ushort' | 'uint' | 'byte' | 'short' | 'int' | 'float' | 'double' | 'char';

export type MapEntry = readonly [key: Value, value: Value];

/** A value of the AMQP 1.0 type system (part 1 of the standard). It keeps the exact type, so decoding and encoding lose nothing. */
export type Value =
  | { readonly type: 'null'; readonly value: null }
  /** With `isWide`, it is written as the code 0x56 and a byte. */
  | { readonly type: 'boolean'; readonly value: boolean; readonly isWide?: true }
  | { readonly type: NumberType; readonly value: number }
  /** A timestamp is in Unix ms. */
  | { readonly type: 'ulong' | 'long' | 'timestamp'; readonly value: bigint }
  /** A decoded buffer is a view of the input. Decimals are kept as their IEEE 754 bytes. */
  | { readonly type: 'binary' | 'decimal32' | 'decimal64' | 'decimal128'; readonly value: Buffer }
  /** A UUID is in its usual form, in lower case and with hyphens. */
  | { readonly type: 'string' | 'symbol' | 'uuid'; readonly value: string }
  | { readonly type: 'list'; readonly value: readonly Value[] }
  | { readonly type: 'map'; readonly value: readonly MapEntry[] }
  | ArrayValue
  | Described;

export type ElementType = Exclude<Value['type'], 'described'>;

export interface ArrayValue {
  readonly type: 'array';
  /** The type of every element, which an empty array has too. */
  readonly element: ElementType;
  /** It describes each element. The elements in `value` are without it. */
  readonly descriptor?: Value;
  readonly value: readonly Value[];
}

export interface Described {
  readonly type: 'described';
  readonly descriptor: Value;
  readonly value: Value;
}

/** A map whose keys are all strings or symbols, such as properties, annotations and filters. */
export type Fields = ReadonlyMap<string, Value>;

export const NO_FIELDS: Fields = new Map();

/** Entries whose value is undefined are left out. */
export type FieldsInput = Fields | Readonly<Record<string, Value | undefined>>;

export const NULL: Value = { type: 'null', value: null };
const TRUE: Value = { type: 'boolean', value: true };
const FALSE: Value = { type: 'boolean', value: false };

function isMap(fields: FieldsInput): fields is Fields {
  return fields instanceof Map;
}

function mapOf(keyType: 'string' | 'symbol', fields: FieldsInput): Value {
  const entries: MapEntry[] = [];
  for (const [key, value] of isMap(fields) ? fields : Object.entries(fields))
    if (value !== undefined) entries.push([{ type: keyType, value: key }, value]);
  return { type: 'map', value: entries };
}

/** Constructors, as in `of.long(5)` or `of.array('uuid', tokens.map(of.uuid))`. */
export const of = {
  boolean: (value: boolean): Value => (value ? TRUE : FALSE),
  ubyte: (value: number): Value => ({ type: 'ubyte', value }),
  ushort: (value: number): Value => ({ type: 'ushort', value }),
  uint: (value: number): Value => ({ type: 'uint', value }),
  ulong: (value: number | bigint): Value => ({ type: 'ulong', value: BigInt(value) }),
  byte: (value: number): Value => ({ type: 'byte', value }),
  short: (value: number): Value => ({ type: 'short', value }),
  int: (value: number): Value => ({ type: 'int', value }),
  long: (value: number | bigint): Value => ({ type: 'long', value: BigInt(value) }),
  float: (value: number): Value => ({ type: 'float', value }),
  double: (value: number): Value => ({ type: 'double', value }),
  char: (codePoint: number): Value => ({ type: 'char', value: codePoint }),
  timestamp: (unixMs: number | bigint): Value => ({ type: 'timestamp', value: BigInt(unixMs) }),
  uuid: (value: string): Value => ({ type: 'uuid', value }),
  binary: (value: Buffer): Value => ({ type: 'binary', value }),
  string: (value: string): Value => ({ type: 'string', value }),
  symbol: (value: string): Value => ({ type: 'symbol', value }),
  list: (value: readonly Value[]): Value => ({ type: 'list', value }),
  map: (value: readonly MapEntry[]): Value => ({ type: 'map', value }),
  /** A map with string keys, as application properties and management bodies have. */
  stringMap: (fields: FieldsInput): Value => mapOf('string', fields),
  /** A map with symbol keys, as annotations, filters and link properties have. */
  symbolMap: (fields: FieldsInput): Value => mapOf('symbol', fields),
  array: (element: ElementType, value: readonly Value[]): Value => ({ type: 'array', element, value }),
  /** A number becomes a ulong descriptor, and a string a symbol. */
  described: (descriptor: number | bigint | string, value: Value): Value => ({
    type: 'described',
    descriptor:
      typeof descriptor === 'string'
        ? { type: 'symbol', value: descriptor }
        : { type: 'ulong', value: BigInt(descriptor) },
    value,
  }),
} as const;

/** The value that `make` gives, or null for an absent input: `optional(name, of.string)`. */
export function optional<Input>(input: Input | undefined, make: (input: Input) => Value): Value {
  return input === undefined ? NULL : make(input);
}

const INTEGER_TYPES: ReadonlySet<string> = new Set('ubyte ushort uint ulong byte short int long'.split(' '));

/** Accessors, as in `as.text(fields.get('name'))`. Each gives undefined for a value that is absent, null or of another type. */
export const as = {
  boolean: (one: Value | undefined): boolean | undefined => (one?.type === 'boolean' ? one.value : undefined),
  /** A string or a symbol. */
  text: (one: Value | undefined): string | undefined =>
    one?.type === 'string' || one?.type === 'symbol' ? one.value : undefined,
  /** An integer of any width, if a number holds it exactly. */
  integer: (one: Value | undefined): number | undefined => {
    if (one === undefined || !INTEGER_TYPES.has(one.type)) return undefined;
    const value = Number(one.value);
    return Number.isSafeInteger(value) ? value : undefined;
  },
  /** An integer of any width. */
  bigint: (one: Value | undefined): bigint | undefined =>
    one !== undefined && INTEGER_TYPES.has(one.type) ? BigInt(one.value as number | bigint) : undefined,
  /** Unix ms. */
  timestamp: (one: Value | undefined): number | undefined =>
    one?.type === 'timestamp' ? Number(one.value) : undefined,
  uuid: (one: Value | undefined): string | undefined => (one?.type === 'uuid' ? one.value : undefined),
  binary: (one: Value | undefined): Buffer | undefined => (one?.type === 'binary' ? one.value : undefined),
  /** The elements of a list or an array. */
  items: (one: Value | undefined): readonly Value[] | undefined =>
    one?.type === 'list' || one?.type === 'array' ? one.value : undefined,
  /** A map, if all its keys are strings or symbols. */
  fields: (one: Value | undefined): Map<string, Value> | undefined => {
    if (one?.type !== 'map') return undefined;
    const fields = new Map<string, Value>();
    for (const [key, value] of one.value) {
      if (key.type !== 'string' && key.type !== 'symbol') return undefined;
      fields.set(key.value, value);
    }
    return fields;
  },
  /** The value inside a described value, or the value itself if it has no descriptor. */
  undescribed: (one: Value | undefined): Value | undefined => (one?.type === 'described' ? one.value : one),
} as const;

/** The usual form of a UUID's 16 bytes. */
export function uuidText(bytes: Buffer, start = 0): string {
  const hex = bytes.toString('hex', start, start + 16);
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}

export function uuidBytes(text: string): Buffer {
  const bytes = Buffer.from(text.replaceAll('-', ''), 'hex');
  if (bytes.length !== 16) throw new RangeError(`'${text}' is not a UUID`);
  return bytes;
}
