import { operation } from '../../shared/calls/operation.js';
import { scalars } from '../../wire/shape.js';
import { onQueue } from '../access.js';
import { readLabel, withoutStatement } from '../queues/access-policy.js';
import { mergeChecked } from '../queues/queue-attributes.js';
import { updateQueue } from '../queues/update-queue.js';
import type { QueueContext } from '../queues/queue-registry.js';

/** RemovePermission: removes a statement from the queue's Policy, and the Policy itself with the last one. */
export const removePermission = operation<QueueContext>({
  name: 'RemovePermission',
  access: onQueue('manage', 'effects'),
  input: scalars('QueueUrl', 'Label'),
  output: undefined,
  async run(call) {
    const label = readLabel(call.input);
    await updateQueue(call, (queue) =>
      mergeChecked(queue, new Map([['Policy', withoutStatement(queue, label)]])),
    );
  },
});
