import { shortestFloat, type JsonWriter } from '../decoding/json-writer.ts';
import { unsignedOf, valueEnd, WIRE } from '../decoding/protobuf-fields.ts';
import type { AvroNode } from './avro-node.ts';
import { decodeString } from './decode-string.ts';
import { SchemaError } from './schema-error.ts';

const OBJECT = 1;
const TEXT = 2;
const NUMBER = 4;
const JSON_TYPES: Readonly<Record<string, number>> = {
  record: OBJECT,
  map: OBJECT,
  string: TEXT,
  enum: TEXT,
  bytes: TEXT,
  fixed: TEXT,
  int: NUMBER,
  long: NUMBER,
  float: NUMBER,
  double: NUMBER,
};

/** The JSON for a value of a logical type, or undefined if the value is to be written as its underlying type. */
type LogicalJson = (type: AvroNode, value: bigint | Buffer) => string | undefined;

/** Writes binary Avro data as plain JSON: a union is its value, and bytes are in base64. Throws `SchemaError`. */
export function writeAvroJson(
  type: AvroNode,
  data: Buffer,
  json: JsonWriter,
  logicalJson?: LogicalJson,
): void {
  new Reader(data, json, logicalJson).all(type);
}

function isOneOfRecords({ types }: AvroNode, branch: AvroNode): boolean {
  return branch.typeName === 'record' && types.some((one) => one !== branch && one.typeName === 'record');
}

/** Whether the JSON of a branch's value may also fit another branch. */
function isAmbiguous({ types }: AvroNode, branch: AvroNode): boolean {
  const own = jsonTypesOf(branch);
  return own !== 0 && types.some((one) => one !== branch && (jsonTypesOf(one) & own) !== 0);
}

/** Bits for the JSON types that several branches of one union can have. */
function jsonTypesOf({ typeName, logicalType }: AvroNode): number {
  const bits = JSON_TYPES[typeName] ?? 0;
  // Times and decimals are encoded from a text or a number.
  return logicalType === undefined || typeName === 'string' || bits === OBJECT ? bits : TEXT | NUMBER;
}

class Reader {
  readonly #data: Buffer;
  readonly #json: JsonWriter;
  readonly #symbols = new Map<AvroNode, readonly string[]>();
  readonly #logicalJson: LogicalJson | undefined;
  #at = 0;

  constructor(data: Buffer, json: JsonWriter, logicalJson: LogicalJson | undefined) {
    this.#logicalJson = logicalJson;
    this.#data = data;
    this.#json = json;
  }

  all(root: AvroNode): void {
    this.#json.countData(this.#data.length);
    const type = root.typeName === 'union' ? this.#chosen(root.types) : root;
    this.#json.recordType = type.name;
    this.#writeBranch(root, type, type !== root && isAmbiguous(root, type) && this.#json.choosesExact());
    if (this.#at < this.#data.length) throw new SchemaError('the data continues after the end of the value');
  }

  #write(type: AvroNode): void {
    const json = this.#json;
    if (type.typeName === 'union') this.#writeUnion(type);
    else if (type.typeName === 'array') json.array(() => this.#blocks(type));
    else if (type.typeName === 'map') json.object(() => this.#blocks(type));
    else if (type.typeName === 'record') json.object(() => this.#fields(type));
    else this.#writeScalar(type);
  }

  /** Two records may have the same fields, so Avro's own JSON names the branch. */
  #writeUnion(union: AvroNode): void {
    const json = this.#json;
    const branch = this.#chosen(union.types);
    const isNamed = isOneOfRecords(union, branch)
      ? json.choosesStandard()
      : isAmbiguous(union, branch) && json.choosesExact();
    this.#writeBranch(union, branch, isNamed);
  }

  #writeBranch({ branches }: AvroNode, branch: AvroNode, isNamed: boolean): void {
    if (isNamed)
      this.#json.object(() => {
        this.#json.key(branch.name ?? branches.entries().find(([, one]) => one === branch)?.[0] ?? '');
        this.#write(branch);
      });
    else this.#write(branch);
  }

  #writeScalar(type: AvroNode): void {
    const value = this.#scalar(type);
    const isBytes = Buffer.isBuffer(value);
    const hasLogicalForm = type.logicalType !== undefined && (isBytes || typeof value === 'bigint');
    const logical = hasLogicalForm ? this.#logicalJson?.(type, value) : undefined;
    if (logical !== undefined) this.#json.literal(logical);
    else this.#json.scalar(isBytes ? value.toString('base64') : value);
  }

  #fields({ fields }: AvroNode): void {
    for (const [name, { type }] of fields) {
      this.#json.key(name);
      this.#write(type);
    }
  }

  /** A count reserves nothing, so a false one ends at the end of the data or at the writer's limit. */
  #blocks({ typeName, types }: AvroNode): void {
    for (let count = this.#size(); count !== 0; count = this.#size()) {
      // A negative count is followed by the block's size.
      if (count < 0) this.#long();
      for (let left = Math.abs(count); left > 0; left--) {
        if (typeName === 'map') this.#json.key(decodeString(this.#take(this.#size())));
        this.#write(types[0] as AvroNode);
      }
    }
  }

  #scalar(type: AvroNode): Parameters<JsonWriter['scalar']>[0] | Buffer {
    switch (type.typeName) {
      case 'null':
        return null;
      case 'boolean':
        return this.#take(1)[0] !== 0;
      case 'float':
        return shortestFloat(this.#take(4).readFloatLE());
      case 'double':
        return this.#take(8).readDoubleLE();
      case 'fixed':
        return this.#take(type.size);
      case 'bytes':
        return this.#take(this.#size());
      case 'string':
        return decodeString(this.#take(this.#size()));
      case 'enum': {
        const symbols = this.#symbols.get(type) ?? [...type.symbols];
        this.#symbols.set(type, symbols);
        return this.#chosen(symbols);
      }
      default:
        return this.#long();
    }
  }

  #chosen<T>(choices: readonly T[]): T {
    const chosen = choices[this.#size()];
    if (chosen === undefined)
      throw new SchemaError(
        'the data selects a union branch or an enum symbol that the schema does not have',
      );
    return chosen;
  }

  #take(length: number): Buffer {
    if (length < 0 || length > this.#data.length - this.#at) throw new SchemaError('the data is truncated');
    return this.#data.subarray(this.#at, (this.#at += length));
  }

  #size(): number {
    return Number(this.#long());
  }

  /** Avro's long is protobuf's zigzag varint. */
  #long(): bigint {
    const bytes = this.#take(valueEnd(this.#data, this.#at, WIRE.varint) - this.#at);
    const zigzag = unsignedOf({ wireType: WIRE.varint, bytes });
    return (zigzag >> 1n) ^ -(zigzag & 1n);
  }
}
