import { missingParameter } from '../../shared/errors.js';
import { textMapOf } from '../../shared/calls/input.js';
import { operation } from '../../shared/calls/operation.js';
import { scalar, structure } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { checkTags, tagMap } from '../queues/queue-tags.js';
import { updateQueue } from '../queues/update-queue.js';
import type { QueueContext } from '../queues/queue-registry.js';

/** TagQueue: adds tags and overwrites the values of existing keys. */
export const tagQueue = operation<QueueContext>({
  name: 'TagQueue',
  access: onQueue('manage', 'effects'),
  input: structure({ QueueUrl: scalar, Tags: tagMap }),
  output: undefined,
  async run(call) {
    const added = textMapOf(call.input, 'Tags');
    if (added.size === 0) throw missingParameter('Tags');
    await updateQueue(call, ({ name, record }) => {
      const tags = new Map([...Object.entries(record.tags), ...added]);
      checkTags(name, tags);
      return { attributes: record.attributes, tags: Object.fromEntries(tags) };
    });
  },
});
