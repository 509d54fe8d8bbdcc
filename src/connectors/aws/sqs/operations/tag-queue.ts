import { missingParameter } from '../../shared/errors.ts';
import { textMapOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { checkTags, tagMap } from '../queues/queue-tags.ts';
import { updateQueue } from '../queues/update-queue.ts';
import type { QueueContext } from '../queues/queue-registry.ts';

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
