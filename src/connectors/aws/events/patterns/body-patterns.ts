import { tryParseBoundedObject } from '../../../../base/json-depth.js';
import { StepLimitError } from '../../../../base/step-budget.js';
import { BrokerError } from '../../../../core/errors.js';
import type { PatternCompiler } from '../../../kit/resources/route-ends.js';
import { filterBudget } from '../../sns/filters/filter-values.js';
import { compilePattern } from './compile-pattern.js';
import { EventFields } from './event-fields.js';
import { checkPattern, explain, matches } from './pattern.js';

/** Event patterns for the body of any message. A match throws `invalid-argument` if it takes too many steps. */
export const compileBodyPattern: PatternCompiler = (text) => {
  try {
    checkPattern(text);
  } catch (cause) {
    throw new BrokerError('invalid-argument', `Invalid filter.body: ${(cause as Error).message}`, { cause });
  }
  const pattern = compilePattern(text);
  return (body) => {
    const bodyText = Buffer.from(body).toString();
    const json = tryParseBoundedObject(bodyText);
    if (json === undefined) return 'it is not a JSON object';
    try {
      const fields = new EventFields(json, bodyText, filterBudget(1, body.length));
      return matches(pattern, fields) ? undefined : explain(pattern, fields);
    } catch (error) {
      if (!(error instanceof StepLimitError)) throw error;
      throw new BrokerError(
        'invalid-argument',
        `Cannot match the body against the filter: ${error.message}.`,
      );
    }
  };
};
