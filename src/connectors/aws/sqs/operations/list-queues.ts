import { FILTERED_LIST } from '../../shared/access/requirements.ts';
import { invalidParameterValue } from '../../shared/errors.ts';
import { optionalText } from '../../shared/calls/input.ts';
import { queueChannel } from '../../shared/names.ts';
import { isOwnKey, keyOf } from '../../shared/namespaces.ts';
import { operation } from '../../shared/calls/operation.ts';
import { pageOf } from '../../shared/calls/paging.ts';
import { queueUrl } from '../../shared/urls.ts';
import { flatList, scalar, structure } from '../../wire/shape.ts';
import { readPaging } from '../paging.ts';
import { QUEUE_KIND } from '../queues/queue-registry.ts';

/** ListQueues: sorted by name. Like AWS, returns at most 1,000 and no NextToken without MaxResults. */
export const listQueues = operation({
  name: 'ListQueues',
  access: FILTERED_LIST,
  input: structure({ QueueNamePrefix: scalar, MaxResults: scalar, NextToken: scalar }),
  output: structure({ QueueUrls: flatList('QueueUrl'), NextToken: scalar }),
  run(call) {
    const { config } = call.services;
    const prefix = keyOf(config, optionalText(call.input, 'QueueNamePrefix') ?? '');
    const paging = readPaging(call.input);
    const page = pageOf(
      {
        from: (name: string) => call.services.broker.registry.scan(QUEUE_KIND, name, prefix),
        keyOf: ({ key }) => key,
        includes: ({ key }) => isOwnKey(config, key) && call.client.sees('queue', queueChannel(key)),
      },
      paging,
    );
    if (page === undefined) throw invalidParameterValue('Invalid NextToken value.');
    return {
      ...(page.items.length > 0 && {
        QueueUrls: page.items.map(({ key }) => queueUrl(call.origin, config, key)),
      }),
      ...(page.nextToken !== undefined && paging.asked && { NextToken: page.nextToken }),
    };
  },
});
