import { optionalText } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { readTopicAttribute } from '../topics/topic-attributes.ts';
import { allowsLargeMessages, checkLargeMessageSubscriptions } from '../topics/topic-limits.ts';
import { updateTopic } from '../topics/update-topic.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** SetTopicAttributes: sets one attribute per call. An empty value removes it. */
export const setTopicAttributes = operation<TopicContext>({
  name: 'SetTopicAttributes',
  access: onTopic('manage', 'effects'),
  input: structure({ TopicArn: scalar, AttributeName: scalar, AttributeValue: scalar }),
  output: undefined,
  async run(call) {
    const { input } = call;
    const name = optionalText(input, 'AttributeName') ?? '';
    const value = optionalText(input, 'AttributeValue') ?? '';
    await updateTopic(
      call,
      () => topicOf(call, input),
      ({ name: topic, record, fifo, archives }) => {
        const read = readTopicAttribute(name, value, fifo);
        const attributes = Object.fromEntries(
          Object.entries(record.attributes).filter(([key]) => key !== name),
        );
        const changed = { ...record, attributes: read === '' ? attributes : { ...attributes, [name]: read } };
        if (name === 'MaximumMessageSize' && allowsLargeMessages(changed.attributes))
          checkLargeMessageSubscriptions(
            [...call.services.topics.subscriptionsOf(topic)].map((each) => each.record),
          );
        if (name !== 'ArchivePolicy') return changed;
        const since = archives ? record.archivedSince : call.services.clock.now();
        return { ...changed, archivedSince: read === '' ? undefined : since };
      },
    );
  },
});
