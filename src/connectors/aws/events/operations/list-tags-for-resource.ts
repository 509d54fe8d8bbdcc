import { onTags } from '../access.js';
import { taggedResource } from '../tags.js';
import type { ServiceOperation } from '../../shared/calls/operation.js';

export const listTagsForResource: ServiceOperation = {
  name: 'ListTagsForResource',
  access: onTags('any'),
  run: (call) => ({
    Tags: Object.entries(taggedResource(call).tags).map(([Key, Value]) => ({ Key, Value })),
  }),
};
