import { of } from '../../../../transport/amqp10/types/value.ts';
import { sortedRules } from '../../entities/rule-lists.ts';
import type { ManagementOperation } from '../request.ts';
import { subscriptionAt, writeRule } from '../rule-descriptions.ts';

export const enumerateRules: ManagementOperation = {
  // An empty page has the status 200 too, because the .NET SDK takes any other for an error.
  async run({ endpoint }, request) {
    const skip = request.count('skip', 0);
    const page = sortedRules(subscriptionAt(endpoint)).slice(skip, skip + request.count('top', 1));
    return { rules: of.list(page.map((rule) => of.stringMap({ 'rule-description': writeRule(rule) }))) };
  },
};
