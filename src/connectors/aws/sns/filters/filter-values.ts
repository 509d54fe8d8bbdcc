import { holdParsed, readBodyJson, TooComplex, withoutByteOrderMark } from '../../../../base/body-json.ts';
import { markLongNumbers, numberOrMarked } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { StepBudget, StepLimitError } from '../../../../base/step-budget.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import type { MessageAttribute } from '../../wire/message-attributes.ts';
import { mismatchOf, satisfies, type FilterPolicy } from './filter-policy.ts';
import { comparableLeaf, type Leaf } from './filter-rules.ts';

/** Steps for all filter policies of a topic on one message: a base, and an allowance for each character of the message. */
const STEPS_BASE = 300_000;
const STEPS_PER_CHAR = 10;
/** However large the message is, so that matching holds the event loop for at most about 0.2 seconds. */
export const FILTER_STEPS_MAX = 3_000_000;
/** Steps to visit one array element, or one key of an object. */
const VISIT_STEPS = 3;

/** The values of one message that filters match against, parsed lazily and shared by all subscriptions. */
export class FilterValues {
  readonly #attributes: readonly MessageAttribute[];
  #byName: Map<string, readonly Leaf[]> | undefined;
  #bodyText: string | undefined;
  #body: (() => unknown) | undefined;
  #bodyHasKeys = false;
  /** Values in the body by path, because the filters of a topic mostly ask for the same paths. */
  #byPath: Map<string, readonly Leaf[] | undefined> | undefined;
  #budget: StepBudget | undefined;

  /** The default `budget` depends on the size of the message. */
  constructor(attributes: readonly MessageAttribute[], budget?: StepBudget) {
    this.#budget = budget;
    this.#attributes = attributes;
  }

  /** Whether the message with body `text` matches. Throws InvalidParameter if the step budget runs out. */
  passes(filter: FilterPolicy, text: string): boolean {
    this.#budget ??= budgetFor(this.#attributes, text);
    try {
      return this.#passes(filter, text, this.#budget);
    } catch (caught) {
      if (!(caught instanceof StepLimitError)) throw caught;
      throw invalidSnsParameter(
        `Message Reason: Cannot match the message against the topic's filter policies: ${caught.message}. Send fewer values under the filtered keys, or simplify the policies.`,
      );
    }
  }

  /** Names the first condition that the message fails. Call it after `passes` has returned false, which bounds its cost. */
  explain(filter: FilterPolicy, text: string): string {
    const values = this.#valuesFor(filter, text, new StepBudget(Infinity));
    if (values === undefined) return 'filter on the body did not match: the message is not a JSON object';
    const binary =
      filter.scope === 'attributes' ? this.#attributes.filter(({ value }) => typeof value !== 'string') : [];
    const { wanted, found } = mismatchOf(filter, values, this.#hasKeys(filter), {
      pathPrefix: `${filter.scope}.`,
      binaryNames: binary.map(({ name }) => name),
    });
    return `filter ${wanted} did not match: the message has ${found}`;
  }

  #passes(filter: FilterPolicy, text: string, budget: StepBudget): boolean {
    budget.spend(filter.paths.length);
    const values = this.#valuesFor(filter, text, budget);
    return values !== undefined && satisfies(filter, values, this.#hasKeys(filter), budget);
  }

  #hasKeys({ scope }: FilterPolicy): boolean {
    return scope === 'attributes' ? this.#attributes.length > 0 : this.#bodyHasKeys;
  }

  /** The values under each path of the filter. Undefined for a body that is not a JSON object. */
  #valuesFor(
    filter: FilterPolicy,
    text: string,
    budget: StepBudget,
  ): readonly (readonly Leaf[] | undefined)[] | undefined {
    if (filter.scope === 'attributes') {
      const byName = (this.#byName ??= valuesByName(this.#attributes));
      return filter.paths.map((path) => byName.get(path));
    }
    const body = this.#bodyOf(text);
    if (!isObject(body)) return undefined;
    const byPath = (this.#byPath ??= new Map<string, readonly Leaf[] | undefined>());
    const missing = filter.paths.filter((path) => !byPath.has(path));
    if (missing.length > 0) {
      const found = bodyValues(body, missing, budget);
      for (const [index, path] of missing.entries()) byPath.set(path, found[index]);
    }
    return filter.paths.map((path) => byPath.get(path));
  }

  #bodyOf(text: string): unknown {
    if (this.#bodyText !== text) {
      const body = parseFiltered(text);
      this.#bodyText = text;
      this.#body = holdParsed(body, text, parseFiltered);
      this.#bodyHasKeys = isObject(body) && Object.keys(body).length > 0;
      this.#byPath = undefined;
    }
    return this.#body?.();
  }
}

