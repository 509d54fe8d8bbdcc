import { onTags } from '../access.ts';
import { taggedResource } from '../tags.ts';
import type { ServiceOperation } from '../../shared/calls/operation.ts';

export const listTagsForResource: ServiceOperation = {
  name: 'ListTagsForResource',
  access: onTags('any'),
  run: (call) => ({
    Tags: Object.entries(taggedResource(call).tags).map(([Key, Value]) => ({ Key, Value })),
  }),
};
