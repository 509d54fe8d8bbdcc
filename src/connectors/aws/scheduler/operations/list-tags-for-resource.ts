import { onGroup } from '../access.js';
import { requireGroup, taggedGroup } from '../store.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const listTagsForResource: ServiceOperation = {
  name: 'ListTagsForResource',
  access: onGroup('any', 'none', taggedGroup),
  run(call) {
    const { tags } = requireGroup(call, taggedGroup(call)).value;
    return { Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) };
  },
};
