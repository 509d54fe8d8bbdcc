import { createContext, Script } from 'node:vm';
import type { ExpansionBudget } from '../../../../input/files/expansion.ts';
import { ContentError } from '../../../../input/files/problem.ts';
import { notKnown } from '../../../../connectors/kit/not-known.ts';
import { fromPlain, type Value } from '../values.ts';

/** Terraform matches in linear time. JavaScript backtracks, so a search needs a deadline. */
const SEARCH_MS_MAX = 2_000;
const SEARCH_STEPS = 100;

const CLASSES: Readonly<Record<string, string>> = {
  alnum: 'a-zA-Z0-9',
  alpha: 'a-zA-Z',
  digit: '0-9',
  lower: 'a-z',
  upper: 'A-Z',
  space: String.raw`\s`,
  word: String.raw`\w`,
  xdigit: '0-9a-fA-F',
};

const timed = { script: new Script('search()'), context: createContext({}) };

/** Translates RE2's syntax. What has no translation is unknown, because JavaScript would read it as something else. */
function compile(pattern: string): RegExp {
  const unsupported = (): never => notKnown('a regular expression uses syntax that is not supported');
  const [prefix = '', flags = ''] = /^\(\?([ims]+)\)/.exec(pattern) ?? [];
  const source = pattern
    .slice(prefix.length)
    .replace(/\\.|\(\?P<|\[:(\^?\w+):\]/gs, (found, name?: string) => {
      if (name !== undefined) return Object.hasOwn(CLASSES, name) ? (CLASSES[name] ?? '') : unsupported();
      if (/^\\([pPQC]|x\{)/.test(found)) unsupported();
      return { '(?P<': '(?<', '\\A': '(?<![^])', '\\z': '(?![^])' }[found] ?? found;
    });
  try {
    return new RegExp(source, `g${flags}`);
  } catch {
    return unsupported();
  }
}

function search(pattern: string, text: string, budget: ExpansionBudget): RegExpExecArray[] {
  const expression = compile(pattern);
  const matches: RegExpExecArray[] = [];
  budget.spend(SEARCH_STEPS);
  timed.context['search'] = (): void => {
    for (const match of text.matchAll(expression)) {
      budget.spend(match.length);
      // RE2 has no empty match directly after another match.
      const last = matches.at(-1);
      if (match[0] !== '' || last === undefined || last.index + last[0].length < match.index)
        matches.push(match);
    }
  };
  try {
    timed.script.runInContext(timed.context, { timeout: SEARCH_MS_MAX });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    throw new ContentError(
      `a regular expression takes more than ${SEARCH_MS_MAX} ms. Simplify its repetitions`,
    );
  }
  return matches;
}

/** Each match is its text, the list of its groups, or the map of its named groups. */
export function matchesOf(pattern: string, text: string, budget: ExpansionBudget): Value[] {
  return search(pattern, text, budget).map((match) => {
    if (match.groups !== undefined) return fromPlain({ ...match.groups });
    return match.length > 1 ? fromPlain(match.slice(1)) : match[0];
  });
}

export function replaceMatches(
  pattern: string,
  text: string,
  replacement: string,
  budget: ExpansionBudget,
): string {
  let [result, end] = ['', 0];
  for (const match of search(pattern, text, budget)) {
    budget.spendChars(replacement.length);
    const expanded = replacement.replace(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, bare?: string, braced?: string) => {
      const name = bare ?? braced;
      const group =
        name === undefined ? '$' : ((/^\d+$/.test(name) ? match[Number(name)] : match.groups?.[name]) ?? '');
      budget.spendChars(group.length);
      return group;
    });
    result += text.slice(end, match.index) + expanded;
    end = match.index + match[0].length;
  }
  return result + text.slice(end);
}
