import { toDescribeRule } from '../access.js';
import { requestedPage } from '../operation.js';
import { namedRuleKey, ruleWithKey } from '../rules.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const listTargetsByRule: ServiceOperation = {
  name: 'ListTargetsByRule',
  access: toDescribeRule('Rule'),
  async run(call) {
    const key = namedRuleKey(call, 'Rule');
    const { targets } = ruleWithKey(call, key).value;
    await call.services.placement.confirmed(key);
    const { items, nextToken } = requestedPage(call, {
      from: () => targets,
      keyOf: (target) => String(targets.indexOf(target)),
    });
    return { Targets: items, NextToken: nextToken };
  },
};
