import { namespaceOf } from '../../shared/namespaces.js';
import { toDescribeRule } from '../access.js';
import { namedRuleKey, ruleWithKey, shownRule } from '../rules.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const describeRule: ServiceOperation = {
  name: 'DescribeRule',
  access: toDescribeRule('Name'),
  run(call) {
    const { config } = call.services;
    const rule = ruleWithKey(call, namedRuleKey(call, 'Name'));
    return { ...shownRule(config, rule), CreatedBy: namespaceOf(config, rule.key).accountId };
  },
};
