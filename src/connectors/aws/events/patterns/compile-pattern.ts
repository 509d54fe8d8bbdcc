import { markLongNumbers } from '../../../../base/exact-json.ts';
import { AttributeError } from '../../sns/attribute-error.ts';
import { checkFilterPolicy, EVENT_PATTERNS } from '../../sns/filters/filter-policy-check.ts';
import {
  alternativesOf,
  compileCondition,
  indexOf,
  type Condition,
  type FilterPolicy,
  type Group,
} from '../../sns/filters/filter-policy.ts';
import { compactJson, membersOf } from '../../shared/json-path.ts';

/** A compiled event pattern. As on AWS, a later condition on a field replaces an earlier one, unless they are alternatives. */
export interface EventPattern extends FilterPolicy {
  /** The paths with conditions that can replace each other. */
  readonly repeated: ReadonlySet<number>;
  /** The place of each condition in the pattern's text. */
  readonly order: ReadonlyMap<Condition, number>;
}

interface Compilation {
  readonly paths: Map<string, number>;
  readonly order: Map<Condition, number>;
}

/** `text` must have passed `checkPattern`. It is read as text, because `JSON.parse` keeps only the last of two equal keys. */
export function compilePattern(text: string): EventPattern {
  const compilation: Compilation = { paths: new Map(), order: new Map() };
  const root = compileGroup(compactJson(text), '', compilation);
  const repeated = new Set<number>();
  collectPaths(root, repeated);
  return { scope: 'body', paths: [...compilation.paths.keys()], root, repeated, order: compilation.order };
}

function compileGroup(json: string, above: string, compilation: Compilation): Group {
  const conditions: Condition[] = [];
  const choices: (readonly Group[])[] = [];
  for (const [quotedKey, text] of usableMembers(json)) {
    const key = JSON.parse(quotedKey) as string;
    const path = above === '' ? key : `${above}.${key}`;
    if (text.startsWith('{')) {
      const inner = compileGroup(text, path, compilation);
      conditions.push(...inner.conditions);
      choices.push(...inner.choices);
      continue;
    }
    const rules = markLongNumbers(JSON.parse(text) as readonly unknown[], text);
    if (alternativesOf(key, rules) === undefined) {
      const condition = compileCondition(rules, indexOf(compilation.paths, path), true);
      compilation.order.set(condition, compilation.order.size);
      conditions.push(condition);
    } else choices.push(Array.from(membersOf(text), ([, one]) => compileGroup(one, above, compilation)));
  }
  return { conditions, choices };
}

/** `checkPattern` sees only the last member with each key, so an earlier one counts only if it is valid too. */
function usableMembers(json: string): readonly (readonly [string, string])[] {
  const members = [...membersOf(json)];
  const last = new Map(members);
  return members.filter(([key, text]) => last.get(key) === text || isValid(`{${key}:${text}}`));
}

function isValid(pattern: string): boolean {
  try {
    checkFilterPolicy(pattern, 'body', EVENT_PATTERNS);
    return true;
  } catch (error) {
    if (error instanceof AttributeError) return false;
    throw error;
  }
}

/** Returns the paths of a group, and adds those that two of its parts have to `repeated`. */
function collectPaths({ conditions, choices }: Group, repeated: Set<number>): readonly number[] {
  const ofChoices = choices.flatMap((choice) => [
    ...new Set(choice.flatMap((alternative) => collectPaths(alternative, repeated))),
  ]);
  const paths = new Set<number>();
  for (const path of [...conditions.map((condition) => condition.path), ...ofChoices]) {
    if (paths.has(path)) repeated.add(path);
    paths.add(path);
  }
  return [...paths];
}
