import { stringifyExactJson } from '../../../base/exact-json.ts';
import { asText } from '../../../input/files/scalars.ts';
import { isTable, type Table } from '../../../input/schemas/read.ts';
import { listOf, tableOf, unresolved } from './intrinsics.ts';

/** Whether a key holds a filter or its scope, however it is spelt and wherever it stands. */
export function isFilterKey(key: string): boolean {
  return /filter/i.test(key);
}

/** The first key of a filter in `given` that has a value and is not in `kept`. */
export function lostFilterKey(given: Table, kept: Table = {}): string | undefined {
  const hasValue = (key: string): boolean => asText(given[key] ?? '') !== '';
  return Object.keys(given).find((key) => isFilterKey(key) && hasValue(key) && !Object.hasOwn(kept, key));
}

/** The reason to skip a whole subscription or trigger whose filter cannot be imported. */
export function unfiltered(key: string): string {
  return `${key} cannot be imported, and without its filter it would deliver the wrong messages`;
}

/** A trigger's `filterCriteria` for the `FilterCriteria` of a template. Throws Unresolved if they have another shape. */
export function filterCriteriaOf(criteria: unknown): Table | undefined {
  if (criteria === undefined || criteria === null) return undefined;
  if (!isTable(criteria) || Object.keys(criteria).some((key) => key !== 'Filters'))
    unresolved(unfiltered('FilterCriteria'));
  const filters = listOf(criteria['Filters']).map((filter) => {
    const { Pattern } = tableOf(filter);
    return { pattern: asText(Pattern) ?? stringifyExactJson(Pattern) };
  });
  return filters.length === 0 ? undefined : { filters };
}
