import { toDescribeRule } from '../access.ts';
import { requestedPage } from '../operation.ts';
import { namedRuleKey, ruleWithKey } from '../rules.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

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
