import { invalidParameterValue } from '../../shared/errors.ts';
import { queueChannel } from '../../shared/names.ts';
import { operation } from '../../shared/calls/operation.ts';
import { pageOf } from '../../shared/calls/paging.ts';
import { queueUrl } from '../../shared/urls.ts';
import { flatList, scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { readPaging } from '../paging.ts';
import { deadLetterSources } from '../redrive/dead-letter-sources.ts';
import { queueOf, type QueueContext } from '../queues/queue-registry.ts';

/** ListDeadLetterSourceQueues: the queues whose RedrivePolicy names this one. */
export const listDeadLetterSourceQueues = operation<QueueContext>({
  name: 'ListDeadLetterSourceQueues',
  access: onQueue('any', 'none'),
  input: structure({ QueueUrl: scalar, MaxResults: scalar, NextToken: scalar }),
  output: structure({ queueUrls: flatList('QueueUrl'), NextToken: scalar }),
  run(call) {
    const queue = queueOf(call);
    const paging = readPaging(call.input);
    const { config } = call.services;
    const page = pageOf(
      {
        from: (name: string) => deadLetterSources(call.services.broker.registry, queue.name, name),
        keyOf: ({ key }) => key,
        includes: ({ key }) => call.client.sees('queue', queueChannel(key)),
      },
      paging,
    );
    if (page === undefined) throw invalidParameterValue('Invalid NextToken value.');
    return {
      queueUrls: page.items.map(({ key }) => queueUrl(call.origin, config, key)),
      ...(page.nextToken !== undefined && paging.asked && { NextToken: page.nextToken }),
    };
  },
});
