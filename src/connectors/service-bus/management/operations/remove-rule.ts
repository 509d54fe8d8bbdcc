import { as } from '../../../../transport/amqp10/types/value.ts';
import { withoutRule } from '../../entities/rule-lists.ts';
import type { ManagementOperation } from '../request.ts';
import { subscriptionAt } from '../rule-descriptions.ts';

export const removeRule: ManagementOperation = {
  async run({ peer, endpoint }, request) {
    const { path } = subscriptionAt(endpoint);
    const name = request.required('rule-name', as.text);
    await peer.shared.entities.update(endpoint.client, path, (entity) => ({
      rules: withoutRule(entity, name),
    }));
    return {};
  },
};
