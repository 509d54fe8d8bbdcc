import { toChangeRule } from '../access.ts';
import { changing } from '../operation.ts';
import { readTargets, withTargets } from '../rule-targets.ts';
import { namedRuleKey, ruleToChange, storeTargets } from '../rules.ts';

/** PutTargets: adds targets, and replaces those with the same id. It stores all of them or none. */
export const putTargets = changing('PutTargets', toChangeRule('Rule', readTargets), async (call) => {
  const given = readTargets(call.input);
  const rule = ruleToChange(call, namedRuleKey(call, 'Rule'));
  await storeTargets(call, rule, withTargets(call, rule.key, rule.value.targets, given));
  return { FailedEntryCount: 0, FailedEntries: [] };
});
