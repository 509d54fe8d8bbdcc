import { keepingNumbers, stringifyExactJson } from '../../../base/exact-json.ts';
import { tryParseBoundedObject } from '../../../base/json-depth.ts';
import { isObject } from '../../../base/json.ts';
import { AwsError } from '../wire/error.ts';
import { EVENTS_ERRORS, invalid } from '../shared/events-errors.ts';

/* A bus's policy is stored and shown, but not enforced. */

const POLICY_CHARS_MAX = 10_240;

type Statement = Readonly<Record<string, unknown>>;

export function statementsOf(policy: string | undefined): readonly Statement[] {
  return [keepingNumbers(tryParseBoundedObject(policy ?? ''), policy ?? '')?.['Statement']]
    .flat()
    .filter(isObject);
}

/** Undefined if there are no statements. */
export function policyWith(statements: readonly Statement[]): string | undefined {
  return statements.length === 0
    ? undefined
    : checkedPolicy(stringifyExactJson({ Version: '2012-10-17', Statement: statements }));
}

export function checkedPolicy(text: string): string {
  if (text.length > POLICY_CHARS_MAX)
    throw new AwsError(
      EVENTS_ERRORS.policyTooLong,
      `The policy must not be longer than ${POLICY_CHARS_MAX} characters.`,
    );
  if (statementsOf(text).length === 0)
    throw invalid('Parameter Policy is not valid. Reason: It must be a JSON object with statements.');
  return text;
}
