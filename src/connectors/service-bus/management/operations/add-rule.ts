import { withRule } from '../../entities/rule-lists.ts';
import type { ManagementOperation } from '../request.ts';
import { readRule, subscriptionAt } from '../rule-descriptions.ts';

export const addRule: ManagementOperation = {
  async run({ peer, endpoint }, request) {
    const { path } = subscriptionAt(endpoint);
    const rule = readRule(request, peer.context.clock.now());
    await peer.shared.entities.update(endpoint.client, path, (entity) => ({ rules: withRule(entity, rule) }));
    return {};
  },
};
