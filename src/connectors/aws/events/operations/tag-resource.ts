import { onTags } from '../access.ts';
import { changing } from '../operation.ts';
import { readTags, taggedResource } from '../tags.ts';
import { checkTagsStrictly } from '../strict-checks.ts';

export const tagResource = changing('TagResource', onTags('manage'), (call) => {
  const resource = taggedResource(call);
  const tags = readTags(call.input, resource.tags);
  return resource.store(
    checkTagsStrictly(call.services, String(call.input['ResourceARN']), tags, resource.tags),
  );
});
