import { onBus } from '../access.js';
import { namedBus } from '../buses.js';
import { namePrefixOf, requestedPage } from '../operation.js';
import { isRuleListed, rulesOf, shownRule } from '../rules.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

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
