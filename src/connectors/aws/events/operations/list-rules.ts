import { onBus } from '../access.ts';
import { namedBus } from '../buses.ts';
import { namePrefixOf, requestedPage } from '../operation.ts';
import { isRuleListed, rulesOf, shownRule } from '../rules.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const listRules: ServiceOperation = {
  name: 'ListRules',
  access: onBus('any'),
  run(call) {
    const { services } = call;
    const { items, nextToken } = requestedPage(call, {
      ...rulesOf(services, namedBus(call).key, namePrefixOf(call)),
      includes: (rule) => isRuleListed(call, rule),
    });
    return { Rules: items.map((rule) => shownRule(services.config, rule)), NextToken: nextToken };
  },
};
