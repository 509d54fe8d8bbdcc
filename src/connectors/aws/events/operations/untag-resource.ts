import { textsOf } from '../../shared/calls/input.ts';
import { onTags } from '../access.ts';
import { changing } from '../operation.ts';
import { taggedResource } from '../tags.ts';

export const untagResource = changing('UntagResource', onTags('manage'), (call) => {
  const resource = taggedResource(call);
  const keys = new Set(textsOf(call.input, 'TagKeys'));
  return resource.store(Object.fromEntries(Object.entries(resource.tags).filter(([key]) => !keys.has(key))));
});
