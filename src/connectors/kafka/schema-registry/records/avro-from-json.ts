// Writes plain JSON as binary Avro. The library is not used, because it rounds large integers and its work has no limit.
import { fromCanonicalBase64 } from '../../../../base/base64.ts';
import { keepingNumbers, stringifyMember } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { StepBudget } from '../../../../base/step-budget.ts';
import type { AvroNode } from '../../../kit/schemas/avro-node.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import { decimalOf, isUuid, parseDecimal, parseTime, timeTypeOf } from './avro-logical-types.ts';

/** Each value takes a step for every branch of a union that is tried, and a long text takes more. */
const STEPS_MAX = 200_000;
const BYTES_PER_STEP = 256;
/** Defaults can nest without end. */
const DEPTH_MAX = 200;
const NON_FINITE = ['NaN', 'Infinity', '-Infinity'];
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** A member of an object or an array. A number is read through its holder, which knows how it was written. */
interface Place {
  readonly holder: object;
  readonly key: string;
  readonly path: string;
  readonly depth: number;
  /** It is part of a default, in which bytes are Latin-1 and logical types have their underlying form. */
  readonly isDefault: boolean;
}

/** Why a value does not fit. It is no exception, because trying the branches of a union makes many. */
interface Mismatch {
  readonly at: Place;
  readonly problem: string;
}

/** Throws `SchemaError` or `StepLimitError`. */
export function encodeAvro(root: AvroNode, json: string): Buffer {
  const text = `[${json}]`;
  const holder = keepingNumbers(JSON.parse(text) as object, text);
  const writer = new Writer();
  const mismatch = writer.write(root, { holder, key: '0', path: '', depth: 0, isDefault: false });
  if (mismatch !== undefined) {
    const { at, problem } = mismatch;
    throw new SchemaError(`${at.path === '' ? 'the value' : at.path.replace(/^\./, '')} ${problem}`);
  }
  // The serializers write a value of the schema `bytes` without its length.
  const isBare = root.typeName === 'bytes' && root.logicalType === undefined;
  return Buffer.concat(isBare ? writer.chunks.slice(1) : writer.chunks);
}

class Writer {
  readonly chunks: Buffer[] = [];
  readonly #budget = new StepBudget(STEPS_MAX);

  write(type: AvroNode, at: Place): Mismatch | undefined {
    const value = valueAt(at);
    this.#budget.spend(1 + (typeof value === 'string' ? Math.floor(value.length / BYTES_PER_STEP) : 0));
    if (at.depth > DEPTH_MAX) throw new SchemaError(`the value is nested deeper than ${DEPTH_MAX} levels`);
    const { typeName } = type;
    if (typeName === 'union') return this.#union(type, at);
    if (typeName === 'record' && isObject(value)) return this.#record(type, value, at);
    if (typeName === 'array' ? Array.isArray(value) : typeName === 'map' && isObject(value))
      return this.#items(type, value as object, at);
    const chunks = this.#scalar(type, value, at);
    if (chunks === undefined) return { at, problem: `must be ${describe(type)}` };
    this.chunks.push(...chunks);
    return undefined;
  }

  /** The first branch that fits. Avro's own JSON form, `{"branch": value}`, chooses another one. */
  #union({ types, branches }: AvroNode, at: Place): Mismatch | undefined {
    const value = valueAt(at);
    const start = this.chunks.length;
    const attempts = types.map((type) => ({ type, place: at }));
    const names = isObject(value) ? Object.keys(value) : [];
    this.#budget.spend((types.length + names.length) >> 3);
    const [name = ''] = names;
    const named = names.length === 1 ? branches.get(name) : undefined;
    if (named !== undefined) attempts.push({ type: named, place: inside(at, value as object, name) });
    let deepest: Mismatch | undefined;
    for (const { type, place } of attempts) {
      this.chunks.push(zigzag(types.indexOf(type)));
      const mismatch = this.write(type, place);
      if (mismatch === undefined) return undefined;
      this.chunks.length = start;
      if (mismatch.at.depth > (deepest?.at.depth ?? at.depth) || place !== at) deepest = mismatch;
    }
    return deepest ?? { at, problem: `must be ${types.slice(0, 10).map(describe).join(' or ')}` };
  }

  #record({ fields, name }: AvroNode, value: Record<string, unknown>, at: Place): Mismatch | undefined {
    const keys = Object.keys(value);
    this.#budget.spend(keys.length >> 3);
    const unknown = at.isDefault ? undefined : keys.find((key) => !fields.has(key));
    if (unknown !== undefined)
      return { at: inside(at, value, unknown), problem: `is not a field of ${name ?? 'the record'}` };
    for (const [key, field] of fields) {
      const place = inside(at, value, key);
      const isGiven = Object.hasOwn(value, key);
      if (!isGiven && field.defaultJson === undefined)
        return { at: place, problem: 'is missing, and has no default' };
      const mismatch = this.write(
        field.type,
        isGiven ? place : { ...place, holder: field, key: 'defaultJson', isDefault: true },
      );
      if (mismatch !== undefined) return mismatch;
    }
    return undefined;
  }

  #items({ typeName, types }: AvroNode, value: object, at: Place): Mismatch | undefined {
    const keys = Object.keys(value);
    this.#budget.spend(keys.length >> 3);
    if (keys.length > 0) this.chunks.push(zigzag(keys.length));
    for (const key of keys) {
      if (typeName === 'map') this.chunks.push(...withLength(Buffer.from(key)));
      const mismatch = this.write(types[0] as AvroNode, inside(at, value, key));
      if (mismatch !== undefined) return mismatch;
    }
    this.chunks.push(zigzag(0));
    return undefined;
  }

  #scalar(type: AvroNode, value: unknown, at: Place): readonly Buffer[] | undefined {
    switch (type.typeName) {
      case 'null':
        return value === null ? [] : undefined;
      case 'boolean':
        return typeof value === 'boolean' ? [Buffer.of(Number(value))] : undefined;
      case 'string':
        return typeof value === 'string' ? withLength(Buffer.from(value)) : undefined;
      case 'enum':
        this.#budget.spend(type.symbols.size >> 5);
        return typeof value === 'string' && type.symbols.has(value)
          ? [zigzag([...type.symbols].indexOf(value))]
          : undefined;
      case 'int':
      case 'long': {
        const integer = integerOf(type, value, at);
        const fits =
          integer !== undefined && BigInt.asIntN(type.typeName === 'int' ? 32 : 64, integer) === integer;
        return fits ? [zigzag(integer)] : undefined;
      }
      case 'float':
      case 'double':
        return floatOf(type, value);
      case 'bytes':
      case 'fixed': {
        this.#budget.spend(Math.floor(type.size / BYTES_PER_STEP));
        const bytes = bytesOf(type, value, at);
        if (type.typeName === 'bytes') return bytes && withLength(bytes);
        return bytes?.length === type.size ? [bytes] : undefined;
      }
      default:
        return undefined;
    }
  }
}

