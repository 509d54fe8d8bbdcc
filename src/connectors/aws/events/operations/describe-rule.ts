import { namespaceOf } from '../../shared/namespaces.ts';
import { toDescribeRule } from '../access.ts';
import { namedRuleKey, ruleWithKey, shownRule } from '../rules.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const describeRule: ServiceOperation = {
  name: 'DescribeRule',
  access: toDescribeRule('Name'),
  run(call) {
    const { config } = call.services;
    const rule = ruleWithKey(call, namedRuleKey(call, 'Name'));
    return { ...shownRule(config, rule), CreatedBy: namespaceOf(config, rule.key).accountId };
  },
};
