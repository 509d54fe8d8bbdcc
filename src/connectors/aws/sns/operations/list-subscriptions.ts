import { isListed } from '../../shared/access/ownership.js';
import { FILTERED_LIST, topicResource } from '../../shared/access/requirements.js';
import { operation } from '../../shared/calls/operation.js';
import { scalar, structure } from '../../wire/shape.js';
import { snsPage } from '../paging.js';
import { ownedSubscription } from '../subscriptions/owner.js';
import { subscriptionItem, subscriptionList } from '../subscriptions/subscription-shape.js';
import { isOwnKey } from '../../shared/namespaces.js';
import type { TopicContext } from '../topics/topic-registry.js';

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
          call.client?.sees('queue', topicResource(record.topic)) !== false &&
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
