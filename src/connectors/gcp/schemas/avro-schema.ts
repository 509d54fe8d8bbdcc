import type { Schema } from 'avsc';
import { isObject } from '../../../base/json.js';
import { StepBudget } from '../../../base/step-budget.js';
import type { JsonWriter } from '../../kit/decoding/json-writer.js';
import { avro } from '../../kit/on-demand.js';
import { checkAvroBinary } from './avro-binary.js';
import { avroDefaultProblem, avroJsonProblem } from './avro-json.js';
import { avroNodes, type AvroNode } from './avro-node.js';
import { resolutionProblem } from './avro-resolution.js';
import { writeAvroJson } from './avro-to-json.js';
import type { CompiledSchema, DataEncoding, SchemaOrigin } from './compiled-schema.js';
import { SCHEMA_LIMITS } from './limits.js';
import { type MessageData } from './message-data.js';
import { problemOf, SchemaError } from './schema-error.js';

/**
 * Compiles an Avro definition (Avro 1.11); throws `SchemaError`. The library only checks the definition and resolves its
 * names. It would expand shared records for defaults and data, at a cost that grows exponentially.
 */
export function compileAvro(definition: string, origin: SchemaOrigin): CompiledSchema {
  let json: unknown;
  try {
    json = JSON.parse(definition);
  } catch (error) {
    throw new SchemaError(`the definition is not valid JSON: ${problemOf(error)}`);
  }
  checkDepth(json, 0);
  const size = { total: 0, nameChars: 0 };
  const bare = withoutDefaults(json, size);
  if (origin === 'request' && size.total > SCHEMA_LIMITS.avroSizeMax) {
    throw new SchemaError(
      `the definition has too many types, fields and symbols: its size is ${size.total}, and the limit is ${SCHEMA_LIMITS.avroSizeMax}`,
    );
  }
  if (origin === 'request' && size.nameChars > SCHEMA_LIMITS.nameCharsMax) {
    throw new SchemaError(`the definition has a name of more than ${SCHEMA_LIMITS.nameCharsMax} characters`);
  }
  try {
    const options = { noAnonymousTypes: true, omitRecordMethods: true, wrapUnions: true };
    const nodes = avroNodes(avro().Type.forSchema(bare as Schema, options), json);
    if (origin === 'request') checkNodes(nodes);
    return new AvroSchema(nodes[0]);
  } catch (error) {
    throw new SchemaError(problemOf(error));
  }
}

class AvroSchema implements CompiledSchema {
  readonly type = 'AVRO';
  readonly #root: AvroNode;

  constructor(root: AvroNode) {
    this.#root = root;
  }

  check(data: MessageData, encoding: DataEncoding): void {
    if (encoding === 'BINARY') {
      checkAvroBinary(this.#root, data);
      return;
    }
    const problem = avroJsonProblem(this.#root, data.json().value, data.budget);
    if (problem !== undefined) throw new SchemaError(problem);
  }

  writeJson(data: Buffer, json: JsonWriter): void {
    writeAvroJson(this.#root, data, json);
  }

  checkFollows(before: CompiledSchema): void {
    if (!(before instanceof AvroSchema)) throw new SchemaError('the earlier revision is not an Avro schema');
    const budget = new StepBudget(SCHEMA_LIMITS.definitionSteps);
    let problem: string | undefined;
    try {
      // Each must be able to read what the other wrote.
      problem =
        resolutionProblem(this.#root, before.#root, budget) ??
        resolutionProblem(before.#root, this.#root, budget);
    } catch (error) {
      problem = `the revisions cannot be compared: ${problemOf(error)}`;
    }
    if (problem !== undefined) throw new SchemaError(problem);
  }
}

function checkDepth(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null) return;
  if (depth > SCHEMA_LIMITS.depthMax) {
    throw new SchemaError(`the definition is nested deeper than ${SCHEMA_LIMITS.depthMax} levels`);
  }
  for (const part of Object.values(value)) checkDepth(part, depth + 1);
}

/** A copy of a type's JSON without the defaults of fields. Adds the cost of compiling it to `size`. */
function withoutDefaults(json: unknown, size: { total: number; nameChars: number }): unknown {
  size.total++;
  if (Array.isArray(json)) {
    size.total += json.length;
    return json.map((branch) => withoutDefaults(branch, size));
  }
  if (!isObject(json)) return json;
  const copy = { ...json };
  const { name, namespace, symbols, aliases, fields } = json;
  for (const text of [name, namespace])
    if (typeof text === 'string') size.nameChars = Math.max(size.nameChars, text.length);
  if (name !== undefined) size.total += SCHEMA_LIMITS.avroRecordWeight;
  for (const list of [symbols, aliases]) if (Array.isArray(list)) size.total += list.length;
  for (const key of ['items', 'values']) if (key in json) copy[key] = withoutDefaults(json[key], size);
  if (Array.isArray(fields)) {
    copy['fields'] = fields.map((field: unknown) =>
      isObject(field) ? { ...field, default: undefined, type: withoutDefaults(field['type'], size) } : field,
    );
  }
  return copy;
}

function checkNodes(nodes: readonly AvroNode[]): void {
  const budget = new StepBudget(SCHEMA_LIMITS.definitionSteps);
  for (const node of nodes) {
    // A few bytes of data could stand for any number of such items.
    if (node.typeName === 'array' && node.types[0]?.isEmpty === true) {
      throw new SchemaError('arrays of items that encode to zero bytes, such as null, are not supported');
    }
    for (const [name, { type, defaultJson }] of node.fields) {
      const problem = defaultJson === undefined ? undefined : avroDefaultProblem(type, defaultJson, budget);
      if (problem === undefined) continue;
      const hint = type.typeName === 'union' ? '; the default of a union must match its first branch' : '';
      throw new SchemaError(`the default of field '${name}' is invalid (${problem})${hint}`);
    }
  }
}
