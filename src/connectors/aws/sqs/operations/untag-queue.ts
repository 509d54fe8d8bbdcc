import { invalidParameterValue } from '../../shared/errors.ts';
import { textsOf } from '../../shared/calls/input.ts';
import { operation } from '../../shared/calls/operation.ts';
import { flatList, scalar, structure } from '../../wire/shape.ts';
import { onQueue } from '../access.ts';
import { updateQueue } from '../queues/update-queue.ts';
import type { QueueContext } from '../queues/queue-registry.ts';

/** UntagQueue: ignores unknown keys. */
export const untagQueue = operation<QueueContext>({
  name: 'UntagQueue',
  access: onQueue('manage', 'effects'),
  input: structure({ QueueUrl: scalar, TagKeys: flatList('TagKey') }),
  output: undefined,
  async run(call) {
    const keys = new Set(textsOf(call.input, 'TagKeys'));
    if (keys.size === 0) {
      throw invalidParameterValue('Tag keys must be between 1 and 128 characters in length.');
    }
    await updateQueue(call, ({ record }) => ({
      attributes: record.attributes,
      tags: Object.fromEntries(Object.entries(record.tags).filter(([key]) => !keys.has(key))),
    }));
  },
});
