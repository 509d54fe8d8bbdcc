import { textsOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { memberList, scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { taggedTopic, updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** UntagResource: ignores unknown keys. */
export const untagResource = operation<TopicContext>({
  name: 'UntagResource',
  access: onTopic('manage', 'effects', 'ResourceArn'),
  input: structure({ ResourceArn: scalar, TagKeys: memberList() }),
  output: structure({}),
  async run(call) {
    const gone = new Set(textsOf(call.input, 'TagKeys'));
    await updateTopic(call, taggedTopic, ({ record }) => ({
      ...record,
      tags: Object.fromEntries(Object.entries(record.tags).filter(([key]) => !gone.has(key))),
    }));
    return {};
  },
});
