import { Slice } from '../../../base/slices.js';
import { tryParseBoundedObject } from '../../../base/json-depth.js';
import { AttributeError } from '../sns/attribute-error.js';
import { checkFilterPolicy, LAMBDA_PATTERNS } from '../sns/filters/filter-policy-check.js';
import { compileFilter, type FilterPolicy } from '../sns/filters/filter-policy.js';
import { FilterValues } from '../sns/filters/filter-values.js';
import { AwsError } from '../wire/error.js';
import type { TriggerSettings } from './schema.js';
import type { SqsRecord } from './sqs-event.js';

/** Whether the handler is to get a record. */
export type RecordFilter = (record: SqsRecord) => Promise<boolean>;

/** Compiles a trigger's patterns, which have the syntax of Lambda's event filters. Throws an Error that starts with `place`. */
export function recordFilter({ filterCriteria }: TriggerSettings, place: string): RecordFilter | undefined {
  const policies = filterCriteria?.filters.map(({ pattern }, i) =>
    compile(pattern, `${place}: filterCriteria.filters[${i}].pattern`),
  );
  if (policies === undefined) return undefined;
  const slice = new Slice();
  return async (record) => {
    if (slice.mustQueue()) await slice.next();
    const text = JSON.stringify({ ...record, body: tryParseBoundedObject(record.body) ?? record.body });
    const values = new FilterValues([]);
    try {
      return policies.some((policy) => values.passes(policy, text));
    } catch (error) {
      // The message is too costly to match. It goes to the handler, because a message that does not match is deleted.
      if (error instanceof AwsError) return true;
      throw error;
    }
  };
}

function compile(pattern: string, place: string): FilterPolicy {
  try {
    return compileFilter(checkFilterPolicy(pattern, 'body', LAMBDA_PATTERNS) || '{}', 'body');
  } catch (error) {
    if (!(error instanceof AttributeError)) throw error;
    throw new Error(`${place} is invalid: ${error.message.replace(/^FilterPolicy: /, '')}`, { cause: error });
  }
}
