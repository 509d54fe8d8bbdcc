import { StepBudget, StepLimitError } from '../../../../base/step-budget.ts';
import { cut } from '../../../kit/refusals/excerpt.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { CompatibilityLevel } from '../config.ts';
import { FORMAT_LIMITS } from '../formats/limits.ts';
import { parseSchema, type ParsedSchema } from '../formats/parse-schema.ts';
import type { Candidate } from '../store/candidate.ts';
import type { VersionRecord } from '../store/records.ts';
import type { StoredSchemas } from '../store/stored-schemas.ts';
import { avroProblems } from './avro.ts';
import { jsonSchemaProblems } from './json-schema.ts';
import { PROBLEMS_MAX, type Comparison } from './problems.ts';
import { protobufProblems } from './protobuf.ts';

const MESSAGE_CHARS_MAX = 1_000;

/** Compares one new schema with earlier versions. It remembers the outcomes, so a registration that has to start again is quick. */
export class CompatibilityCheck {
  readonly candidate: Candidate;
  readonly #schemas: StoredSchemas;
  readonly #passed = new Set<string>();

  constructor(schemas: StoredSchemas, candidate: Candidate) {
    this.#schemas = schemas;
    this.candidate = candidate;
  }

  /** One sentence for each broken rule, for the newest of `versions` that breaks any. They are in rising order. */
  async problems(level: CompatibilityLevel, versions: readonly VersionRecord[]): Promise<readonly string[]> {
    if (level === 'NONE') return [];
    for (const record of level.endsWith('_TRANSITIVE') ? versions.toReversed() : versions.slice(-1)) {
      const key = `${level} ${record.id}`;
      if (this.#passed.has(key)) continue;
      const problems = await this.#compare(level, record);
      if (problems.length > 0)
        return problems.map((problem) => `${cut(problem, MESSAGE_CHARS_MAX)} (compatibility ${level}).`);
      this.#passed.add(key);
    }
    return [];
  }

  async #compare(level: CompatibilityLevel, { id, version }: VersionRecord): Promise<readonly string[]> {
    const stored = this.#schemas.schema(id);
    // It has been deleted since the check began.
    if (stored === undefined) return [];
    const { type, parsed } = this.candidate;
    if (stored.type !== type)
      return [`The new schema's type is ${type}, but that of version ${version} is ${stored.type}`];
    const names = { old: `version ${version}`, new: 'the new schema' };
    try {
      const earlier = await parseSchema(stored, this.#schemas);
      return [
        ...(level.startsWith('FORWARD') ? [] : readProblems(parsed, earlier, names.new, names.old)),
        ...(level.startsWith('BACKWARD') ? [] : readProblems(earlier, parsed, names.old, names.new)),
      ];
    } catch (error) {
      if (!(error instanceof StepLimitError || error instanceof SchemaError)) throw error;
      return [`The new schema cannot be compared with ${names.old}, because ${problemOf(error)}`];
    }
  }
}

/** Why a program with the schema `reader` cannot read all that was written with `writer`. Throws `StepLimitError` and `SchemaError`. */
export function readProblems(
  reader: ParsedSchema,
  writer: ParsedSchema,
  readerName: string,
  writerName: string,
): readonly string[] {
  const comparison: Comparison = {
    reader: readerName,
    writer: writerName,
    budget: new StepBudget(FORMAT_LIMITS.comparisonSteps),
  };
  return problemsByType(reader, writer, comparison)
    .slice(0, PROBLEMS_MAX)
    .map(({ path, rule, text }) => `${rule} at ${path}: ${text}`);
}

function problemsByType(
  reader: ParsedSchema,
  writer: ParsedSchema,
  comparison: Comparison,
): ReturnType<typeof avroProblems> {
  if (reader.type === 'AVRO' && writer.type === 'AVRO') {
    const problems = avroProblems(reader.root, writer.root, comparison);
    // A field's alias may be the name of another field, which matters only if the schemas differ.
    return problems.length > 0 && reader.identity() === writer.identity() ? [] : problems;
  }
  if (reader.type === 'JSON' && writer.type === 'JSON') return jsonSchemaProblems(reader, writer, comparison);
  if (reader.type === 'PROTOBUF' && writer.type === 'PROTOBUF')
    return protobufProblems(reader.file, writer.file, comparison);
  throw new SchemaError('their types differ');
}
