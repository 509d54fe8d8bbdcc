import { isListed } from '../../shared/access/ownership.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onTopic } from '../access.ts';
import { topicOf } from '../arn.ts';
import { snsPage } from '../paging.ts';
import { ownedSubscription } from '../subscriptions/owner.ts';
import { subscriptionItem, subscriptionList } from '../subscriptions/subscription-shape.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** ListSubscriptionsByTopic: returns 100 subscriptions per page. */
export const listSubscriptionsByTopic = operation<TopicContext>({
  name: 'ListSubscriptionsByTopic',
  access: onTopic('any', 'none'),
  input: structure({ TopicArn: scalar, NextToken: scalar }),
  output: subscriptionList,
  async run(call) {
    const { topics, config, placement } = call.services;
    const topic = topicOf(call, call.input);
    const page = snsPage(
      {
        from: (key: string) => topics.subscriptions(key, topic.name),
        keyOf: ({ key }) => key,
        includes: ({ record }) => isListed(call.client, () => ownedSubscription(record)),
      },
      call.input,
    );
    for (const { key } of page.items) await placement.confirmed(key);
    return {
      Subscriptions: page.items.map((item) => subscriptionItem(config, item)),
      ...(page.nextToken !== undefined && { NextToken: page.nextToken }),
    };
  },
});
