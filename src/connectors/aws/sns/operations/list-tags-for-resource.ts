import { operation } from '../../shared/calls/operation.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { taggedTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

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
