import { FILTERED_LIST, topicResource } from '../../shared/access/requirements.js';
import { topicArn } from '../../shared/names.js';
import { isOwnKey, keyOf } from '../../shared/namespaces.js';
import { operation } from '../../shared/calls/operation.js';
import { memberList, scalar, scalars, structure } from '../../wire/shape.js';
import { snsPage } from '../paging.js';
import { TOPIC_KIND } from '../topics/topic-registry.js';

/** ListTopics: sorted by name, 100 per page. */
export const listTopics = operation({
  name: 'ListTopics',
  access: FILTERED_LIST,
  input: structure({ NextToken: scalar }),
  output: structure({ Topics: memberList(scalars('TopicArn')), NextToken: scalar }),
  run(call) {
    const { broker, config } = call.services;
    const page = snsPage(
      {
        from: (name: string) => broker.registry.scan(TOPIC_KIND, name, keyOf(config, '')),
        keyOf: ({ key }) => key,
        includes: ({ key }) =>
          isOwnKey(config, key) && call.client?.sees('queue', topicResource(key)) !== false,
      },
      call.input,
    );
    return {
      Topics: page.items.map(({ key }) => ({ TopicArn: topicArn(config, key) })),
      ...(page.nextToken !== undefined && { NextToken: page.nextToken }),
    };
  },
});
