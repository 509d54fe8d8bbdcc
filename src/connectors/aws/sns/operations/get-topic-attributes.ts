import { operation } from '../../shared/calls/operation.ts';
import { entryMap, scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { topicAttributeAnswer } from '../topics/topic-attributes.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** GetTopicAttributes: SubscriptionsDeleted is always 0, because subscriptions are removed immediately. */
export const getTopicAttributes = operation<TopicContext>({
  name: 'GetTopicAttributes',
  access: onTopic('any', 'none'),
  input: structure({ TopicArn: scalar }),
  output: structure({ Attributes: entryMap() }),
  run(call) {
    const { config, topics, clock } = call.services;
    const topic = topicOf(call, call.input);
    let confirmed = 0;
    let pending = 0;
    for (const subscription of topics.subscriptionsOf(topic.name)) {
      if (subscription.confirmed) confirmed++;
      else pending++;
    }
    return {
      Attributes: {
        ...topicAttributeAnswer(config, topic, clock.now()),
        SubscriptionsConfirmed: String(confirmed),
        SubscriptionsPending: String(pending),
        SubscriptionsDeleted: '0',
      },
    };
  },
});
