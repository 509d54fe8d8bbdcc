import { operation } from '../../shared/calls/operation.js';
import { structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { queueOf, type QueueContext } from '../queues/queue-registry.js';
import { tagMap } from '../queues/queue-tags.js';
import { queueUrlOnly } from '../shapes.js';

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
