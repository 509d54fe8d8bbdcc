import { fromBase64 } from '../../../base/base64.ts';
import { jsonLimitProblem } from '../../../base/json-limits.ts';
import { isObject } from '../../../base/json.ts';
import { DECODING_LIMITS } from './limits.ts';
import { protoFiles } from './descriptor.ts';
import { DEFAULTS, type Kind, type Slot, type Values } from './field-slot.ts';
import { parseJson, type JsonValue } from './json-text.ts';
import { MessageType, type Decoded, type Encodable, type Fields } from './protobuf.ts';

/**
 * KubeMQ's JSON. Fields have their names from the .proto file, and are read in any case. Bytes are
 * base64, and enums are numbers. 64-bit integers are written as exact numbers, and are also read
 * from strings. Empty fields are not written, and unknown ones are ignored.
 */

/** The text is not a valid message of the expected type. */
export class JsonError extends Error {}

interface JsonField {
  readonly slot: Slot;
  readonly name: string;
  readonly type: JsonType<Fields> | undefined;
}

const messages = protoFiles().flatMap((file) => file.messages);
const types = new Map<string, JsonType<Fields>>();

/**
 * The JSON codec of a message type. `name` is its full protobuf name, and `aliases` maps other
 * field names, in lower case, to the real ones.
 */
export function jsonType<F extends Fields>(
  type: MessageType<F>,
  name: string,
  aliases: Readonly<Record<string, string>> = {},
): JsonType<F> {
  const known = types.get(name);
  if (known !== undefined) return known as unknown as JsonType<F>;
  const made = new JsonType(type, name, aliases);
  types.set(name, made);
  return made;
}

/** All types created so far, including nested ones. */
export function jsonTypes(): readonly JsonType<Fields>[] {
  return [...types.values()];
}

export class JsonType<F extends Fields> {
  readonly name: string;
  readonly #type: MessageType<F>;
  readonly #fields: readonly JsonField[];
  readonly #byName = new Map<string, JsonField>();

  constructor(type: MessageType<F>, name: string, aliases: Readonly<Record<string, string>>) {
    this.name = name;
    this.#type = type;
    const described = messages.find(({ typeName }) => typeName === name)?.proto.field ?? [];
    this.#fields = type.slots.map((slot) => {
      const field = described.find(({ number }) => number === slot.tag >>> 3);
      if (field === undefined) throw new Error(`${name} has no field for ${slot.name}`);
      const nested = slot.type instanceof MessageType ? slot.type : undefined;
      const inner = nested === undefined ? undefined : jsonType(nested, field.typeName.slice(1));
      return { slot, name: field.name, type: inner };
    });
    for (const field of this.#fields) this.#byName.set(field.name.toLowerCase(), field);
    for (const [alias, real] of Object.entries(aliases)) {
      const field = this.#byName.get(real.toLowerCase());
      if (field !== undefined) this.#byName.set(alias, field);
    }
  }

  /** Names and kinds of the fields, for the API's description. */
  get fields(): readonly { readonly name: string; readonly kind: Kind; readonly type: string | undefined }[] {
    return this.#fields.map(({ slot, name, type }) => ({ name, kind: slot.kind, type: type?.name }));
  }

  /** Throws JsonError for invalid text. Empty text is an empty message. */
  decode(text: string): Decoded<F> {
    if (text.trim() === '') return this.read({});
    const problem = jsonLimitProblem(text, DECODING_LIMITS.json);
    if (problem !== undefined) throw new JsonError(problem);
    let parsed: JsonValue;
    try {
      parsed = parseJson(text);
    } catch {
      throw new JsonError('the body is not valid JSON');
    }
    return this.read(parsed);
  }

  /** Like `decode`, for a parsed value. */
  read(value: JsonValue): Decoded<F> {
    if (!isObject(value)) throw new JsonError(`${this.name} must be an object`);
    const message = this.#type.empty();
    for (const name of Object.keys(value)) {
      const field = this.#byName.get(name.toLowerCase());
      const part = field === undefined ? null : (value[name] ?? null);
      // As in Go's decoder, null leaves the default.
      if (field !== undefined && part !== null) message[field.slot.name] = readPart(field, part);
    }
    return message as Decoded<F>;
  }

  /** Converts a message to a value for `writeJson`, with the fields in their declared order. */
  toJson(message: Encodable<F>): Record<string, unknown> {
    const json: Record<string, unknown> = {};
    for (const { slot, name, type } of this.#fields) {
      const part = (message as Values)[slot.name];
      if (part === undefined || part === DEFAULTS[slot.kind]) continue;
      const written = writePart(slot.kind, part, type);
      if (written !== undefined) json[name] = written;
    }
    return json;
  }
}

