import { onBus } from '../access.ts';
import { namedBus } from '../buses.ts';
import { ARN, checked } from '../constraints.ts';
import { partsOfRuleKey } from '../../event-model/events/names.ts';
import { requestedPage } from '../operation.ts';
import { isRuleListed, rulesOf } from '../rules.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const listRuleNamesByTarget: ServiceOperation = {
  name: 'ListRuleNamesByTarget',
  access: onBus('any'),
  run(call) {
    const arn = checked(call.input, (the) => the.text('TargetArn', ARN));
    const { items, nextToken } = requestedPage(call, {
      ...rulesOf(call.services, namedBus(call).key),
      includes: (rule) => isRuleListed(call, rule) && rule.value.targets.some(({ Arn }) => Arn === arn),
    });
    return { RuleNames: items.map(({ key }) => partsOfRuleKey(key).name), NextToken: nextToken };
  },
};
