// Joins the lists that several files, or several uses of one flag, give for one setting.
import { isDeepStrictEqual } from 'node:util';
import type { Problem } from '../../input/files/problem.ts';
import { readEntries } from '../../ops/config/read-value.ts';
import type { NamedValue } from '../../ops/config/rival-names.ts';
import type { Setting } from '../../ops/config/setting.ts';
import { identifierOf } from './entry-identity.ts';

/** An entry, with its place in the list that gave it. */
interface Entry {
  readonly list: NamedValue;
  readonly index: number;
  readonly written: unknown;
  readonly checked: unknown;
}

/**
 * One list with the entries of all `lists`, each of which keeps its name in messages. An entry that repeats one of an earlier list is
 * left out, and one that contradicts it is a problem. If a list is invalid, the result is that list, so that its errors are reported.
 */
export function joinLists(
  setting: Setting,
  [first, ...others]: readonly NamedValue[],
): NamedValue | undefined {
  if (first === undefined || others.length === 0) return first;
  const identify = identifierOf(setting);
  const joined: Entry[] = [];
  const earlier = new Map<string, Entry>();
  const problems: Problem[] = [];
  for (const list of [first, ...others]) {
    const read = (list.problems ?? []).length > 0 ? undefined : readEntries(setting, list.value);
    if (read === undefined) return list;
    const entries = read.checked.map((checked, index) => ({
      list,
      index,
      written: read.written[index],
      checked,
    }));
    for (const entry of entries) {
      const rival = earlier.get(identify(entry.checked));
      if (rival !== undefined && isDeepStrictEqual(rival.checked, entry.checked)) continue;
      if (rival !== undefined)
        problems.push({
          path: [joined.length],
          text: `is also declared by ${rival.list.nameOf([rival.index])}, with other contents. Keep one of the two, or make them the same`,
        });
      joined.push(entry);
    }
    for (const entry of entries) earlier.set(identify(entry.checked), entry);
  }
  return {
    value: joined.map(({ written }) => written),
    problems,
    nameOf([at, ...rest] = []) {
      const entry = typeof at === 'number' ? joined[at] : undefined;
      if (entry !== undefined) return entry.list.nameOf([entry.index, ...rest]);
      return [...new Set([first, ...others].map((list) => list.nameOf()))].join(' and ');
    },
  };
}
