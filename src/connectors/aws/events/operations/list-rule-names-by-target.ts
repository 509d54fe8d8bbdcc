import { onBus } from '../access.js';
import { namedBus } from '../buses.js';
import { ARN, checked } from '../constraints.js';
import { partsOfRuleKey } from '../../event-model/events/names.js';
import { requestedPage } from '../operation.js';
import { isRuleListed, rulesOf } from '../rules.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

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
