import type { StepBudget } from '../../../base/step-budget.ts';
import type { AvroNode } from './avro-node.ts';
import { SCHEMA_LIMITS } from './limits.ts';
import type { MessageData } from './message-data.ts';
import { SchemaError } from './schema-error.ts';

/** A long has 64 bits, seven a byte. */
const VARINT_BYTES_MAX = 10;

/** Checks a value in Avro's binary encoding without building it; throws `SchemaError`. */
export function checkAvroBinary(type: AvroNode, data: MessageData): void {
  new Walk(data).all(type);
}

class Walk {
  readonly #data: Uint8Array;
  readonly #budget: StepBudget;
  #at = 0;

  constructor({ bytes, budget }: MessageData) {
    this.#data = bytes;
    this.#budget = budget;
  }

  all(type: AvroNode): void {
    this.#value(type, 0);
    if (this.#at < this.#data.length) throw new SchemaError('the data continues after the end of the value');
  }

  #value(type: AvroNode, depth: number): void {
    this.#budget.spend(1);
    if (depth > SCHEMA_LIMITS.avroBinaryDepthMax) {
      throw new SchemaError(`the data is nested deeper than ${SCHEMA_LIMITS.avroBinaryDepthMax} levels`);
    }
    switch (type.typeName) {
      case 'null':
        return;
      case 'boolean':
        this.#skip(1);
        return;
      case 'float':
        this.#skip(4);
        return;
      case 'double':
        this.#skip(8);
        return;
      case 'fixed':
        this.#skip(type.size);
        return;
      case 'string':
      case 'bytes':
        this.#skip(this.#long());
        return;
      case 'record':
        for (const field of type.encodedFields) this.#value(field, depth + 1);
        return;
      case 'array':
      case 'map':
        this.#blocks(type, depth + 1);
        return;
      case 'enum':
        this.#symbol(type);
        return;
      case 'union': {
        const branch = type.types[this.#long()];
        if (branch === undefined)
          throw new SchemaError('the data selects a union branch that the schema does not have');
        this.#value(branch, depth);
        return;
      }
      default:
        this.#long();
    }
  }

  #symbol(type: AvroNode): void {
    const index = this.#long();
    if (index < 0 || index >= type.symbols.size) {
      throw new SchemaError('the data selects an enum symbol that the schema does not have');
    }
  }

  /** Items come in blocks until one is empty. A negative count is followed by the block's size. */
  #blocks({ typeName, types }: AvroNode, depth: number): void {
    for (let count = this.#long(); count !== 0; count = this.#long()) {
      if (count < 0) this.#long();
      if (typeName === 'array' && types[0]?.isEmpty === true) continue;
      const items = Math.abs(count);
      // Each takes a byte at least.
      if (items > this.#data.length - this.#at) {
        throw new SchemaError('the data declares more items than it contains');
      }
      for (let left = items; left > 0; left--) {
        if (typeName === 'map') this.#skip(this.#long());
        this.#value(types[0] as AvroNode, depth);
      }
    }
  }

  #skip(bytes: number): void {
    if (bytes < 0 || bytes > this.#data.length - this.#at) throw new SchemaError('the data is truncated');
    this.#at += bytes;
  }

  /**
   * Reads a zigzag varint. The result is exact up to 2^53, which covers all lengths and indexes.
   */
  #long(): number {
    let value = 0;
    for (let i = 0, scale = 1; i < VARINT_BYTES_MAX; i++, scale *= 128) {
      const byte = this.#data[this.#at];
      if (byte === undefined) throw new SchemaError('the data is truncated');
      this.#at++;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
    }
    throw new SchemaError('the data has a number of more than 64 bits');
  }
}
