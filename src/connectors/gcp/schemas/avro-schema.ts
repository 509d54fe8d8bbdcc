import { StepBudget } from '../../../base/step-budget.ts';
import type { JsonWriter } from '../../kit/decoding/json-writer.ts';
import { checkAvroBinary } from '../../kit/schemas/avro-binary.ts';
import { avroDefaultProblem, checkAvroJson } from '../../kit/schemas/avro-json.ts';
import { compileAvroNodes } from '../../kit/schemas/avro-compile.ts';
import type { AvroNode } from '../../kit/schemas/avro-node.ts';
import { resolutionProblem } from './avro-resolution.ts';
import { writeAvroJson } from '../../kit/schemas/avro-to-json.ts';
import type { CompiledSchema, DataEncoding, DataMatch, SchemaOrigin } from './compiled-schema.ts';
import { SCHEMA_LIMITS } from '../../kit/schemas/limits.ts';
import { type MessageData } from '../../kit/schemas/message-data.ts';
import { problemOf, SchemaError } from '../../kit/schemas/schema-error.ts';

/** Compiles an Avro definition (Avro 1.11); throws `SchemaError`. */
export function compileAvro(definition: string, origin: SchemaOrigin): CompiledSchema {
  let json: unknown;
  try {
    json = JSON.parse(definition);
  } catch (error) {
    throw new SchemaError(`the definition is not valid JSON: ${problemOf(error)}`);
  }
  checkDepth(json, 0);
  const nodes = compileAvroNodes(json, origin === 'request' ? SCHEMA_LIMITS.avroSizeMax : undefined);
  try {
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

  check(data: MessageData, encoding: DataEncoding): DataMatch {
    if (encoding === 'BINARY') {
      checkAvroBinary(this.#root, data);
      return { omittedField: undefined };
    }
    const { problem, omittedField } = checkAvroJson(this.#root, data.json().value, data.budget);
    if (problem !== undefined) throw new SchemaError(problem);
    return { omittedField };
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

function checkNodes(nodes: readonly AvroNode[]): void {
  const budget = new StepBudget(SCHEMA_LIMITS.definitionSteps);
  for (const node of nodes) {
    for (const [name, { type, defaultJson }] of node.fields) {
      const problem = defaultJson === undefined ? undefined : avroDefaultProblem(type, defaultJson, budget);
      if (problem === undefined) continue;
      const hint = type.typeName === 'union' ? '; the default of a union must match its first branch' : '';
      throw new SchemaError(`the default of field '${name}' is invalid (${problem})${hint}`);
    }
  }
}
