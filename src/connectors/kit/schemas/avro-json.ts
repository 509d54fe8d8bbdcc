import { isObject } from '../../../base/json.ts';
import type { StepBudget } from '../../../base/step-budget.ts';
import type { AvroNode } from './avro-node.ts';
import { SCHEMA_LIMITS } from './limits.ts';

const INT_MIN = -(2 ** 31);
const INT_MAX = 2 ** 31 - 1;
const LONG_BOUND = 2 ** 63;
/** Steps for one key of an object. */
const KEY_STEPS = 8;

export interface AvroJsonVerdict {
  /** Why the value is not of the type. */
  readonly problem: string | undefined;
  /** The path of the first missing field that has a default. Avro requires that field too, because a default serves only readers. */
  readonly omittedField: string | undefined;
}

/**
 * Checks a value in Avro's JSON encoding: unions as `{"string": "x"}`, bytes as strings of the characters U+0000 to U+00FF.
 * Fields that the schema does not name are ignored.
 */
export function checkAvroJson(type: AvroNode, value: unknown, budget: StepBudget): AvroJsonVerdict {
  const walk = new Walk(budget, false);
  const problem = walk.problem(type, value);
  return { problem, omittedField: walk.omittedField };
}

/** Why a field's default is not of the type, or undefined. In a default, a union has a bare value of its first branch. */
export function avroDefaultProblem(type: AvroNode, value: unknown, budget: StepBudget): string | undefined {
  return new Walk(budget, true).problem(type, value);
}

class Walk {
  omittedField: string | undefined;
  readonly #budget: StepBudget;
  readonly #isDefault: boolean;
  /**
   * The keys from the root to the current value. After a problem, the path leads to the invalid
   * value.
   */
  readonly #path: (string | number)[] = [];

  constructor(budget: StepBudget, isDefault: boolean) {
    this.#budget = budget;
    this.#isDefault = isDefault;
  }

  problem(type: AvroNode, value: unknown): string | undefined {
    const problem = this.#value(type, value);
    if (problem === undefined || this.#path.length > SCHEMA_LIMITS.depthMax) return problem;
    return `${this.#path.join('.') || 'the value'}: ${problem}`;
  }

  #below(key: string | number, type: AvroNode, value: unknown): string | undefined {
    if (this.#path.push(key) > SCHEMA_LIMITS.depthMax) {
      return `the data is nested deeper than ${SCHEMA_LIMITS.depthMax} levels`;
    }
    const problem = this.#value(type, value);
    if (problem === undefined) this.#path.pop();
    return problem;
  }

  #value(type: AvroNode, value: unknown): string | undefined {
    this.#budget.spend(1);
    switch (type.typeName) {
      case 'record':
      case 'map':
        return isObject(value) ? this.#object(type, value) : mismatch(type);
      case 'array':
        return Array.isArray(value) ? this.#items(type.types[0] as AvroNode, value) : mismatch(type);
      case 'union':
        return this.#isDefault ? this.#value(type.types[0] as AvroNode, value) : this.#union(type, value);
      case 'bytes':
      case 'fixed':
        if (typeof value !== 'string') return mismatch(type);
        this.#budget.spend(value.length >> 4);
        if (type.typeName === 'fixed' && value.length !== type.size) return mismatch(type);
        return this.#isDefault || !/[\u0100-\uffff]/.test(value) ? undefined : mismatch(type);
      default:
        return isScalar(type, value) || (this.#isDefault && convertsToLong(type, value))
          ? undefined
          : mismatch(type);
    }
  }

  #items(type: AvroNode, items: readonly unknown[]): string | undefined {
    for (let index = 0; index < items.length; index++) {
      const problem = this.#below(index, type, items[index]);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** Goes through the value's keys, not the record's fields: `{}` is cheap however many fields have defaults. */
  #object(type: AvroNode, value: Record<string, unknown>): string | undefined {
    const keys = Object.keys(value);
    this.#budget.spend(keys.length * KEY_STEPS);
    let known = 0;
    let required = 0;
    for (const key of keys) {
      const field = type.fields.get(key);
      if (field !== undefined) known++;
      if (field !== undefined && field.defaultJson === undefined) required++;
      const inner = field?.type ?? type.types[0];
      const problem = inner === undefined ? undefined : this.#below(key, inner, value[key]);
      if (problem !== undefined) return problem;
    }
    if (required === type.requiredCount) {
      if (known < type.fields.size) this.omittedField ??= this.#firstOmitted(type, value);
      return undefined;
    }
    this.#budget.spend(type.fields.size);
    for (const [name, { defaultJson }] of type.fields) {
      if (defaultJson !== undefined || Object.hasOwn(value, name)) continue;
      this.#path.push(name);
      break;
    }
    return 'the field is missing';
  }

  #firstOmitted(type: AvroNode, value: Record<string, unknown>): string | undefined {
    for (const name of type.fields.keys())
      if (!Object.hasOwn(value, name)) return [...this.#path, name].join('.');
    return undefined;
  }

  #union(type: AvroNode, value: unknown): string | undefined {
    if (value === null) return type.branches.has('null') ? undefined : mismatch(type);
    if (!isObject(value)) return 'a union value must name its type, as in {"string": …}';
    const keys = Object.keys(value);
    this.#budget.spend(keys.length * KEY_STEPS);
    const [name = ''] = keys;
    const branch = type.branches.get(name);
    return keys.length !== 1 || branch === undefined
      ? mismatch(type)
      : this.#below(name, branch, value[name]);
  }
}

function isScalar(type: AvroNode, value: unknown): boolean {
  switch (type.typeName) {
    case 'null':
      return value === null;
    case 'boolean':
      return typeof value === 'boolean';
    case 'int':
      return isWhole(value) && value >= INT_MIN && value <= INT_MAX;
    case 'long':
      // JSON numbers are doubles here: the largest longs round to the bound itself.
      return isWhole(value) && Math.abs(value) <= LONG_BOUND;
    case 'float':
    case 'double':
      return typeof value === 'number';
    case 'string':
      return typeof value === 'string';
    default:
      return typeof value === 'string' && type.symbols.has(value);
  }
}

/** The default of a long may be anything that converts to an integer, such as a quoted number. */
function convertsToLong(type: AvroNode, value: unknown): boolean {
  return type.typeName === 'long' && value !== null && !isObject(value) && Number.isInteger(Number(value));
}

function mismatch(type: AvroNode): string {
  return `not of type ${type.name ?? type.typeName}`;
}

function isWhole(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value);
}