/** Undefined for text that is not JSON. Throws InvalidParameter at a limit. */
function parseFiltered(given: string): unknown {
  const text = withoutByteOrderMark(given);
  const json = readBodyJson(text, { depthMax: Infinity });
  if (!(json instanceof TooComplex)) return markLongNumbers(json, text);
  throw invalidSnsParameter(
    `Message Reason: Cannot match the message against the topic's filter policies: its JSON ${json.reason}.`,
  );
}

function budgetFor(attributes: readonly MessageAttribute[], text: string): StepBudget {
  return filterBudget(
    1,
    attributes.reduce((sum, { value }) => sum + value.length, text.length),
  );
}

/** The steps for matching this many messages, which have `chars` characters together. */
export function filterBudget(messages: number, chars: number): StepBudget {
  return new StepBudget(Math.min(STEPS_BASE * messages + STEPS_PER_CHAR * chars, FILTER_STEPS_MAX));
}

/** Skips binary attributes and expands arrays into their elements. */
function valuesByName(attributes: readonly MessageAttribute[]): Map<string, readonly Leaf[]> {
  const out = new Map<string, readonly Leaf[]>();
  for (const { name, dataType, value } of attributes) {
    if (typeof value !== 'string') continue;
    if (dataType === 'String.Array' || dataType === 'Number.Array') {
      const leaves: Leaf[] = [];
      addLeaves(leaves, parseFiltered(value));
      out.set(name, leaves);
    } else out.set(name, [dataType.startsWith('Number') ? comparableLeaf(numberOrMarked(value)) : value]);
  }
  return out;
}

/** Appends a scalar, or all the scalars of an array at any depth. */
function addLeaves(out: Leaf[], value: unknown, budget?: StepBudget): void {
  const rest: unknown[] = [value];
  while (rest.length > 0) {
    const one = rest.pop();
    budget?.spend(1);
    if (Array.isArray(one)) {
      for (const element of one as readonly unknown[]) rest.push(element);
    } else if (one !== undefined && !isObject(one)) {
      out.push(comparableLeaf(one as Leaf));
    }
  }
}

/** A path that matches so far, and the offset of its unmatched remainder. */
interface Trail {
  readonly index: number;
  readonly path: string;
  readonly at: number;
}

/**
 * Finds the body's scalars under each path. A dot in a path matches either nesting or a literal dot in a key,
 * and arrays along the way are searched. Only the parts of the body that a path leads to are visited.
 */
function bodyValues(
  body: unknown,
  paths: readonly string[],
  budget: StepBudget,
): (readonly Leaf[] | undefined)[] {
  const found: (Leaf[] | undefined)[] = paths.map(() => undefined);
  const start = paths.map((path, index): Trail => ({ index, path, at: 0 }));
  const rest: { readonly node: unknown; readonly trails: readonly Trail[] }[] = [
    { node: body, trails: start },
  ];
  for (let next = rest.pop(); next !== undefined; next = rest.pop()) {
    const { node, trails } = next;
    budget.spend(VISIT_STEPS);
    if (Array.isArray(node)) {
      for (const element of node as readonly unknown[]) rest.push({ node: element, trails });
      continue;
    }
    if (!isObject(node)) continue;
    for (const [key, value] of Object.entries(node)) {
      budget.spend(VISIT_STEPS + trails.length * (1 + (key.length >> 4)));
      const on: Trail[] = [];
      for (const { index, path, at } of trails) {
        if (!path.startsWith(key, at)) continue;
        const end = at + key.length;
        if (end === path.length) addLeaves((found[index] ??= []), value, budget);
        else if (path.charCodeAt(end) === DOT) on.push({ index, path, at: end + 1 });
      }
      if (on.length > 0) rest.push({ node: value, trails: on });
    }
  }
  return found;
}

const DOT = '.'.charCodeAt(0);
