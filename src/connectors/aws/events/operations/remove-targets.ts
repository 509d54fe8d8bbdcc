import { textsOf } from '../../shared/calls/input.ts';
import { toChangeRule } from '../access.ts';
import { checked } from '../constraints.ts';
import { TargetIdListShape } from '../../models/gen/events.ts';
import { changing } from '../operation.ts';
import { namedRuleKey, ruleToChange, storeTargets, updateRule } from '../rules.ts';

/** RemoveTargets: an unknown id is no error. The events that wait for a removed target are still delivered. */
export const removeTargets = changing('RemoveTargets', toChangeRule('Rule'), async (call) => {
  const ids = textsOf(call.input, 'Ids');
  checked(call.input, (the) => the.size('Ids', ids, TargetIdListShape));
  const rule = ruleToChange(call, namedRuleKey(call, 'Rule'));
  const targets = rule.value.targets.filter(({ Id }) => !ids.includes(Id));
  // Removing one target must not resume the others of a paused rule.
  await (targets.length === 0
    ? storeTargets(call, rule, targets)
    : updateRule(call.services, rule, { targets }));
  return { FailedEntryCount: 0, FailedEntries: [] };
});
