import { operation } from '../../shared/calls/operation.js';
import { memberList, scalar, scalars, structure } from '../../wire/shape.js';
import { onTopic } from '../access.js';
import { taggedTopic } from '../topics/update-topic.js';
import type { TopicContext } from '../topics/topic-registry.js';

/** ListTagsForResource: the tags of a topic. */
export const listTagsForResource = operation<TopicContext>({
  name: 'ListTagsForResource',
  access: onTopic('any', 'none', 'ResourceArn'),
  input: structure({ ResourceArn: scalar }),
  output: structure({ Tags: memberList(scalars('Key', 'Value')) }),
  run(call) {
    const { tags } = taggedTopic(call).record;
    return { Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) };
  },
});
