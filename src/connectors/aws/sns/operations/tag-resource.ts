import { operation } from '../../shared/calls/operation.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { checkTagCount, readTags } from '../topics/tags.ts';
import { taggedTopic, updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** TagResource: adds tags to a topic and overwrites the values of existing keys. */
export const tagResource = operation<TopicContext>({
  name: 'TagResource',
  access: onTopic('manage', 'effects', 'ResourceArn'),
  input: structure({ ResourceArn: scalar, Tags: memberList(scalars('Key', 'Value')) }),
  output: structure({}),
  async run(call) {
    const added = readTags(call.input);
    await updateTopic(call, taggedTopic, ({ record }) => {
      const tags = new Map([...Object.entries(record.tags), ...added]);
      checkTagCount(tags.size);
      return { ...record, tags: Object.fromEntries(tags) };
    });
    return {};
  },
});
