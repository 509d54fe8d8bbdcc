import { toDescribeRule } from '../access.js';
import { requestedPage } from '../operation.js';
import { namedRuleKey, ruleWithKey } from '../rules.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const listTargetsByRule: ServiceOperation = {
  name: 'ListTargetsByRule',
  access: toDescribeRule('Rule'),
  run(call) {
    const { targets } = ruleWithKey(call, namedRuleKey(call, 'Rule')).value;
    const { items, nextToken } = requestedPage(call, {
      from: () => targets,
      keyOf: (target) => String(targets.indexOf(target)),
    });
    return { Targets: items, NextToken: nextToken };
  },
};
