import { isListed } from '../../shared/access/ownership.ts';
import { FILTERED_LIST, topicResource } from '../../shared/access/requirements.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { snsPage } from '../paging.ts';
import { ownedSubscription } from '../subscriptions/owner.ts';
import { subscriptionItem, subscriptionList } from '../subscriptions/subscription-shape.ts';
import { isOwnKey } from '../../shared/namespaces.ts';
import type { TopicContext } from '../topics/topic-registry.ts';

/** ListSubscriptions: all of the account's subscriptions, 100 per page. */
export const listSubscriptions = operation<TopicContext>({
  name: 'ListSubscriptions',
  access: FILTERED_LIST,
  input: structure({ NextToken: scalar }),
  output: subscriptionList,
  run(call) {
    const { topics, config } = call.services;
    const page = snsPage(
      {
        from: (key: string) => topics.subscriptions(key),
        keyOf: ({ key }) => key,
        includes: ({ record }) =>
          isOwnKey(config, record.topic) &&
          call.client.sees('queue', topicResource(record.topic)) &&
          isListed(call.client, () => ownedSubscription(record)),
      },
      call.input,
    );
    return {
      Subscriptions: page.items.map((item) => subscriptionItem(config, item)),
      ...(page.nextToken !== undefined && { NextToken: page.nextToken }),
    };
  },
});
