import { toChangeRule } from '../access.ts';
import { changing } from '../operation.ts';
import { namedRuleKey, ruleToChange, updateRule } from '../rules.ts';

export const disableRule = changing('DisableRule', toChangeRule('Name'), (call) =>
  updateRule(call.services, ruleToChange(call, namedRuleKey(call, 'Name')), { state: 'DISABLED' }),
);
