import { toChangeRule } from '../access.ts';
import { invalid } from '../../shared/events-errors.ts';
import { changing } from '../operation.ts';
import { RULE_KIND } from '../../event-model/events/records.ts';
import { namedRuleKey, ruleToChange } from '../rules.ts';

/** DeleteRule: a missing rule is no error. */
export const deleteRule = changing('DeleteRule', toChangeRule('Name'), async (call) => {
  const { broker } = call.services;
  const key = namedRuleKey(call, 'Name');
  if (broker.registry.get(RULE_KIND, key) === undefined) return;
  const { value, version } = ruleToChange(call, key);
  if (value.targets.length > 0) throw invalid("Rule can't be deleted since it has targets.");
  await broker.change([{ do: 'remove', kind: RULE_KIND, key, expected: version }]);
});
