import { markedNumberOf } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { isInOtherRegion } from '../../shared/lenience.ts';
import { SNS_PREFIX } from '../../shared/names.ts';
import type { Call } from '../../shared/calls/operation.ts';
import { compileFilter, type Condition, type Group } from '../filters/filter-policy.ts';
import { SNS_POINTS } from '../strict-points.ts';
import type { SubscriptionAttributes } from './subscription-attributes.ts';
import { deadLetterArnOf } from './subscription.ts';

const KEYS_MAX = 5;
const WILDCARD_POINTS_MAX = 100;
const BOUND_MAX = 1e9;

/** Checks those of a subscription's attributes that are new or changed. They must be valid. */
export function checkSubscriptionStrictly(
  call: Call,
  topic: string,
  attributes: SubscriptionAttributes,
  before: SubscriptionAttributes = {},
): void {
  const hit = (point: keyof typeof SNS_POINTS, problem: string): void => {
    call.services.strict.hit(
      SNS_POINTS[point],
      SNS_PREFIX + topic,
      `${problem} (a subscription to '${topic}').`,
      invalidSnsParameter,
    );
  };
  const arn = deadLetterArnOf(attributes);
  if (arn !== '' && arn !== deadLetterArnOf(before) && isInOtherRegion(call, arn))
    hit(
      'sns-dead-letter-queue-region',
      `RedrivePolicy: ${arn} must be in the region ${call.services.config.region}`,
    );
  const policy = attributes['FilterPolicy'];
  if (policy === undefined || policy === before['FilterPolicy']) return;
  const { paths, root } = compileFilter(policy, 'body');
  const conditions = conditionsOf(root);
  if (paths.length > KEYS_MAX)
    hit(
      'sns-filter-keys',
      `FilterPolicy: Filter policy can not have more than ${KEYS_MAX} keys, nested ones included`,
    );
  const points = conditions.reduce((sum, { rules }) => sum + wildcardPoints(rules), 0);
  if (points > WILDCARD_POINTS_MAX)
    hit(
      'sns-filter-wildcards',
      `FilterPolicy: Wildcard complexity too high: ${points} points, but ${WILDCARD_POINTS_MAX} are allowed`,
    );
  const terms = conditions.flatMap(({ rules }) =>
    rules.filter(isObject).flatMap((rule) => rule['numeric'] ?? []),
  );
  if (terms.some((term) => Math.abs(Number(markedNumberOf(term) ?? term)) > BOUND_MAX))
    hit('sns-filter-number', `FilterPolicy: A numeric bound must lie between -${BOUND_MAX} and ${BOUND_MAX}`);
}

function conditionsOf({ conditions, choices }: Group): readonly Condition[] {
  return [...conditions, ...choices.flat().flatMap(conditionsOf)];
}

/** A pattern with one star has 1 point, and one with more has 3. AWS multiplies a field's points by its number of patterns. */
function wildcardPoints(rules: readonly unknown[]): number {
  const points = rules.filter(isObject).flatMap(({ wildcard, 'anything-but': excluded }) => {
    if (typeof wildcard === 'string') return wildcard.split('*').length > 2 ? 3 : 1;
    return isObject(excluded) ? 1 : [];
  });
  return points.reduce((sum, one) => sum + one, 0) * points.length;
}
