import { isObject } from '../../../../base/json.ts';
import { BoundedRegex } from '../../../../base/regex/bounded-regex.ts';
import type { StepBudget } from '../../../../base/step-budget.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { JsonSchema, JsonSchemaObject } from '../formats/json-schema/keywords.ts';
import type { AllOfCache } from './json-conjunction.ts';
import { typesOf, type KeywordPair } from './json-values.ts';
import type { Problem } from './problems.ts';

interface Tools {
  readonly compare: (reader: JsonSchema, writer: JsonSchema, path: string) => readonly Problem[];
  readonly patterns: PatternMatcher;
  readonly allOf: AllOfCache;
}

/** Matches property names against `patternProperties`, within the comparison's budget. */
export class PatternMatcher {
  readonly #budget: StepBudget;
  readonly #compiled = new Map<string, BoundedRegex>();

  constructor(budget: StepBudget) {
    this.#budget = budget;
  }

  matches(pattern: string, name: string): boolean {
    this.#budget.spend(1);
    return (this.#compiled.get(pattern) ?? this.#compile(pattern)).testWithin(name, this.#budget);
  }

  #compile(pattern: string): BoundedRegex {
    this.#budget.spend(100 + pattern.length * 10);
    try {
      const compiled = new BoundedRegex(pattern);
      this.#compiled.set(pattern, compiled);
      return compiled;
    } catch {
      throw new SchemaError(`'${pattern}' in "patternProperties" is not a regular expression`);
    }
  }
}

/** Compares the keywords that have subschemas, and those that name properties. */
export function* containerProblems(pair: KeywordPair, tools: Tools): Iterable<Problem> {
  const types = typesOf(pair.writer);
  if (types.has('object')) {
    yield* propertyProblems(pair, tools);
    yield* unnamedPropertyProblems(pair, tools);
    yield* requirementProblems(pair, tools);
  }
  if (types.has('array')) yield* itemProblems(pair, tools);
  yield* conditionProblems(pair, tools);
}

function entriesOf(
  schema: JsonSchemaObject,
  keyword: string,
  budget: StepBudget,
): ReadonlyMap<string, JsonSchema> {
  const entries = Object.entries((schema[keyword] ?? {}) as Record<string, JsonSchema>);
  budget.spend(entries.length);
  return new Map(entries);
}

/** The schema of the properties that have neither a name nor a pattern. */
function othersOf(schema: JsonSchemaObject): JsonSchema {
  return (schema['additionalProperties'] ?? schema['unevaluatedProperties'] ?? true) as JsonSchema;
}

function* propertyProblems(
  { reader, writer, path, names }: KeywordPair,
  { compare, patterns, allOf }: Tools,
): Iterable<Problem> {
  const read = entriesOf(reader, 'properties', names.budget);
  const written = entriesOf(writer, 'properties', names.budget);
  // The patterns that match a name apply together with its own schema.
  const applying = (schema: JsonSchemaObject, name: string, own: JsonSchema | undefined): JsonSchema => {
    const all = [...entriesOf(schema, 'patternProperties', names.budget)]
      .filter(
        ([pattern]) => (own === undefined || !isShared(pattern, name)) && patterns.matches(pattern, name),
      )
      .map(([, inner]) => inner)
      .concat(own ?? []);
    return all.length === 0 ? othersOf(schema) : allOf.of(all);
  };
  // A pattern that both have is compared on its own.
  const isShared = (pattern: string, name: string): boolean =>
    read.has(name) &&
    written.has(name) &&
    [reader, writer].every((schema) => Object.hasOwn(schema['patternProperties'] ?? {}, pattern));
  for (const name of new Set([...read.keys(), ...written.keys()])) {
    const place = `${path}/properties/${name}`;
    const inner = applying(reader, name, read.get(name));
    const other = applying(writer, name, written.get(name));
    const problems = compare(inner, other, place);
    if (problems.length === 0) continue;
    if (!written.has(name) && other === true)
      yield {
        path: place,
        rule: 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
        text: `${names.writer} allows any value for '${name}', because it lacks "additionalProperties": false, but ${names.reader} restricts it`,
      };
    else if (!read.has(name) && inner === false)
      yield {
        path: place,
        rule: 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
        text: `${names.writer} has the property '${name}', and ${names.reader} forbids it`,
      };
    else yield* problems;
  }
}

function* unnamedPropertyProblems(
  { reader, writer, path, names }: KeywordPair,
  { compare }: Tools,
): Iterable<Problem> {
  const read = entriesOf(reader, 'patternProperties', names.budget);
  const written = entriesOf(writer, 'patternProperties', names.budget);
  for (const pattern of new Set([...read.keys(), ...written.keys()]))
    yield* compare(
      read.get(pattern) ?? othersOf(reader),
      written.get(pattern) ?? othersOf(writer),
      `${path}/patternProperties/${pattern}`,
    );
  const problems = compare(othersOf(reader), othersOf(writer), `${path}/additionalProperties`);
  if (problems.length > 0 && othersOf(reader) === false)
    yield {
      path,
      rule: 'ADDITIONAL_PROPERTIES_REMOVED',
      text: `${names.writer} allows additional properties, and ${names.reader} does not`,
    };
  else yield* problems;
  yield* compare(
    subschema(reader, 'propertyNames'),
    { allOf: [subschema(writer, 'propertyNames'), { type: 'string' }] },
    `${path}/propertyNames`,
  );
}

