import { unmarkNumbers } from '../../../../base/exact-json.js';
import { isObject } from '../../../../base/json.js';
import { StepBudget } from '../../../../base/step-budget.js';
import { failedConditions, type FilterPolicy } from './filter-policy.js';
import type { Leaf } from './filter-rules.js';

/** Most characters of a rule or a value in an explanation. */
const SHOWN_CHARS_MAX = 200;
/** Most conditions in an explanation. */
const SHOWN_CONDITIONS_MAX = 20;

/**
 * Words the first condition that `values` fail, and what they have in its place. Both texts are empty if they fail none. Call it only
 * after matching, which bounds its cost.
 */
export function mismatchOf(
  filter: FilterPolicy,
  values: readonly (readonly Leaf[] | undefined)[],
  anyKey: boolean,
  pathPrefix: string,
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
