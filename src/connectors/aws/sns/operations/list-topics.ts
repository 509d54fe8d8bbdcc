import type { Listing } from '../../../kit/listing.js';
import { topicResource } from '../../access.js';
import { invalidSnsParameter } from '../../errors.js';
import { optionalText } from '../../input.js';
import type { Input } from '../../input.js';
import { topicArn } from '../../names.js';
import { operation } from '../../operation.js';
import { pageOf } from '../../paging.js';
import type { Page } from '../../paging.js';
import { memberList, scalar, scalars, structure } from '../../wire/shape.js';
import { TOPIC_KIND } from '../topics/topic-registry.js';

const PAGE_ITEMS = 100;

/** ListTopics: by name, a hundred a page. */
export const listTopics = operation({
  name: 'ListTopics',
  input: structure({ NextToken: scalar }),
  output: structure({ Topics: memberList(scalars('TopicArn')), NextToken: scalar }),
  run(call) {
    const { broker, config } = call.services;
    const page = snsPage(
      {
        from: (name: string) => broker.registry.scan(TOPIC_KIND, name),
        keyOf: ({ key }) => key,
        includes: ({ key }) => call.client?.sees('queue', topicResource(key)) !== false,
      },
      call.input,
    );
    return {
      Topics: page.items.map(({ key }) => ({ TopicArn: topicArn(config, key) })),
      ...(page.nextToken !== undefined && { NextToken: page.nextToken }),
    };
  },
});

/** The page a listing of SNS asks for. Throws InvalidParameter. */
export function snsPage<T>(listing: Listing<T>, input: Input): Page<T> {
  const page = pageOf(listing, { token: optionalText(input, 'NextToken'), max: PAGE_ITEMS });
  if (page === undefined) throw invalidSnsParameter('NextToken');
  return page;
}
