import { onGroup } from '../access.ts';
import { requireGroup, taggedGroup } from '../store.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const listTagsForResource: ServiceOperation = {
  name: 'ListTagsForResource',
  access: onGroup('any', 'none', taggedGroup),
  run(call) {
    const { tags } = requireGroup(call, taggedGroup(call)).value;
    return { Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) };
  },
};
