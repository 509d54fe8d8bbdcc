import {
  type JsonSchema,
  type JsonSchemaObject,
  hasSubschemas,
  subschemasOf,
} from '../formats/json-schema/keywords.ts';
import type { ParsedJsonSchema } from '../formats/json-schema/parse.ts';
import { containerProblems, PatternMatcher } from './json-containers.ts';
import { AllOfCache, flatten, type Choice, type Conjunction, RESTRICTING } from './json-conjunction.ts';
import { typesOf, valueProblems } from './json-values.ts';
import { PairOutcomes, type Comparison, type Problem } from './problems.ts';
import { isObject } from '../../../../base/json.ts';
import { withSortedKeys } from '../formats/json-text.ts';

/** The pairs of subschemas that one comparison tests for equality. After that, all count as different and are compared by the rules. */
const PAIRS_MAX = 100_000;

interface Outline {
  /** Two schemas have the same number if only their `inner` schemas can tell them apart. */
  readonly shape: number;
  readonly inner: readonly JsonSchemaObject[];
}

/** Finds subschemas that differ only in their annotations. The rules cannot prove every containment, and must not refuse what has not changed. */
class SchemaEquality {
  readonly #targets: ReadonlyMap<JsonSchemaObject, JsonSchema>;
  readonly #outlines = new Map<JsonSchemaObject, Outline>();
  readonly #shapes = new Map<string, number>();
  #pairs = 0;

  constructor(targets: ReadonlyMap<JsonSchemaObject, JsonSchema>) {
    this.#targets = targets;
  }

  areEqual(first: JsonSchema, second: JsonSchema): boolean {
    if (typeof first === 'boolean' || typeof second === 'boolean') return first === second;
    const seen = new Map<JsonSchemaObject, Set<JsonSchemaObject>>();
    const pending = [[first, second] as const];
    for (const [one, other] of pending) {
      const partners = seen.get(one) ?? new Set();
      if (partners.has(other)) continue;
      if (this.#pairs > PAIRS_MAX) return false;
      seen.set(one, partners.add(other));
      const left = this.#outline(one);
      const right = this.#outline(other);
      if (left.shape !== right.shape) return false;
      this.#pairs += left.inner.length;
      for (const [index, inner] of left.inner.entries())
        pending.push([inner, right.inner[index] as JsonSchemaObject]);
    }
    return true;
  }

  #outline(schema: JsonSchemaObject): Outline {
    const known = this.#outlines.get(schema);
    if (known !== undefined) return known;
    const own = Object.entries(schema).filter(
      ([keyword]) => RESTRICTING.has(keyword) || /^(all|any|one)Of$/.test(keyword),
    );
    const children = [
      ...subschemasOf(Object.fromEntries(own)),
      ['$ref', this.#targets.get(schema)] as const,
    ].sort(([a], [b]) => (a < b ? -1 : 1));
    const dependencies = Object.entries((schema['dependencies'] ?? {}) as Record<string, unknown>);
    const text = JSON.stringify(
      withSortedKeys([
        Object.fromEntries(own.map(([keyword, value]) => [keyword, hasSubschemas(keyword) || value])),
        Object.fromEntries(dependencies.filter(([, value]) => Array.isArray(value))),
        children.map(([path, inner]) => (isObject(inner) ? path : [path, inner])),
      ]),
    );
    // Some schemas are made during the comparison, so this work counts too.
    this.#pairs += text.length >> 7;
    const shape = this.#shapes.getOrInsert(text, this.#shapes.size);
    const outline = { shape, inner: children.map(([, inner]) => inner).filter(isObject) };
    this.#outlines.set(schema, outline);
    return outline;
  }
}

/** Why `reader` may refuse a document that `writer` allows. Where it cannot tell, it reports a problem. */
export function jsonSchemaProblems(
  reader: ParsedJsonSchema,
  writer: ParsedJsonSchema,
  comparison: Comparison,
): readonly Problem[] {
  return new Containment(new Map([...reader.targets, ...writer.targets]), comparison).problems(
    reader.root,
    writer.root,
    '#',
  );
}

class Containment {
  readonly #targets: ReadonlyMap<JsonSchemaObject, JsonSchema>;
  readonly #comparison: Comparison;
  readonly #outcomes = new PairOutcomes<JsonSchema>();
  readonly #flattened = new Map<JsonSchema, Conjunction>();
  readonly #allOf = new AllOfCache();
  readonly #patterns: PatternMatcher;
  readonly #equality: SchemaEquality;

  constructor(targets: ReadonlyMap<JsonSchemaObject, JsonSchema>, comparison: Comparison) {
    this.#targets = targets;
    this.#comparison = comparison;
    this.#equality = new SchemaEquality(targets);
    this.#patterns = new PatternMatcher(comparison.budget);
  }

