import { textsOf } from '../../shared/calls/input.js';
import { operation } from '../../shared/calls/operation.js';
import { memberList, scalar, structure } from '../../wire/shape.js';
import { onTopic } from '../access.js';
import { taggedTopic, updateTopic } from '../topics/update-topic.js';
import type { TopicContext } from '../topics/topic-registry.js';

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