function valueAt({ holder, key }: Place): unknown {
  return (holder as Record<string, unknown>)[key];
}

function inside({ path, depth, isDefault }: Place, holder: object, key: string): Place {
  const step = Array.isArray(holder) ? `[${key}]` : `.${key.slice(0, 100)}`;
  return { holder, key, path: path + step, depth: depth + 1, isDefault };
}

function integerOf(type: AvroNode, value: unknown, at: Place): bigint | undefined {
  const time = timeTypeOf(type);
  if (typeof value === 'string') return time && parseTime(time, value);
  if (typeof value !== 'number' || !Number.isInteger(value)) return undefined;
  if (Number.isSafeInteger(value)) return BigInt(value);
  // The definition was parsed without the digits of its numbers, which rounds the largest long up.
  if (at.isDefault) return value === 2 ** 63 ? 2n ** 63n - 1n : BigInt(value);
  return parseDecimal({ precision: 19, scale: 0 }, stringifyMember(at.holder, at.key));
}

function floatOf({ typeName }: AvroNode, value: unknown): readonly Buffer[] | undefined {
  if (typeof value !== 'number' && !NON_FINITE.some((name) => name === value)) return undefined;
  const bytes = Buffer.alloc(typeName === 'float' ? 4 : 8);
  if (typeName === 'float') bytes.writeFloatLE(Number(value));
  else bytes.writeDoubleLE(Number(value));
  return [bytes];
}

function bytesOf(type: AvroNode, value: unknown, at: Place): Buffer | undefined {
  if (at.isDefault) return typeof value === 'string' ? Buffer.from(value, 'latin1') : undefined;
  const decimal = decimalOf(type);
  if (decimal !== undefined) {
    const text = typeof value === 'number' ? stringifyMember(at.holder, at.key) : value;
    const unscaled = typeof text === 'string' ? parseDecimal(decimal, text) : undefined;
    return unscaled === undefined ? undefined : twosComplement(unscaled, type.size);
  }
  if (typeof value !== 'string') return undefined;
  if (!isUuid(type)) return fromCanonicalBase64(value);
  return UUID.test(value) ? Buffer.from(value.replaceAll('-', ''), 'hex') : undefined;
}

function twosComplement(value: bigint, bytesMin: number): Buffer {
  const bits = value === 0n || value === -1n ? 0 : (value < 0n ? ~value : value).toString(2).length;
  const size = Math.max((bits >> 3) + 1, bytesMin);
  return Buffer.from(
    BigInt.asUintN(8 * size, value)
      .toString(16)
      .padStart(2 * size, '0'),
    'hex',
  );
}

function withLength(bytes: Buffer): readonly Buffer[] {
  return [zigzag(bytes.length), bytes];
}

/** Avro's long, which the message indexes of Protobuf use too. */
export function zigzag(value: bigint | number): Buffer {
  const bytes: number[] = [];
  let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n);
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

/** Completes "must be …". */
function describe(type: AvroNode): string {
  const { typeName, name = '', size, symbols, logicalType } = type;
  if (timeTypeOf(type) !== undefined) return `a ${logicalType?.name ?? ''}, in ISO 8601 or as an integer`;
  if (isUuid(type)) return 'a UUID';
  if (typeName === 'enum') {
    const [first = '', second] = symbols;
    return `a symbol of ${name}, such as ${first}${second === undefined ? '' : ` or ${second}`}`;
  }
  if (typeName !== 'bytes' && typeName !== 'fixed')
    return typeName === 'null' ? 'null' : `${/^[ai]/.test(typeName) ? 'an' : 'a'} ${typeName} ${name}`.trim();
  const decimal = decimalOf(type);
  if (decimal !== undefined)
    return `a decimal of up to ${decimal.precision} digits, with ${decimal.scale} after the point`;
  return `${typeName === 'fixed' ? `${size} ` : ''}bytes in Base64`;
}
