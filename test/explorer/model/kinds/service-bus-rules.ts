/* The filters and actions of Service Bus. */
import type { Resource, Settings } from '../../script.ts';
import { assume, findAttribute, matches, type Copy } from '../copy.ts';
import { FILTERS, filtersIn } from '../filters.ts';
import type { Dice } from '../model.ts';

export const SET_SUBJECT = 'changed';

/** The name of each field in a correlation filter, and a value that some messages have. */
const CORRELATIONS = {
  id: ['messageId', 'same'],
  correlationId: ['correlationId', 'c'],
  contentType: ['contentType', 'application/x-thing'],
  replyTo: ['replyTo', 'replies'],
  subject: ['label', 'paid'],
  key: ['sessionId', 'k1'],
  attributes: ['properties', { colour: 'red', size: 'xl' }],
} as const;

export const CORRELATED_FIELDS = Object.keys(CORRELATIONS) as (keyof typeof CORRELATIONS)[];

export const generateRule = (dice: Dice): Settings => ({
  filter: dice.pick(filtersIn('sql')),
  correlates: dice.maybe('attributes', ...CORRELATED_FIELDS),
  transforms: dice.maybe(true),
});

export function defineRule({ name, filter, correlates, transforms }: Resource): object {
  return {
    name,
    ...(correlates
      ? { correlationFilter: Object.fromEntries<unknown>([CORRELATIONS[correlates]]) }
      : { sqlFilter: filter ? FILTERS[filter].sql : '1 = 1' }),
    action: transforms && `SET colour = 'green'; SET sys.Label = '${SET_SUBJECT}'`,
  };
}

/** Whether the rule matches. Comparing text with a number is an error. */
export function judge({ filter, correlates }: Resource, copy: Copy): boolean | 'error' {
  if (correlates === 'attributes') return matches('both', copy);
  if (correlates) {
    assume(copy.hops < 2 || copy[correlates] !== undefined, 'the property is known');
    return copy[correlates] === CORRELATIONS[correlates][1];
  }
  const total = findAttribute(copy, 'total');
  return filter && FILTERS[filter].sql!.includes('total') && total && total[2] === undefined
    ? 'error'
    : matches(filter, copy);
}
