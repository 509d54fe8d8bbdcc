import { ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { creatorRegion } from '../../shared/namespaces.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { isRuleSchedule } from '../../event-model/timing/expression.ts';
import { toChangeRule } from '../access.ts';
import { busWithKey } from '../buses.ts';
import { ARN, checked, DESCRIPTION } from '../constraints.ts';
import { RuleStateShape, ScheduleExpressionShape } from '../../models/gen/events.ts';
import { invalid } from '../../shared/events-errors.ts';
import { isDefaultBus, partsOfRuleKey, ruleArn } from '../../event-model/events/names.ts';
import { changing } from '../operation.ts';
import { checkPattern } from '../patterns/pattern.ts';
import { RULE_KIND, type RuleRecord } from '../../event-model/events/records.ts';
import { namedRuleKey, ruleCreation, ruleToChange, scheduledAtOf, updateRule } from '../rules.ts';
import { readTags } from '../tags.ts';
import { checkRuleStrictly, checkTagsStrictly } from '../strict-checks.ts';

/** PutRule: creates a rule, or replaces all of it but its targets and tags. */
export const putRule = changing('PutRule', toChangeRule('Name'), async (call) => {
  const { services, input } = call;
  const { broker, config, clock } = services;
  const key = namedRuleKey(call, 'Name');
  const { bus: busKey, name } = partsOfRuleKey(key);
  const given = checked(input, (the) => ({
    // Terraform and other tools send an empty text for what is not set.
    pattern: optionalText(input, 'EventPattern') || undefined,
    schedule: the.optional('ScheduleExpression', ScheduleExpressionShape) || undefined,
    state: (the.optional('State', RuleStateShape) ?? 'ENABLED') as RuleRecord['state'],
    description: the.optional('Description', DESCRIPTION),
    roleArn: the.optional('RoleArn', ARN),
  }));
  const bus = busWithKey(call, busKey);
  const { pattern, schedule } = given;
  if ((pattern ?? schedule) === undefined)
    throw invalid('Parameter(s) EventPattern or ScheduleExpression must be specified.');
  if (pattern !== undefined) checkPattern(pattern);
  if (schedule !== undefined && !isDefaultBus(busKey))
    throw invalid('ScheduleExpression is supported only on the default event bus.');
  if (schedule !== undefined && !isRuleSchedule(schedule))
    throw invalid('Parameter ScheduleExpression is not valid.');
  const before = broker.registry.get(RULE_KIND, key) && ruleToChange(call, key);
  checkRuleStrictly(services, key, pattern, before?.value);
  const fields = { ...given, scheduledAt: scheduledAtOf(clock.now(), before?.value, schedule) };
  if (before !== undefined) await updateRule(services, before, fields);
  else
    await broker.change(
      ruleCreation(services, bus, name, {
        ...fields,
        targets: [],
        owner: ownerFor(call.client),
        tags: checkTagsStrictly(services, `rule ${key}`, readTags(input)),
        ...creatorRegion(config),
      }),
    );
  return { RuleArn: ruleArn(config, key) };
});
