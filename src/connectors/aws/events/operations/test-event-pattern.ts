import { StepLimitError } from '../../../../base/step-budget.ts';
import { nothing } from '../../../kit/access/declarations.ts';
import { filterBudget } from '../../sns/filters/filter-values.ts';
import { checked } from '../constraints.ts';
import { invalid } from '../../shared/events-errors.ts';
import { compilePattern } from '../patterns/compile-pattern.ts';
import { EventFields } from '../patterns/event-fields.ts';
import { checkPattern, matches } from '../patterns/pattern.ts';
import { readEvent } from '../routing/event.ts';
import { checkPatternStrictly } from '../strict-checks.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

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
