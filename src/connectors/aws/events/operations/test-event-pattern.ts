import { StepLimitError } from '../../../../base/step-budget.js';
import { nothing } from '../../../kit/access/declarations.js';
import { filterBudget } from '../../sns/filters/filter-values.js';
import { checked } from '../constraints.js';
import { invalid } from '../../shared/events-errors.js';
import { compilePattern } from '../patterns/compile-pattern.js';
import { EventFields } from '../patterns/event-fields.js';
import { checkPattern, matches } from '../patterns/pattern.js';
import { readEvent } from '../routing/event.js';
import { checkPatternStrictly } from '../strict-checks.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

const REQUIRED_FIELDS = ['account', 'source', 'time', 'region', 'detail-type'];

export const testEventPattern: ServiceOperation = {
  name: 'TestEventPattern',
  access: { needs: nothing('It uses only what the request holds.'), audit: 'none' },
  run({ input, services }) {
    const [pattern, text] = checked(
      input,
      (the) =>
        [the.text('EventPattern', { max: Infinity }), the.text('Event', { max: 1024 * 1024 })] as const,
    );
    checkPattern(pattern);
    checkPatternStrictly(services, 'TestEventPattern', pattern);
    const event = readEvent(text);
    if (event === undefined || !REQUIRED_FIELDS.every((name) => name in event.fields()))
      throw invalid('Parameter Event is not valid.');
    try {
      return {
        Result: matches(
          compilePattern(pattern),
          new EventFields(event.fields(), text, filterBudget(1, text.length)),
        ),
      };
    } catch (error) {
      throw error instanceof StepLimitError
        ? invalid(`Cannot match the event against the pattern: ${error.message}.`)
        : error;
    }
  },
};
