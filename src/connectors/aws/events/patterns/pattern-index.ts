import { isObject } from '../../../../base/json.ts';
import { isIpv6Address, type Condition } from '../../sns/filters/filter-policy.ts';
import type { Leaf } from '../../sns/filters/filter-rules.ts';
import type { EventPattern } from './compile-pattern.ts';
import type { EventFields } from './event-fields.ts';

/** A value or a prefix, of which a field must have one for a condition to hold. */
interface Key {
  readonly path: string;
  readonly value: Leaf;
  readonly isPrefix: boolean;
}

interface PathIndex {
  readonly exact: Map<Leaf, number[]>;
  readonly prefixes: Map<Leaf, number[]>;
  readonly prefixLengths: Set<number>;
}

/**
 * Finds the few patterns that an event may match. Each pattern is listed under one of its conditions that has only values and prefixes:
 * the one that the fewest other patterns share. A pattern without such a condition is a candidate for every event.
 */
export class PatternIndex {
  readonly #byPath = new Map<string, PathIndex>();
  readonly #unlisted: number[] = [];

  constructor(patterns: readonly EventPattern[]) {
    const options = patterns.map((pattern) => pattern.root.conditions.flatMap((one) => keysOf(pattern, one)));
    const nameOf = (key: Key): string => `${key.path} ${String(key.value)}`;
    const uses = new Map<string, number>();
    for (const name of options.flat(2).map(nameOf)) uses.set(name, (uses.get(name) ?? 0) + 1);
    const costOf = (keys: readonly Key[]): number =>
      Math.max(...keys.map((key) => uses.get(nameOf(key)) ?? 0));
    for (const [number, conditions] of options.entries()) {
      const [rarest] = conditions.toSorted((a, b) => costOf(a) - costOf(b));
      if (rarest === undefined) this.#unlisted.push(number);
      for (const key of rarest ?? []) this.#list(key, number);
    }
  }

  /** The positions of those patterns in the constructor's list, in order. */
  candidates(event: EventFields): readonly number[] {
    const found = new Set<number>();
    const add = (numbers: readonly number[] = []): void => {
      event.budget.spend(1 + numbers.length);
      for (const number of numbers) found.add(number);
    };
    for (const [path, { exact, prefixes, prefixLengths }] of this.#byPath) {
      for (const value of event.at(path).values) {
        add(exact.get(value));
        if (typeof value === 'string')
          for (const length of prefixLengths) add(prefixes.get(value.slice(0, length)));
      }
    }
    return found.size === 0 ? this.#unlisted : [...this.#unlisted, ...found].sort((a, b) => a - b);
  }

  #list({ path, value, isPrefix }: Key, number: number): void {
    const index = this.#byPath.get(path) ?? {
      exact: new Map<Leaf, number[]>(),
      prefixes: new Map<Leaf, number[]>(),
      prefixLengths: new Set<number>(),
    };
    this.#byPath.set(path, index);
    if (isPrefix) index.prefixLengths.add(String(value).length);
    const lists = isPrefix ? index.prefixes : index.exact;
    const list = lists.get(value);
    if (list === undefined) lists.set(value, [number]);
    else list.push(number);
  }
}

/** One list with the keys of a condition, or none if it can match in another way or be replaced. */
function keysOf({ paths, repeated }: EventPattern, condition: Condition): (readonly Key[])[] {
  if (repeated.has(condition.path) || condition.rules.some(isIpv6Address)) return [];
  const path = paths[condition.path] ?? '';
  const keys: Key[] = [];
  for (const rule of condition.rules) {
    if (!isObject(rule)) keys.push({ path, value: rule as Leaf, isPrefix: false });
    else if (typeof rule['prefix'] === 'string') keys.push({ path, value: rule['prefix'], isPrefix: true });
    else return [];
  }
  return [keys];
}
