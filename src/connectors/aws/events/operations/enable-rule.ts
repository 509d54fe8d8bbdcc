import { toChangeRule } from '../access.ts';
import { changing } from '../operation.ts';
import { namedRuleKey, ruleToChange, scheduledAtOf, updateRule } from '../rules.ts';

export const enableRule = changing('EnableRule', toChangeRule('Name'), async (call) => {
  const rule = ruleToChange(call, namedRuleKey(call, 'Name'));
  const scheduledAt = scheduledAtOf(call.services.clock.now(), rule.value, rule.value.schedule);
  if (rule.value.state === 'DISABLED')
    await updateRule(call.services, rule, { state: 'ENABLED', scheduledAt });
});
