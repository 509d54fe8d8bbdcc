import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { FixedFields } from '../../../kit/declared/declared-kinds.ts';
import { isSameState } from '../../../kit/declared/states.ts';
import { textMapOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { archivedMs } from '../archive/archive.ts';
import { topicOf } from '../arn.ts';
import { setTopicAttributes } from '../operations/set-topic-attributes.ts';
import { readTags } from './tags.ts';
import { checkTopicName, readTopicAttributes } from './topic-attributes.ts';
import { allowsLargeMessages, checkLargeMessageSubscriptions } from './topic-limits.ts';
import type { Topic, TopicContext, TopicRecord } from './topic-registry.ts';
import { updateTopic } from './update-topic.ts';

/** Gives a topic exactly these `Attributes` and `Tags` in one change, with the rights of SetTopicAttributes. SNS has no such operation. */
export const replaceTopic = operation<TopicContext>({
  ...setTopicAttributes,
  async run(call) {
    const { input, services } = call;
    const attributes = readTopicAttributes(textMapOf(input, 'Attributes'));
    const tags = Object.fromEntries(readTags(input));
    const keepsArchive = archivedMs(attributes) !== undefined;
    const replaced = ({ name, record, archives }: Topic): TopicRecord => {
      checkTopicName(nameOfKey(name), attributes['FifoTopic'] === 'true');
      // The archive's messages would go with its policy, and no edit of a definition may delete messages.
      if (archives && !keepsArchive) throw new FixedFields(['attributes.ArchivePolicy']);
      if (allowsLargeMessages(attributes))
        checkLargeMessageSubscriptions([...services.topics.subscriptionsOf(name)].map((one) => one.record));
      const archivedSince = keepsArchive && !archives ? services.clock.now() : record.archivedSince;
      return { createdAt: record.createdAt, attributes, tags, archivedSince };
    };
    const topic = topicOf(call, input);
    if (!isSameState(replaced(topic), topic.record))
      await updateTopic(call, () => topicOf(call, input), replaced);
  },
});
