import { operation } from '../../shared/calls/operation.ts';
import { structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { queueOf, type QueueContext } from '../queues/queue-registry.ts';
import { tagMap } from '../queues/queue-tags.ts';
import { queueUrlOnly } from '../shapes.ts';

export const listQueueTags = operation<QueueContext>({
  name: 'ListQueueTags',
  access: onQueue('any', 'none'),
  input: queueUrlOnly,
  output: structure({ Tags: tagMap }),
  run(call) {
    const { tags } = queueOf(call).record;
    return Object.keys(tags).length === 0 ? {} : { Tags: tags };
  },
});
