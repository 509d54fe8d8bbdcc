import { readBodyJson, readBodyObject, TooComplex } from '../../../base/body-json.ts';
import { Slice } from '../../../base/slices.ts';
import { JSON_DEPTH_MAX } from '../../../base/json-depth.ts';
import { StepLimitError } from '../../../base/step-budget.ts';
import { compilePattern, type EventPattern } from '../events/patterns/compile-pattern.ts';
import { EventFields } from '../events/patterns/event-fields.ts';
import { matches } from '../events/patterns/pattern.ts';
import { AttributeError } from '../sns/attribute-error.ts';
import { checkFilterPolicy, LAMBDA_PATTERNS } from '../sns/filters/filter-policy-check.ts';
import { filterBudget } from '../sns/filters/filter-values.ts';
import type { TriggerSettings } from '../config/triggers-schema.ts';
import type { SqsRecord } from './sqs-event.ts';

/** Whether the handler is to get a record. */
export type RecordFilter = (record: SqsRecord) => Promise<boolean>;

/** Compiles a trigger's patterns, which match as EventBridge's do. Throws an Error that starts with `place`. */
export function recordFilter({ filterCriteria }: TriggerSettings, place: string): RecordFilter | undefined {
  const patterns = filterCriteria?.filters.map(({ pattern }, i) =>
    compile(pattern, `${place}: filterCriteria.filters[${i}].pattern`),
  );
  if (patterns === undefined) return undefined;
  const slice = new Slice();
  return async (record) => {
    if (slice.mustQueue()) await slice.next();
    const body = record.body.trimStart();
    const json = body.startsWith('{') ? readBodyJson(body) : undefined;
    // A message that does not match is deleted, so one that exceeds a limit goes to the handler.
    if (json instanceof TooComplex) return true;
    const text = recordJson(record, json === undefined ? JSON.stringify(record.body) : body);
    const event = readBodyObject(text, { depthMax: JSON_DEPTH_MAX + 1 });
    if (event === undefined) return true;
    const fields = new EventFields(event, text, filterBudget(1, text.length));
    try {
      return patterns.some((pattern) => matches(pattern, fields));
    } catch (error) {
      if (error instanceof StepLimitError) return true;
      throw error;
    }
  };
}

/** A body that is a JSON object goes in as it was written, so that its numbers keep their digits. */
function recordJson({ body: _body, ...others }: SqsRecord, bodyJson: string): string {
  return `${JSON.stringify({ ...others, body: null }).slice(0, -'null}'.length)}${bodyJson}}`;
}

function compile(pattern: string, place: string): EventPattern {
  try {
    return compilePattern(checkFilterPolicy(pattern, 'body', LAMBDA_PATTERNS) || '{}');
  } catch (error) {
    if (!(error instanceof AttributeError)) throw error;
    throw new Error(`${place} is invalid: ${error.message.replace(/^FilterPolicy: /, '')}`, { cause: error });
  }
}
