import { refuseProblem } from '../errors.ts';
import { FILTER_LEVELS_MAX } from './filter-tree.ts';
import { filterProblem, hasWildcards, parseFilter, textProblem } from './filters.ts';

/** Throws `invalid-argument`. */
export function requireUsableFilter(text: string, { isShareAllowed = true } = {}): void {
  const { group, filter } = parseFilter(text);
  const isTooDeep =
    hasWildcards(filter) && filter.split('/', FILTER_LEVELS_MAX + 1).length > FILTER_LEVELS_MAX;
  refuseProblem('topic filter', text, textProblem(text, filterProblem));
  if (isTooDeep)
    refuseProblem('topic filter', text, `has wildcards and more than ${FILTER_LEVELS_MAX} levels`);
  if (group !== undefined && !isShareAllowed)
    refuseProblem('topic filter', text, 'cannot begin with $share/ here');
}