function* requirementProblems(
  { reader, writer, path, names }: KeywordPair,
  { compare }: Tools,
): Iterable<Problem> {
  const added = (read: unknown, written: unknown): string[] => {
    const wanted = (read ?? []) as readonly string[];
    const known = new Set(Array.isArray(written) ? written : []);
    names.budget.spend(wanted.length + known.size);
    return wanted.filter((name) => !known.has(name));
  };
  const properties = entriesOf(reader, 'properties', names.budget);
  for (const name of added(reader['required'], writer['required'])) {
    const property = properties.get(name);
    if (!isObject(property) || !('default' in property))
      yield {
        path: `${path}/required/${name}`,
        rule: 'REQUIRED_ATTRIBUTE_ADDED',
        text: `${names.reader} requires '${name}' without a default, and ${names.writer} does not require it`,
      };
  }
  for (const keyword of ['dependencies', 'dependentRequired', 'dependentSchemas']) {
    const written = new Map<string, unknown>([
      ...entriesOf(writer, 'dependencies', names.budget),
      ...entriesOf(writer, keyword, names.budget),
    ]);
    for (const [name, inner] of entriesOf(reader, keyword, names.budget)) {
      const place = `${path}/${keyword}/${name}`;
      const other = written.get(name) ?? true;
      const missing = Array.isArray(inner) ? added(inner, other) : [];
      if (!Array.isArray(inner))
        yield* compare(inner, (Array.isArray(other) ? { required: other } : other) as JsonSchema, place);
      else if (missing.length > 0)
        yield {
          path: place,
          rule: 'DEPENDENCY_ARRAY_EXTENDED',
          text: `${names.reader} requires ${missing.join(', ')} together with '${name}', and ${names.writer} does not`,
        };
    }
  }
}

/** Draft 2020-12 renamed the keywords of a tuple. */
function itemsOf(schema: JsonSchemaObject): {
  readonly tuple: readonly JsonSchema[];
  readonly rest: JsonSchema;
} {
  const { items, prefixItems = [], additionalItems, unevaluatedItems = true } = schema;
  const isOldTuple = Array.isArray(items);
  return {
    tuple: (isOldTuple ? items : prefixItems) as JsonSchema[],
    rest: ((isOldTuple ? additionalItems : items) ?? unevaluatedItems) as JsonSchema,
  };
}

function* itemProblems({ reader, writer, path, names }: KeywordPair, { compare }: Tools): Iterable<Problem> {
  const read = itemsOf(reader);
  const written = itemsOf(writer);
  for (let index = 0; index < Math.max(read.tuple.length, written.tuple.length); index++)
    yield* compare(
      read.tuple[index] ?? read.rest,
      written.tuple[index] ?? written.rest,
      `${path}/items/${index}`,
    );
  yield* compare(read.rest, written.rest, `${path}/items`);
  if (!('contains' in reader)) return;
  if (
    'maxContains' in reader &&
    compare(subschema(writer, 'contains'), subschema(reader, 'contains'), path).length > 0
  )
    yield {
      path,
      rule: 'CONTAINS_EXTENDED',
      text: `${names.reader} counts more items towards "maxContains" than ${names.writer}`,
    };
  if ('contains' in writer)
    yield* compare(subschema(reader, 'contains'), subschema(writer, 'contains'), `${path}/contains`);
  else
    yield {
      path,
      rule: 'CONTAINS_ADDED',
      text: `${names.reader} has "contains", and ${names.writer} does not`,
    };
}

function* conditionProblems(
  { reader, writer, path, names }: KeywordPair,
  { compare }: Tools,
): Iterable<Problem> {
  const allowsAll = (keyword: string, wider: JsonSchemaObject, narrower: JsonSchemaObject): boolean =>
    keyword in writer && compare(subschema(wider, keyword), subschema(narrower, keyword), path).length === 0;
  if ('not' in reader && !allowsAll('not', writer, reader))
    yield {
      path: `${path}/not`,
      rule: 'NOT_TYPE_EXTENDED',
      text: `${names.reader} excludes values that ${names.writer} does not`,
    };
  if (!('if' in reader)) return;
  if (allowsAll('if', reader, writer) && allowsAll('if', writer, reader))
    for (const keyword of ['then', 'else'])
      yield* compare(subschema(reader, keyword), subschema(writer, keyword), `${path}/${keyword}`);
  else
    yield {
      path: `${path}/if`,
      rule: 'CONDITION_CHANGED',
      text: `${names.reader} has a condition that ${names.writer} does not have`,
    };
}

function subschema(schema: JsonSchemaObject, keyword: string): JsonSchema {
  return (schema[keyword] ?? true) as JsonSchema;
}