  problems(reader: JsonSchema, writer: JsonSchema, path: string): readonly Problem[] {
    this.#comparison.budget.spend(2);
    if (reader === true || writer === false) return [];
    return this.#outcomes.of(this.#target(reader), this.#target(writer), () => {
      if (this.#equality.areEqual(reader, writer)) return [];
      const read = this.#flatten(reader);
      const written = this.#flatten(writer);
      if (written.isFalse) return [];
      const names = this.#comparison;
      if (read.isFalse)
        return [
          {
            path,
            rule: 'VALUE_FORBIDDEN',
            text: `${names.writer} allows a value here, and ${names.reader} allows none`,
          },
        ];
      return [
        ...read.parts.flatMap((part) => this.#partProblems(part, written, path)),
        ...read.choices
          .filter((choice) => !this.#isUnchanged(choice, written))
          .flatMap((choice) => this.#choiceProblems(choice, writer, path)),
      ];
    });
  }

  #isUnchanged({ keyword, branches }: Choice, { choices }: Conjunction): boolean {
    this.#comparison.budget.spend(choices.length);
    return choices.some((other) =>
      this.#equality.areEqual({ [keyword]: branches }, { [other.keyword]: other.branches }),
    );
  }

  /** What a schema that is only a `$ref` stands for. */
  #target(schema: JsonSchema): JsonSchema {
    const target = typeof schema === 'object' ? this.#targets.get(schema) : undefined;
    return target !== undefined && Object.keys(schema).length === 1 ? target : schema;
  }

  #flatten(schema: JsonSchema): Conjunction {
    return this.#flattened.getOrInsertComputed(schema, () =>
      flatten(schema, this.#targets, this.#comparison.budget),
    );
  }

  /** A part of the reader is satisfied by the writer's keywords together, by one of its parts, or by every branch of one of its choices. */
  #partProblems(part: JsonSchemaObject, written: Conjunction, path: string): readonly Problem[] {
    const { merged, parts, choices } = written;
    let problems = this.#keywordProblems(part, merged, path);
    if (problems.length === 0) return [];
    if (parts.length > 1 && parts.some((one) => this.#keywordProblems(part, one, path).length === 0))
      return [];
    for (const { branches } of choices) {
      problems = branches.flatMap((branch) => this.problems(part, this.#narrowed(written, branch), path));
      if (problems.length === 0) return [];
    }
    return problems;
  }

  /** Branches usually keep their order, so if the writer is a branch at `position`, the reader's branch there is tried first. */
  #choiceProblems(choice: Choice, writer: JsonSchema, path: string, position?: number): readonly Problem[] {
    const names = this.#comparison;
    const written = this.#flatten(writer);
    if (written.isFalse) return [];
    let problems: readonly Problem[] | undefined;
    for (const { keyword, branches } of choice.keyword === 'oneOf'
      ? written.choices.toSorted((a) => (a.keyword === 'oneOf' ? -1 : 0))
      : written.choices) {
      const mayOverlap =
        keyword === 'anyOf' &&
        choice.keyword === 'oneOf' &&
        branches.length > 1 &&
        choice.branches.length > 1;
      const found = mayOverlap
        ? [
            {
              path,
              rule: 'COMBINED_TYPE_CHANGED',
              text: `${names.writer} has anyOf, and ${names.reader} has oneOf, which refuses a value that matches twice`,
            },
          ]
        : branches.flatMap((branch, index) =>
            this.#equality.areEqual(choice.branches[index] ?? false, branch)
              ? []
              : this.#outcomes.nested(() =>
                  this.#choiceProblems(choice, this.#narrowed(written, branch), path, index),
                ),
          );
      if (found.length === 0) return [];
      problems ??= found;
    }
    // An anyOf within one branch has not become the oneOf around it.
    if (position === undefined && problems?.[0]?.rule === 'COMBINED_TYPE_CHANGED') return problems;
    const { branches, keyword } = choice;
    for (let tried = 0; tried < branches.length; tried++) {
      const index = ((position ?? 0) + tried) % branches.length;
      if (this.problems(branches[index] ?? false, writer, `${path}/${keyword}/${index}`).length === 0)
        return [];
    }
    return problems ?? this.#byType(choice, written, path, position ?? 0);
  }

  /** No single branch reads the writer. Several may do so together if it has several types. Otherwise the likeliest one explains why. */
  #byType(choice: Choice, { merged }: Conjunction, path: string, position: number): readonly Problem[] {
    const types = typesOf(merged);
    if (Array.isArray(merged['type']) && types.size > 1)
      return [...types].flatMap((type) => this.#choiceProblems(choice, { ...merged, type }, path, position));
    const { reader, writer } = this.#comparison;
    const { branches, keyword } = choice;
    const sharesType = (branch: JsonSchema | undefined): boolean =>
      branch !== undefined && [...typesOf(this.#flatten(branch).merged)].some((type) => types.has(type));
    const index = sharesType(branches[position]) ? position : branches.findIndex(sharesType);
    const text = `${writer} allows ${[...types].join(', ')}, but no branch of the ${keyword} in ${reader} accepts all such values`;
    return [
      { path, rule: 'SUM_TYPE_NARROWED', text },
      ...this.problems(branches[index] ?? true, merged, `${path}/${keyword}/${index}`),
    ];
  }

  #keywordProblems(reader: JsonSchemaObject, writer: JsonSchemaObject, path: string): readonly Problem[] {
    const pair = { reader, writer, path, names: this.#comparison };
    this.#comparison.budget.spend(10);
    const compare = (inner: JsonSchema, other: JsonSchema, place: string): readonly Problem[] =>
      this.problems(inner, other, place);
    return [
      ...valueProblems(pair),
      ...containerProblems(pair, { compare, patterns: this.#patterns, allOf: this.#allOf }),
    ];
  }

  /** One branch of a choice, together with the keywords around it. */
  #narrowed({ parts }: Conjunction, branch: JsonSchema): JsonSchema {
    this.#comparison.budget.spend(parts.length);
    return this.#allOf.of([...parts, branch]);
  }
}
