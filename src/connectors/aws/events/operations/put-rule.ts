import { ownerFor } from '../../../kit/delivery/run-as-user.js';
import { creatorRegion } from '../../shared/namespaces.js';
import { optionalText } from '../../shared/calls/input.js';
import { isRuleSchedule } from '../../event-model/timing/expression.js';
import { toChangeRule } from '../access.js';
import { busWithKey } from '../buses.js';
import { ARN, checked, DESCRIPTION } from '../constraints.js';
import { RuleStateShape, ScheduleExpressionShape } from '../../models/gen/events.js';
import { invalid } from '../../shared/events-errors.js';
import { isDefaultBus, partsOfRuleKey, ruleArn } from '../../event-model/events/names.js';
import { changing } from '../operation.js';
import { checkPattern } from '../patterns/pattern.js';
import { RULE_KIND, type RuleRecord } from '../../event-model/events/records.js';
import { namedRuleKey, ruleCreation, ruleToChange, scheduledAtOf, updateRule } from '../rules.js';
import { readTags } from '../tags.js';
import { checkRuleStrictly, checkTagsStrictly } from '../strict-checks.js';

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
