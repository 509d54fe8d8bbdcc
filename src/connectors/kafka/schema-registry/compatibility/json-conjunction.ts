import type { StepBudget } from '../../../../base/step-budget.ts';
import type { JsonSchema, JsonSchemaObject } from '../formats/json-schema/keywords.ts';

/** The keywords that restrict a value, other than those that `flatten` takes apart. `format` and `default` only describe one. */
export const RESTRICTING = new Set(
  (
    'type enum const minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength pattern items prefixItems additionalItems ' +
    'unevaluatedItems contains minContains maxContains minItems maxItems uniqueItems properties patternProperties additionalProperties ' +
    'unevaluatedProperties propertyNames required minProperties maxProperties dependencies dependentRequired dependentSchemas not if then else'
  ).split(' '),
);

/** Keywords whose meaning depends on each other, so that they are merged only as a whole. */
const GROUPS = [
  ['items', 'prefixItems', 'additionalItems'],
  ['patternProperties', 'additionalProperties'],
  ['if', 'then', 'else'],
  ['minimum', 'exclusiveMinimum'],
  ['maximum', 'exclusiveMaximum'],
  ['contains', 'minContains', 'maxContains'],
];

export interface Choice {
  readonly keyword: 'anyOf' | 'oneOf';
  readonly branches: readonly JsonSchema[];
}

/** A schema without `$ref` and `allOf`. A value must satisfy all `parts`, and one branch of each of the `choices`. */
export interface Conjunction {
  readonly parts: readonly JsonSchemaObject[];
  readonly choices: readonly Choice[];
  /** The parts as one schema. Where they have the same keyword, the last counts, so it may allow more than they do. */
  readonly merged: JsonSchemaObject;
  /** It allows no value. */
  readonly isFalse: boolean;
}

export function flatten(
  schema: JsonSchema,
  targets: ReadonlyMap<JsonSchemaObject, JsonSchema>,
  budget: StepBudget,
): Conjunction {
  const members = new Set([schema]);
  const parts: JsonSchemaObject[] = [];
  const choices: Choice[] = [];
  // The loop also visits the members that it adds.
  for (const member of members) {
    if (typeof member === 'boolean') continue;
    const entries = Object.entries(member);
    const allOf = (member['allOf'] ?? []) as readonly JsonSchema[];
    budget.spend(2 + entries.length + allOf.length);
    for (const inner of [targets.get(member) ?? true, ...allOf]) members.add(inner);
    for (const keyword of ['anyOf', 'oneOf'] as const)
      if (keyword in member) choices.push({ keyword, branches: member[keyword] as JsonSchema[] });
    const own = entries.filter(([keyword]) => RESTRICTING.has(keyword));
    if (own.length > 0) parts.push(own.length === entries.length ? member : Object.fromEntries(own));
  }
  const merged = parts.length === 0 ? {} : parts.reduce((all, part) => merge(all, part, budget));
  return { parts, choices, merged, isFalse: members.has(false) };
}

function merge(first: JsonSchemaObject, second: JsonSchemaObject, budget: StepBudget): JsonSchemaObject {
  const replaced = GROUPS.filter((group) => group.some((keyword) => keyword in second)).flat();
  const kept = Object.entries(first).filter(([keyword]) => !replaced.includes(keyword));
  const properties = {
    ...(first['properties'] as object | undefined),
    ...(second['properties'] as object | undefined),
  };
  const required = [first, second].flatMap((part) => (part['required'] ?? []) as readonly string[]);
  budget.spend(kept.length + Object.keys(properties).length + required.length);
  return { ...Object.fromEntries(kept), ...second, properties, required };
}

/** Makes `allOf` schemas. The same members give the same object, so that the comparison of a recursive schema notices when it repeats. */
export class AllOfCache {
  readonly #longer = new Map<JsonSchema, AllOfCache>();
  #schema: JsonSchema | undefined;

  of(members: readonly JsonSchema[]): JsonSchema {
    if (members.length < 2) return members[0] ?? true;
    const entry = members.reduce<AllOfCache>((shorter, member) => {
      return shorter.#longer.getOrInsertComputed(member, () => new AllOfCache());
    }, this);
    return (entry.#schema ??= { allOf: members });
  }
}
