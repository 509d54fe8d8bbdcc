import { isIP } from 'node:net';
import { markLongNumbers, unmarkNumbers } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { StepBudget } from '../../../../base/step-budget.ts';
import { compileRule, operandOf, type Leaf, type Test } from './filter-rules.ts';

/** Which part of a message a policy is about. */
export type FilterScope = 'attributes' | 'body';

/** A compiled filter policy. It is stateless, so it can be reused for any number of messages. */
export interface FilterPolicy {
  readonly scope: FilterScope;
  /** Names of attributes or dotted paths into the body; conditions refer to them by index. */
  readonly paths: readonly string[];
  readonly root: Group;
}

/** Matches when all conditions match and each choice (`$or`) has a matching alternative. */
export interface Group {
  readonly conditions: readonly Condition[];
  readonly choices: readonly (readonly Group[])[];
}

/** One key of a policy. It matches when any of its rules matches any value under that key. */
export interface Condition {
  readonly path: number;
  /** As the policy has them, for explanations. */
  readonly rules: readonly unknown[];
  readonly exact: ReadonlySet<Leaf>;
  readonly tests: readonly Test[];
  readonly whenPresent: boolean;
  readonly whenAbsent: boolean;
}

type Json = Readonly<Record<string, unknown>>;

/** Most characters of a rule or a value in an explanation. */
const SHOWN_CHARS_MAX = 200;
/** Most conditions in an explanation. */
const SHOWN_CONDITIONS_MAX = 20;

/** Names of the operators: objects with such a key are rules, not alternatives of `$or`. */
const OPERATORS: ReadonlySet<string> = new Set([
  'exists',
  'equals-ignore-case',
  'anything-but',
  'prefix',
  'suffix',
  'wildcard',
  'numeric',
  'cidr',
]);

/** The alternatives of a `$or` operator: two or more objects, none a rule. Undefined for a plain key. */
export function alternativesOf(key: string, value: unknown): readonly Json[] | undefined {
  if (key !== '$or' || !Array.isArray(value) || value.length < 2) return undefined;
  const list = value as readonly unknown[];
  const alternatives = list.filter(isObject);
  if (alternatives.length < list.length) return undefined;
  return alternatives.some((one) => Object.keys(one).some((name) => OPERATORS.has(name)))
    ? undefined
    : alternatives;
}

/** Compiles the text of a policy that was checked before (`checkFilterPolicy`). */
export function compileFilter(text: string, scope: FilterScope): FilterPolicy {
  const paths = new Map<string, number>();
  const root = compileGroup(markLongNumbers(JSON.parse(text) as Json, text), '', paths);
  return { scope, paths: [...paths.keys()], root };
}

function compileGroup(policy: Json, above: string, paths: Map<string, number>): Group {
  const conditions: Condition[] = [];
  const choices: (readonly Group[])[] = [];
  for (const [key, value] of Object.entries(policy)) {
    const alternatives = alternativesOf(key, value);
    if (alternatives !== undefined) {
      choices.push(alternatives.map((one) => compileGroup(one, above, paths)));
      continue;
    }
    const path = above === '' ? key : `${above}.${key}`;
    if (isObject(value)) {
      const inner = compileGroup(value, path, paths);
      for (const condition of inner.conditions) conditions.push(condition);
      for (const choice of inner.choices) choices.push(choice);
    } else {
      conditions.push(compileCondition(value as readonly unknown[], indexOf(paths, path), false));
    }
  }
  return { conditions, choices };
}

export function indexOf(paths: Map<string, number>, path: string): number {
  return paths.getOrInsert(path, paths.size);
}

/**
 * In an EventBridge pattern, `null` and the empty string exist, `anything-but` matches `null`, a backslash escapes a wildcard's star,
 * and an IPv6 address matches its other spellings.
 */
export function compileCondition(
  rules: readonly unknown[],
  path: number,
  isEventPattern: boolean,
): Condition {
  const exact = new Set<Leaf>();
  const tests: Test[] = [];
  let whenPresent = false;
  let whenAbsent = false;
  for (const rule of rules) {
    if (!isObject(rule)) {
      exact.add(operandOf(rule, isEventPattern));
      if (isEventPattern && isIpv6Address(rule)) tests.push(compileRule({ cidr: `${rule}/128` }, true));
    } else if ('exists' in rule) {
      if (rule['exists'] === true) whenPresent = true;
      else whenAbsent = true;
    } else {
      tests.push(compileRule(rule, isEventPattern));
      if (isEventPattern && 'anything-but' in rule) exact.add(null);
    }
  }
  if (isEventPattern && whenPresent) exact.add(null).add('');
  return { path, rules, exact, tests, whenPresent, whenAbsent };
}

