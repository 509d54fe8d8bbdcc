import { FILTERED_LIST, topicResource } from '../../shared/access/requirements.ts';
import { topicArn } from '../../shared/names.ts';
import { isOwnKey, keyOf } from '../../shared/namespaces.ts';
import { operation } from '../../shared/calls/operation.ts';
import { memberList, scalar, scalars, structure } from '../../wire/shape.ts';
import { snsPage } from '../paging.ts';
import { TOPIC_KIND } from '../topics/topic-registry.ts';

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
        includes: ({ key }) => isOwnKey(config, key) && call.client.sees('queue', topicResource(key)),
      },
      call.input,
    );
    return {
      Topics: page.items.map(({ key }) => ({ TopicArn: topicArn(config, key) })),
      ...(page.nextToken !== undefined && { NextToken: page.nextToken }),
    };
  },
});