function readPart(field: JsonField, value: JsonValue): unknown {
  const wrong = (what: string): JsonError => new JsonError(`${field.name} must be ${what}`);
  switch (field.slot.kind) {
    case 'string':
      if (typeof value !== 'string') throw wrong('a string');
      return value;
    case 'bytes': {
      const bytes = typeof value === 'string' ? fromBase64(value) : undefined;
      if (bytes === undefined) throw wrong('a base64 string');
      return bytes;
    }
    case 'bool':
      if (typeof value !== 'boolean') throw wrong('true or false');
      return value;
    case 'int32': {
      const number = integerOf(value);
      if (number === undefined || BigInt.asIntN(32, number) !== number) throw wrong('a 32-bit integer');
      return Number(number);
    }
    case 'int64': {
      const number = integerOf(value);
      if (number === undefined || BigInt.asIntN(64, number) !== number) throw wrong('a 64-bit integer');
      return number;
    }
    case 'count':
      return countOf(value, wrong);
    case 'counts':
      if (!isList(value)) throw wrong('a list of integers');
      return value.map((each) => countOf(each, wrong));
    case 'map':
      return readMap(value, wrong);
    case 'message':
      return field.type?.read(value);
    case 'messages':
      if (!isList(value)) throw wrong('a list');
      return value.slice(0, field.slot.keptMax).map((each) => field.type?.read(each));
  }
}

function isList(value: JsonValue): value is readonly JsonValue[] {
  return Array.isArray(value);
}

function countOf(value: JsonValue, wrong: (what: string) => JsonError): number {
  const number = integerOf(value);
  if (number === undefined || !Number.isSafeInteger(Number(number))) throw wrong('an integer');
  return Number(number);
}

function integerOf(value: JsonValue): bigint | undefined {
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : undefined;
  return typeof value === 'string' && /^-?\d{1,20}$/.test(value) ? BigInt(value) : undefined;
}

function readMap(value: JsonValue, wrong: (what: string) => JsonError): ReadonlyMap<string, string> {
  if (!isObject(value)) throw wrong('an object with string values');
  const map = new Map<string, string>();
  for (const key of Object.keys(value)) {
    const text = value[key];
    if (typeof text !== 'string') throw wrong('an object with string values');
    map.set(key, text);
  }
  return map;
}

function writePart(kind: Kind, part: unknown, type: JsonType<Fields> | undefined): unknown {
  switch (kind) {
    case 'bytes': {
      const bytes = part as Uint8Array;
      if (bytes.byteLength === 0) return undefined;
      return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
    }
    case 'map': {
      const map = part as ReadonlyMap<string, string>;
      // A map and not an object: `__proto__` is a legal key.
      return map.size === 0 ? undefined : map;
    }
    case 'message':
      return type?.toJson(part as Values);
    case 'messages': {
      const list = part as readonly Values[];
      return list.length === 0 ? undefined : list.map((each) => type?.toJson(each));
    }
    case 'counts':
      return (part as readonly number[]).length === 0 ? undefined : part;
    default:
      return part;
  }
}
