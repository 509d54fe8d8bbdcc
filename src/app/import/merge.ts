import { isDeepStrictEqual } from 'node:util';
import { withLongIntegers } from '../../base/exact-json.ts';
import { isTable } from '../../input/schemas/read.ts';
import { readValue } from '../../ops/config/read-value.ts';
import type { Setting } from '../../ops/config/setting.ts';
import { identifierOf, identityOf, isResourceList } from '../sources/entry-identity.ts';

/** Hears of a place where the later value differs from the earlier one, and is not used. */
type OnConflict = (place: string) => void;

/**
 * Combines two valid values of a setting. Lists are joined, and entries for the same resource are merged field by field. Where both
 * give a value, the earlier one stays.
 */
export function mergeSetting(
  setting: Setting,
  earlier: unknown,
  later: unknown,
  onConflict: OnConflict,
): unknown {
  const normal = (value: unknown): unknown => readValue(setting, value).value;
  if (!Array.isArray(earlier) || !Array.isArray(later)) {
    if (!isDeepStrictEqual(normal(earlier), normal(later))) onConflict(setting.key);
    return earlier;
  }
  const normalEntry = (entry: unknown): unknown => (normal([entry]) as unknown[] | undefined)?.[0];
  const identifyChecked = identifierOf(setting);
  const identify = (entry: unknown): string => identifyChecked(normalEntry(entry));
  return joined(earlier, later, identify, (first, second, label) => {
    const place = `${setting.key} (${label})`;
    const both = merged(normalEntry(first), normalEntry(second), place, onConflict);
    if (isDeepStrictEqual(both, normalEntry(first))) return first;
    if (normalEntry(both) !== undefined) return both;
    // The two have fields that exclude each other.
    onConflict(place);
    return first;
  });
}

function joined(
  earlier: readonly unknown[],
  later: readonly unknown[],
  identify: (entry: unknown) => string,
  combine: (first: unknown, second: unknown, label: string) => unknown,
): unknown[] {
  const entries = [...earlier];
  const indexes = new Map(earlier.map((entry, index) => [identify(entry), index]));
  for (const entry of later) {
    const identity = identify(entry);
    const index = indexes.get(identity);
    if (index === undefined) entries.push(entry);
    else entries[index] = combine(entries[index], entry, identity);
  }
  return entries;
}

function merged(earlier: unknown, later: unknown, place: string, onConflict: OnConflict): unknown {
  if (earlier === undefined || later === undefined) return earlier ?? later;
  if (isTable(earlier) && isTable(later)) {
    const keys = Object.keys({ ...earlier, ...later });
    const both = Object.fromEntries(
      keys.map((key) => [key, merged(earlier[key], later[key], `${place}.${key}`, onConflict)]),
    );
    return withLongIntegers(both, later, earlier);
  }
  if (isResourceList(earlier) && isResourceList(later))
    return joined(earlier, later, identityOf, (first, second, label) =>
      merged(first, second, `${place} (${label})`, onConflict),
    );
  if (!isDeepStrictEqual(earlier, later)) onConflict(place);
  return earlier;
}