export function isIpv6Address(rule: unknown): rule is string {
  return typeof rule === 'string' && /^[\da-f:]+$/i.test(rule) && isIP(rule) === 6;
}

/**
 * Whether a message matches the filter. `values` holds the values under each filter path, passed through
 * `comparableLeaf`. `anyKey` says whether the message has any key at all. Throws `StepLimitError`.
 */
export function satisfies(
  filter: FilterPolicy,
  values: readonly (readonly Leaf[] | undefined)[],
  anyKey: boolean,
  budget: StepBudget,
): boolean {
  return groupHolds(filter.root, values, anyKey, budget);
}

/** Like `satisfies`, but returns the conditions to blame: the first that fails, or that of each alternative of a `$or`. */
export function failedConditions(
  group: Group,
  values: readonly (readonly Leaf[] | undefined)[],
  anyKey: boolean,
  budget: StepBudget,
): readonly Pick<Condition, 'path' | 'rules'>[] {
  const failed = group.conditions.find((one) => !conditionHolds(one, values[one.path], anyKey, budget));
  if (failed !== undefined) return [failed];
  const choice = group.choices.find(
    (alternatives) => !alternatives.some((one) => groupHolds(one, values, anyKey, budget)),
  );
  return choice?.flatMap((one) => failedConditions(one, values, anyKey, budget)) ?? [];
}

function groupHolds(
  group: Group,
  values: readonly (readonly Leaf[] | undefined)[],
  anyKey: boolean,
  budget: StepBudget,
): boolean {
  for (const condition of group.conditions) {
    if (!conditionHolds(condition, values[condition.path], anyKey, budget)) return false;
  }
  for (const alternatives of group.choices) {
    if (!alternatives.some((one) => groupHolds(one, values, anyKey, budget))) return false;
  }
  return true;
}

export function conditionHolds(
  condition: Condition,
  values: readonly Leaf[] | undefined,
  anyKey: boolean,
  budget: StepBudget,
): boolean {
  if (values === undefined || values.length === 0) return condition.whenAbsent && anyKey;
  for (const value of values) {
    budget.spend(1 + condition.tests.length);
    if (condition.exact.has(value)) return true;
    if (value === null) continue;
    if (condition.whenPresent && value !== '') return true;
    for (const test of condition.tests) if (test(value, budget)) return true;
  }
  return false;
}

/**
 * Words the first condition that `values` fail, and what they have in its place. Both texts are empty if they fail none. Call it only
 * after matching, which bounds its cost.
 */
export function mismatchOf(
  filter: FilterPolicy,
  values: readonly (readonly Leaf[] | undefined)[],
  anyKey: boolean,
  { pathPrefix, binaryNames }: { readonly pathPrefix: string; readonly binaryNames: readonly string[] },
): { readonly wanted: string; readonly found: string } {
  const failed = failedConditions(filter.root, values, anyKey, new StepBudget(Infinity)).slice(
    0,
    SHOWN_CONDITIONS_MAX,
  );
  const wanted = failed.map(({ path, rules }) => {
    const [first] = rules;
    const shown = rules.length === 1 && !isObject(first) ? `= ${startOfJson(first)}` : startOfJson(rules);
    return `${pathPrefix}${shortened(filter.paths[path] ?? '')} ${shortened(shown)}`;
  });
  const found = [...new Set(failed.map(({ path }) => path))].map((path) => {
    const [name, leaves = []] = [shortened(filter.paths[path] ?? ''), values[path]];
    if (leaves.length > 0)
      return `${name} = ${shortened(startOfJson(leaves.length === 1 ? leaves[0] : leaves.slice(-SHOWN_CHARS_MAX).reverse()))}`;
    if (binaryNames.includes(filter.paths[path] ?? ''))
      return `${name} as a Binary attribute, which filters ignore`;
    return filter.scope === 'attributes' ? `no attribute ${name}` : `no property ${name}`;
  });
  return { wanted: wanted.join(' or '), found: found.join(' and ') };
}

/** JSON text that is right in its first `SHOWN_CHARS_MAX` characters, and cheap for a value of any size. */
function startOfJson(value: unknown): string {
  const json = JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'string' || Array.isArray(part) ? part.slice(0, SHOWN_CHARS_MAX) : part,
  );
  return unmarkNumbers(json);
}

function shortened(text: string): string {
  return text.length > SHOWN_CHARS_MAX ? `${text.slice(0, SHOWN_CHARS_MAX)}…` : text;
}
