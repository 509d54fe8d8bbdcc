import { BoundedRegex, listBudget } from '../../../base/regex/bounded-regex.ts';
import { StepLimitError } from '../../../base/step-budget.ts';
import { OWN_TEXTS } from '../error-texts.ts';
import { NATIVE_LIMITS } from '../limits.ts';

/** The names that equal `search` or match it as a regular expression, or that contain it if it is not one. A string is an error text. */
export function searched(names: readonly string[], search: string): readonly string[] | string {
  if (search.length > NATIVE_LIMITS.searchLengthMax) return OWN_TEXTS.searchTooLong;
  try {
    const pattern = new BoundedRegex(search, 'u');
    const budget = listBudget(names.length);
    return names.filter((name) => name === search || pattern.testWithin(name, budget));
  } catch (caught) {
    if (caught instanceof SyntaxError) return names.filter((name) => name.includes(search));
    if (caught instanceof StepLimitError) return OWN_TEXTS.searchTooSlow;
    throw caught;
  }
}
