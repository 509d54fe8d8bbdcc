import { textsOf } from '../../shared/calls/input.js';
import { onTags } from '../access.js';
import { changing } from '../operation.js';
import { taggedResource } from '../tags.js';

export const untagResource = changing('UntagResource', onTags('manage'), (call) => {
  const resource = taggedResource(call);
  const keys = new Set(textsOf(call.input, 'TagKeys'));
  return resource.store(Object.fromEntries(Object.entries(resource.tags).filter(([key]) => !keys.has(key))));
});
